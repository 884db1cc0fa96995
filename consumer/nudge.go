package consumer

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
)

// Nudge has members of a group tell each other, by datagrams (UDP), when they begin a rebalance or have left: a member that closes or drains, say, and
// the sentinel of one that has died. Members then send a heartbeat at once and learn of the rebalance, which they otherwise do at their next
// one. It needs no more than that some datagrams arrive; members that cannot be reached, and those of other libraries, wait for their heartbeat as ever.
//
// The address is told to the group's leader, and by it to up to 64 members, together with a key that the leader makes up, anew with each
// assignment. Whoever may describe the group can read both. All that a nudge can do is to have a heartbeat sent early, five a second at most.
type Nudge struct {
	// Listen is where to listen, host:port; 127.0.0.1:0 for members on one machine. "": the member neither listens nor nudges. A static member needs a
	// port of its own, not 0, as what it says of itself has to be the same after a restart for the group to need no rebalance.
	Listen string
	// Advertise is the address at which others reach this member, if that is not where it listens: an IP address and a port; with port 0
	// it is the one that is listened at.
	Advertise string
}

// validate is about both addresses.
func (n *Nudge) validate() error {
	if n.Listen == "" {
		if n.Advertise != "" {
			return errors.New("consumer: Nudge.Advertise needs Nudge.Listen")
		}
		return nil
	}
	host, _, err := net.SplitHostPort(n.Listen)
	if err != nil {
		return fmt.Errorf("consumer: Nudge.Listen: %q is no address; host:port is wanted, as in 127.0.0.1:0", n.Listen)
	}
	if n.Advertise == "" {
		if ip, err := netip.ParseAddr(host); host == "" || err == nil && ip.IsUnspecified() {
			return fmt.Errorf("consumer: Nudge.Listen: %q is every address of this machine; set Nudge.Advertise to the one at which others reach it", n.Listen)
		}
		return nil
	}
	if _, err := netip.ParseAddrPort(n.Advertise); err != nil {
		return fmt.Errorf("consumer: Nudge.Advertise: %w; an IP address and a port are wanted, as in 10.0.0.7:9777", err)
	}
	return nil
}

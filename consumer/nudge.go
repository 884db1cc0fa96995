package consumer

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
)

// Nudge lets the members of a group notify each other of a rebalance by UDP. A
// member sends nudges when it starts a rebalance or has left, and so does the
// sentinel of a crashed member. The others then send a heartbeat at once instead
// of at their next interval. Lost datagrams do no harm: those members, and those
// of other clients, find out at their next heartbeat.
//
// The leader sends the addresses to up to 64 members, with a key that changes in
// each generation. Anyone who may describe the group can read both. A nudge can
// only trigger an early heartbeat, at most five times a second.
type Nudge struct {
	// Listen is the host:port to listen on, such as 127.0.0.1:0 for members on one
	// machine. "": no nudges. A static member needs a fixed port, or each restart
	// triggers a rebalance.
	Listen string
	// Advertise is the IP address and port at which others reach this member, if
	// that differs from Listen. Port 0 means the listening port.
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
		return fmt.Errorf("consumer: Nudge.Listen: invalid address %q; use host:port, as in 127.0.0.1:0", n.Listen)
	}
	if n.Advertise == "" {
		if ip, err := netip.ParseAddr(host); host == "" || err == nil && ip.IsUnspecified() {
			return fmt.Errorf("consumer: Nudge.Listen: %q is every address of this machine; set Nudge.Advertise to the one at which others reach it", n.Listen)
		}
		return nil
	}
	if _, err := netip.ParseAddrPort(n.Advertise); err != nil {
		return fmt.Errorf("consumer: Nudge.Advertise: %w; use an IP address and port, as in 10.0.0.7:9777", err)
	}
	return nil
}

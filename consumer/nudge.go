package consumer

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/nudge"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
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

// nudges are a member's.
type nudges struct {
	listener *nudge.Listener
	addr     netip.AddrPort // that others are told
	calls    []*time.Timer  // to the round that this member waits in; the driver's goroutine has them

	mu    sync.Mutex
	keys  [2]nudge.Key     // the latest, and the one before, by which others may nudge still
	early nudge.Key        // the last that was neither
	peers []netip.AddrPort // without this member
}

// listen begins to hear nudges; nil if the member is not to, or cannot, which is logged and keeps it from nothing else.
func listen(d *driver) *nudges {
	c := &d.cfg.Nudge
	if c.Listen == "" {
		return nil
	}
	n := &nudges{}
	l, err := nudge.Listen(c.Listen, func(key nudge.Key) {
		if n.accepts(key) {
			d.post(func() { d.step(membership.Nudged{}) })
		}
	})
	if err != nil {
		d.log.Warn("nudges are not heard", "error", err)
		return nil
	}
	n.listener, n.addr = l, l.Addr()
	if at, err := netip.ParseAddrPort(c.Advertise); err == nil {
		if at.Port() == 0 {
			at = netip.AddrPortFrom(at.Addr(), n.addr.Port())
		}
		n.addr = at
	}
	return n
}

// address is where others reach the member.
func (n *nudges) address() netip.AddrPort {
	if n == nil {
		return netip.AddrPort{}
	}
	return n.addr
}

// accepts says whether a nudge has the group's key. One that has not may have the next, so it is kept for learn.
func (n *nudges) accepts(key nudge.Key) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if nudge.Same(n.keys[0], key) || nudge.Same(n.keys[1], key) {
		return true
	}
	n.early = key
	return false
}

// learn takes over what the leader said along with an assignment, and reports whether a member that was told sooner has nudged already.
func (n *nudges) learn(a *membership.Assigned) (nudged bool) {
	if n == nil {
		return false
	}
	n.stopCalling()
	u, _, err := protocol.DecodeUserData(a.UserData)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.peers = nil
	if err != nil || u.Peers == nil {
		return false // what was known may be old, but its key is still good
	}
	n.keys[0], n.keys[1] = u.Peers.Key, n.keys[0]
	for _, p := range u.Peers.Addrs {
		if p != n.addr {
			n.peers = append(n.peers, p)
		}
	}
	return nudge.Same(n.keys[0], n.early)
}

// others are whom to nudge, and by which key.
func (n *nudges) others() ([]netip.AddrPort, nudge.Key) {
	if n == nil {
		return nil, nudge.Key{}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.peers, n.keys[0]
}

// send nudges the others.
func (n *nudges) send() {
	peers, key := n.others()
	nudge.Send(peers, key)
}

// farewell is for the end: others are to take over, if the member has left the group.
func (n *nudges) farewell(end *membership.End) {
	if n != nil && end != nil && end.Left {
		n.send()
	}
}

// callTimes are how long after its join a member calls the others, for as long as it waits. Nothing says when the join has reached the
// coordinator, and whoever looks before that sees no round.
var callTimes = [...]time.Duration{50 * time.Millisecond, 400 * time.Millisecond, 2 * time.Second}

// joining tells the others of a round that this member begins by a join that is about to be sent, and not because it has heard of one.
func (n *nudges) joining(why membership.Cause) {
	if n == nil {
		return
	}
	switch why {
	case membership.Draining, membership.Parting, membership.TopicsChanged, membership.Subscribed, membership.SignalsChanged, membership.Asked:
		n.stopCalling()
		for _, after := range callTimes {
			n.calls = append(n.calls, time.AfterFunc(after, n.send))
		}
	}
}

func (n *nudges) stopCalling() {
	for _, call := range n.calls {
		call.Stop()
	}
	n.calls = nil
}

func (n *nudges) close() {
	if n != nil {
		n.stopCalling()
		n.listener.Close()
	}
}

// introduce adds to hints where members hear nudges. Only those are told that hear them, and for whom there is room beside what else they
// are told; nobody is where they are too many.
func introduce(join *protocol.Join, a *strategy.Assignment, hints map[string]protocol.UserData) map[string]protocol.UserData {
	peers := &protocol.Peers{}
	for _, addr := range join.Nudge {
		if addr.IsValid() {
			peers.Addrs = append(peers.Addrs, addr)
		}
	}
	if len(peers.Addrs) < 2 || len(peers.Addrs) > protocol.MaxPeers {
		return hints
	}
	_, _ = rand.Read(peers.Key[:]) // never fails
	for i, addr := range join.Nudge {
		id := join.Members[i].ID
		u := hints[id]
		if u.Peers = peers; !addr.IsValid() || !u.Fits(a.UserData[id]) {
			continue
		}
		if hints == nil {
			hints = map[string]protocol.UserData{}
		}
		hints[id] = u
	}
	return hints
}

package loop

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/nudge"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
)

// A Nudger sends and receives nudges, the datagrams with which members notify
// each other of a rebalance. A nil Nudger does nothing.
type Nudger struct {
	listener *nudge.Listener
	addr     netip.AddrPort // the address advertised to peers
	timers   []*time.Timer  // timers for scheduled notifications; used only by the event loop

	mu      sync.Mutex
	keys    [2]nudge.Key     // the current key and the previous key, which peers may still use
	unknown nudge.Key        // the last unrecognised key received
	others  []netip.AddrPort // the other members' addresses
}

// ListenForNudges starts a Nudger, or returns nil if listen is empty. If
// listening fails, it logs the error and returns nil, because the member works
// without nudges.
func (l *Loop) ListenForNudges(listen, advertise string) *Nudger {
	if listen == "" {
		return nil
	}

	n := &Nudger{}
	listener, err := nudge.Listen(listen, func(key nudge.Key) {
		if n.accepts(key) {
			l.postStep(membership.Nudged{})
		}
	})
	if err != nil {
		l.opts.Log.Warn("listening for nudges failed", "error", err)
		return nil
	}

	n.listener, n.addr = listener, listener.Addr()
	if addr, err := netip.ParseAddrPort(advertise); err == nil {
		if addr.Port() == 0 {
			addr = netip.AddrPortFrom(addr.Addr(), n.addr.Port())
		}
		n.addr = addr
	}
	return n
}

// Addr returns the address to which other members send nudges.
func (n *Nudger) Addr() netip.AddrPort {
	if n == nil {
		return netip.AddrPort{}
	}
	return n.addr
}

// Close stops listening and sending. Call it after the loop has ended.
func (n *Nudger) Close() {
	if n != nil {
		n.stopTimers()
		n.listener.Close()
	}
}

// accepts reports whether a rebalance notification has the group's key. It
// saves an unknown key for [Nudger.learn], because the sender may have received
// the next generation's key first.
func (n *Nudger) accepts(key nudge.Key) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if nudge.Same(n.keys[0], key) || nudge.Same(n.keys[1], key) {
		return true
	}
	n.unknown = key
	return false
}

// learn reads the peers' addresses and the shared key from an assignment's user
// data. It reports whether a rebalance notification with that key has already
// arrived.
func (n *Nudger) learn(userData []byte) (nudged bool) {
	if n == nil {
		return false
	}

	n.stopTimers()
	u, _, err := protocol.DecodeUserData(userData)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.others = nil
	if err != nil || u.Peers == nil {
		return false // the old addresses were dropped as possibly stale, but the old key stays valid
	}

	n.keys[0], n.keys[1] = u.Peers.Key, n.keys[0]
	n.others = slices.DeleteFunc(u.Peers.Addrs, func(addr netip.AddrPort) bool { return addr == n.addr })
	return nudge.Same(n.keys[0], n.unknown)
}

func (n *Nudger) peers() ([]netip.AddrPort, nudge.Key) {
	if n == nil {
		return nil, nudge.Key{}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.others, n.keys[0]
}

func (n *Nudger) send() {
	if n != nil {
		nudge.Send(n.peers())
	}
}

// nudgeDelays lists how long after sending JoinGroup a member notifies its
// peers. The member notifies them repeatedly, because it cannot know when the
// request reaches the coordinator. A peer that heartbeats too early does not
// learn of the rebalance.
var nudgeDelays = [...]time.Duration{50 * time.Millisecond, 400 * time.Millisecond, 2 * time.Second}

// joining notifies the other members if this member's JoinGroup starts the
// rebalance.
func (n *Nudger) joining(cause rejoin.Cause) {
	if n == nil {
		return
	}
	switch cause {
	case rejoin.Draining, rejoin.ShuttingDown, rejoin.TopicsChanged, rejoin.Subscribed,
		rejoin.SignalsChanged, rejoin.PolicyChanged, rejoin.Asked:
		n.stopTimers()
		for _, delay := range nudgeDelays {
			n.timers = append(n.timers, time.AfterFunc(delay, n.send))
		}
	}
}

func (n *Nudger) stopTimers() {
	for _, t := range n.timers {
		t.Stop()
	}
	n.timers = nil
}

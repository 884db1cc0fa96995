package consumer

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/loop"
)

// A Sentinel is another process that leaves the group for a member whose process
// has died. Other members then take over at once, not after
// [Config.SessionTimeout]. Package consumer/sentinel has one; see docs/deploys.md.
type Sentinel interface {
	// Check returns an error if the sentinel cannot guard a member with these
	// connection settings. [New] calls it, and fails with that error.
	Check(conf *sarama.Config) error
	// Guard starts to guard a member, before it joins its group. A failure is
	// reported, and does not keep the member from joining.
	Guard(m Guarded) Guard
}

// Guarded describes a member to its sentinel.
type Guarded struct {
	Group          string
	InstanceID     string         // "" for a dynamic member
	Sarama         *sarama.Config // its connection settings; do not change them
	SessionTimeout time.Duration  // when the group would remove it anyway
	// Report says that the member is unguarded for now, or with nil that it is
	// guarded again. Any goroutine may call it. It does not block, and does
	// nothing after Goodbye has returned.
	Report func(err error)
}

// A Guard is a sentinel's handle for one member. The consumer calls one method at
// a time.
type Guard interface {
	// Tell says which member to remove if the process dies. It returns once the
	// sentinel is sure to get that, or after 100 ms at most.
	Tell(w Will)
	// Goodbye ends the guard, so that no member is removed. It returns within
	// seconds and releases all resources.
	Goodbye()
}

// A Will tells a sentinel what to do if the member's process dies.
type Will struct {
	MemberID    string   // the member to remove; "" for none
	Coordinator string   // its last known host:port; "" if unknown
	Brokers     []string // where to look for the coordinator, host:port
	// Peers are the members to nudge, and PeerKey is the key that they accept. See
	// [Config.Nudge].
	Peers   []netip.AddrPort
	PeerKey [8]byte
}

// A guardian keeps a sentinel up to date. The zero value has no sentinel.
type guardian struct {
	runner *runner
	guard  Guard
	last   Will
}

func (g *guardian) begin(r *runner) {
	if g.runner = r; r.cfg.Sentinel != nil {
		g.guard = r.cfg.Sentinel.Guard(Guarded{
			Group: r.cfg.Group, InstanceID: r.cfg.InstanceID, Sarama: r.cfg.saramaConfig(),
			SessionTimeout: r.cfg.SessionTimeout,
			Report:         func(err error) { r.observe(SentinelTrouble{Err: err}) },
		})
	}
}

// update tells the sentinel of a changed identity. It runs on the event loop.
func (g *guardian) update(id loop.Identity) {
	if g.guard == nil {
		return
	}
	w := Will{
		MemberID: id.MemberID, Coordinator: cmp.Or(id.Coordinator, g.last.Coordinator),
		Peers: id.Peers, PeerKey: id.PeerKey,
	}
	if w.MemberID == g.last.MemberID && w.Coordinator == g.last.Coordinator &&
		w.PeerKey == g.last.PeerKey && slices.Equal(w.Peers, g.last.Peers) {
		return
	}
	w.Brokers = slices.Clone(g.runner.cfg.Brokers)
	for _, addr := range g.runner.brokers.Brokers() {
		if !slices.Contains(w.Brokers, addr) {
			w.Brokers = append(w.Brokers, addr)
		}
	}
	g.last = w
	g.guard.Tell(w)
}

func (g *guardian) end() {
	if g.guard != nil {
		g.guard.Goodbye()
	}
}

package consumer

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/loop"
)

// A Sentinel is somebody outside this process who leaves the group for a member when the process has died, so that others take over at once
// and not after [Config.SessionTimeout]. Package consumer/sentinel has one; see docs/deploys.md.
type Sentinel interface {
	// Check returns what keeps it from guarding a member that connects to brokers as conf says. [New] asks, and fails with it.
	Check(conf *sarama.Config) error
	// Guard begins to guard a member that has not joined its group yet. What goes wrong is reported, and keeps nobody from joining.
	Guard(m Guarded) Guard
}

// Guarded is what a sentinel is told of a member in the beginning.
type Guarded struct {
	Group          string
	InstanceID     string         // "" for a dynamic member
	Sarama         *sarama.Config // how it connects to brokers; not to be changed
	SessionTimeout time.Duration  // how long the group remembers the member by itself
	// Report tells that the member is not guarded for now, or with nil that it is again. It may be called from any goroutine, does not
	// block, and does nothing once Goodbye has returned.
	Report func(err error)
}

// A Guard is a sentinel's eye on one member. The consumer calls one method at a time.
type Guard interface {
	// Tell says who is to be taken out of the group. It returns when whoever guards the member knows, or will find out however
	// this process ends; or after a tenth of a second, lest the member waits.
	Tell(w Will)
	// Goodbye ends the guard: nobody is to be taken out of the group. It returns within seconds, and leaves nothing behind.
	Goodbye()
}

// A Will is what is to be done when the member's process dies.
type Will struct {
	MemberID    string   // "": nothing is
	Coordinator string   // its address, host:port, as known last; "" if it is not
	Brokers     []string // who may know the coordinator: addresses, host:port
	// Peers are other members' addresses at which they are told to look for a rebalance, with a key that they know; see [Config.Nudge].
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

package demo

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/strategy"
)

// Member timings are short enough for quick rebalances, but long enough that
// sessions do not expire on a busy machine.
const (
	heartbeat = 200 * time.Millisecond
	session   = 3 * time.Second
	closing   = 3 * time.Second
)

// A member is a consumer of a group.
type member struct {
	name     string
	group    *group
	consumer *consumer.Consumer
	link     link
	cancel   context.CancelFunc
	gone     atomic.Bool   // the member was killed; it may still run, but its callbacks are ignored
	ended    chan struct{} // closed when its goroutine exits

	// Guarded by the group's mutex:
	id         string // member id; "" until it has joined
	generation int32  // last completed generation
	balancing  bool   // a rebalance is in progress
	leaves     bool
}

// start launches a member. Any later error of the member goes to the fail
// callback.
func (g *group) start(cluster *embedded.Cluster, name string, fail func(error)) error {
	assignor, err := specs.ParseForMember(g.spec)
	if err != nil {
		return err
	}
	joiner := &member{
		name: name, group: g,
		generation: strategy.NoGeneration, balancing: true, ended: make(chan struct{}),
	}

	// All connections go through the link, so that kill can cut them.
	conf := cluster.Config(name)
	joiner.link.dialer = conn.DialerOf(conf)
	joiner.link.restore()
	conf.Net.Proxy.Enable = true
	conf.Net.Proxy.Dialer = &joiner.link
	conf.Consumer.MaxWaitTime = heartbeat

	joiner.consumer, err = consumer.New(consumer.Config{
		Brokers: cluster.Addrs(), Group: g.name, Topics: g.topicNames(),
		Assignors: []strategy.Assignor{assignor}, Callbacks: joiner, Sarama: conf,
		SessionTimeout: session, HeartbeatInterval: heartbeat, RebalanceTimeout: 2 * session,
		CommitInterval: heartbeat, CloseTimeout: closing,
		Observer: consumer.ObserverFunc(joiner.observe), Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		_ = strategy.Close(assignor) // the assignor was never used
		return err
	}

	ctx, cancel := context.WithCancel(context.Background())
	joiner.cancel = cancel
	g.mu.Lock()
	g.members = append(g.members, joiner)
	g.mu.Unlock()

	go func() {
		defer close(joiner.ended)
		defer cancel()
		err := joiner.consumer.Run(ctx, joiner.handle)
		if closeErr := strategy.Close(assignor); err == nil {
			err = closeErr
		}

		// Errors do not count once the member was killed or the demo has ended.
		if err != nil && ctx.Err() == nil {
			fail(fmt.Errorf("%s, %s: %w", g.spec, name, err))
		}
	}()
	return nil
}

// leave shuts the member down cleanly.
func (m *member) leave() {
	m.group.mu.Lock()
	m.leaves = true
	m.group.mu.Unlock()
	m.consumer.Stop()
}

// kill simulates a crash by cutting the member's connections before stopping
// it.
func (m *member) kill() {
	m.gone.Store(true)
	m.link.cut()
	m.cancel()
}

// handle counts a record, unless the member was killed.
func (m *member) handle(ctx context.Context, r *consumer.Message) error {
	if m.gone.Load() {
		<-ctx.Done()
		return ctx.Err()
	}
	m.group.processed(r.Topic, r.Partition, r.Offset, time.Now())
	return nil
}

// Assigned records the partitions that the member gained.
func (m *member) Assigned(_ context.Context, a *callbacks.Assignment) error {
	if !m.gone.Load() {
		m.group.assigned(m, a.Added)
	}
	return nil
}

// Revoked records the partitions that the member released.
func (m *member) Revoked(_ context.Context, r *callbacks.Revocation) error {
	if !m.gone.Load() {
		m.group.removed(m, r.Removed)
	}
	return nil
}

// Lost records the partitions that the member lost.
func (m *member) Lost(_ context.Context, l *callbacks.Loss) error {
	if !m.gone.Load() {
		m.group.removed(m, l.Removed)
	}
	return nil
}

// observe tracks the consumer's rebalance events.
func (m *member) observe(e consumer.Event) {
	if m.gone.Load() {
		return
	}
	g := m.group
	g.mu.Lock()
	defer g.mu.Unlock()
	switch e := e.(type) {
	case consumer.RebalanceBegan:
		m.balancing = true
	case consumer.RebalanceEnded:
		m.id = e.MemberID
		m.generation = e.Generation
		m.balancing = false
		g.generation = max(g.generation, e.Generation)
		if e.Decision != nil && e.Generation >= g.decided {
			g.decided, g.decision = e.Generation, e.Decision
		}
	}
}

// A link carries all of a member's connections, so that the demo can simulate a
// crash. Call restore before the first use. Only Dial may run concurrently with
// the other methods.
type link struct {
	dialer conn.Dialer
	gate   atomic.Pointer[conn.Gate]
}

// Dial implements Sarama's proxy dialer.
func (l *link) Dial(network, addr string) (net.Conn, error) { return l.gate.Load().Dial(network, addr) }

// cut closes all connections and refuses new ones.
func (l *link) cut() { l.gate.Load().Shut(syscall.ECONNREFUSED) }

// restore allows new connections. It installs a new conn.Gate, because a Gate
// cannot reopen once it is shut.
func (l *link) restore() {
	if g := l.gate.Load(); g == nil || g.Cause() != nil {
		l.gate.Store(conn.NewGate(l.dialer))
	}
}

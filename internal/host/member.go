package host

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/loglimit"
	"github.com/assignkit/assignkit/strategy"
)

// A Member runs the assignors of one member of a group. It owns a [Host] for
// each, their watches and hooks, and the collector that they share. It is safe
// for concurrent use.
//
// A client calls Attach, WatchPolicies and StartPlugins once. In each rebalance
// it then calls:
//
//  1. Joining, when the member begins to join;
//  2. Leading and [Host.Assign], if the member is the leader;
//  3. Assigned and [Host.Notify], when the member has its assignment.
//
// A client whose calls may block uses three methods that make most of those
// calls and wait for the hooks. [Host.JoinData] calls Joining, [Host.Lead]
// calls Leading and Assign, and [Host.OnAssignment] calls Notify. The client
// must still call Assigned itself. Lead calls it only to stop the measuring, if
// Assign fails or no client is attached.
type Member struct {
	Hosts []*Host // in order of preference

	opts      Options
	started   time.Time
	hooks     *Queue     // that of all hosts if Options.Native is true
	collector *Collector // nil without Options.Signals
	stop      context.CancelFunc
	working   sync.WaitGroup // tracks the watches and the starts of plugins
	logLimit  loglimit.Limit

	client  atomic.Pointer[Client] // nil until Attach
	current atomic.Pointer[Host]   // the last that the group has chosen; at first Hosts[0]

	mu       sync.Mutex // orders Joining and Assigned; it is taken before the locks of the watches and the collector
	inEffect *Result    // this member's assignment; nil on a follower, and during a rebalance

	pluginContext context.Context // set by StartPlugins if there are any
	suppliers     []supplier      // of the user data that is refreshed; only hooks use it
}

// NewMember returns a member that measures signals until ctx ends or Stop is
// called. The assignors must have different names.
func NewMember(ctx context.Context, assignors []strategy.Assignor, o Options) *Member {
	chains := make([]*describe.Chain, len(assignors))
	for i, a := range assignors {
		chains[i] = describe.Assignor(a)
		o.Logger = cmp.Or(o.Logger, chains[i].Logger())
	}
	if o.Call == nil {
		o.Call = guard.Call
	}
	o.Labels = maps.Clone(o.Labels)

	m := &Member{opts: o, started: time.Now()}
	m.hooks = &Queue{Timeout: cmp.Or(o.HookTimeout, o.Timeout, DefaultTimeout), Log: m.Logger}
	ctx, m.stop = context.WithCancel(ctx)
	if o.Signals != nil {
		m.collector = newCollector(ctx, m)
	}

	for _, chain := range chains {
		chain = chain.With(func(f *strategy.FallbackAssignor) { f.Logger = cmp.Or(f.Logger, o.Logger) })
		m.Hosts = append(m.Hosts, newHost(m, chain))
		m.current.CompareAndSwap(nil, m.Hosts[0])
	}
	return m
}

// Host returns the host of the assignor with this protocol name, or nil.
func (m *Member) Host(name string) *Host {
	if i := slices.IndexFunc(m.Hosts, func(h *Host) bool { return h.Name() == name }); i >= 0 {
		return m.Hosts[i]
	}
	return nil
}

// Attach lets the member measure signals and start rebalances through c. A
// member without a client logs a warning when it needs a rebalance.
//
// Attach accepts the present version of each policy without a dry run. So call
// it before any wait, during which a bad edit could arrive.
func (m *Member) Attach(c Client) {
	m.client.Store(&c)
	for _, h := range m.Hosts {
		watch := h.NewWatch(m.opts.Timeout)
		watch.CheckSignals = h.checkSignals
		if c.Describe != nil {
			watch.Describe = func(ctx context.Context) (*edit.Description, error) { return c.Describe(ctx, h) }
		}
		h.watch.Store(watch)
	}
}

// WatchPolicies runs the assignors' dry runs until ctx ends. It follows Attach.
func (m *Member) WatchPolicies(ctx context.Context) {
	for _, h := range m.Hosts {
		m.working.Go(func() { h.Watch().Run(ctx) })
	}
}

// Joining ends the dry runs on the stable group, because a rebalance begins.
func (m *Member) Joining() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.inEffect = nil

	for _, h := range m.Hosts {
		h.Watch().Joining()
	}
	if m.collector != nil {
		m.collector.joining()
	}
}

// Leading lets the next assignment measure signals.
func (m *Member) Leading() {
	if m.collector != nil {
		m.collector.lead()
	}
}

// Assigned records the outcome of a rebalance. chosen is nil if the group uses
// none of the member's assignors. r is the assignment in effect, or nil if
// another member has computed it.
//
// The watch and the collector compare their dry runs with r. They ask for a
// rebalance if an edited policy or new signal values would move partitions.
func (m *Member) Assigned(chosen *Host, r *Result) {
	m.mu.Lock()
	defer m.mu.Unlock()

	// Each of the members that share a strategy in Sarama reports the same
	// result. A failed assignor's backoff must grow only once for it.
	if r != nil && r == m.inEffect {
		return
	}
	m.inEffect = r

	var lead *edit.Lead
	if c := m.client.Load(); c == nil {
		r = nil // nothing could start a rebalance, or stop the measuring
	} else if r != nil {
		lead = r.Lead(func(cause rejoin.Cause, reason string) { c.Rebalance(r.Group.Generation, cause, reason) })
	}

	for _, h := range m.Hosts {
		if h != chosen {
			h.Watch().Unused()
			continue
		}
		m.current.Store(h)
		h.Watch().Assigned(lead)
	}
	if m.collector != nil {
		m.collector.assigned(r)
	}

	switch {
	case m.opts.OnLead == nil:
	case r == nil:
		m.opts.OnLead(nil)
	default:
		m.opts.OnLead(&r.Assignment)
	}
}

// Policy returns the status of the group's policy, or nil if it cannot change.
func (m *Member) Policy() *edit.Status {
	if h := m.current.Load(); h != nil {
		return h.Watch().Status()
	}
	return nil
}

// Stop ends the measuring for good. The hooks still run, because a client may
// yet finish a rebalance.
func (m *Member) Stop() { m.stop() }

// Close stops measuring and calling hooks. Call it once the contexts of
// WatchPolicies and StartPlugins have ended. A signal's function has the time
// grace to return. Only a member with [Options.Native] needs it.
func (m *Member) Close(grace time.Duration) {
	m.Stop()
	m.collector.assigned(nil)

	ctx, cancel := context.WithTimeout(context.Background(), grace)
	defer cancel()
	_, err := guard.Await(ctx, func() (any, error) {
		m.collector.working.Wait()
		m.working.Wait()
		return nil, nil
	})
	if err != nil {
		m.Logger().Error("a signal's function did not return after its context was cancelled")
	}
	m.hooks.Close()
}

// Logger returns the member's logger. It names the group if there is a client.
func (m *Member) Logger() *slog.Logger {
	if c := m.client.Load(); c != nil {
		return m.ungroupedLogger().With("group", c.Group)
	}
	return m.ungroupedLogger()
}

func (m *Member) ungroupedLogger() *slog.Logger { return cmp.Or(m.opts.Logger, slog.Default()) }

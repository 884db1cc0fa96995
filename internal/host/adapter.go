package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/strategy"
)

// DefaultTimeout limits an adapter's hooks and metadata lookups if no timeout is
// configured.
const DefaultTimeout = 5 * time.Second

// ErrSticky means that labels or a capacity are set under the protocol name
// "sticky", whose user data cannot carry them.
var ErrSticky = errors.New(`the protocol name "sticky" has no room for labels or a capacity; ` +
	"use another assignor, such as sticky?cooperative")

// AdapterOptions configure an [Adapter].
type AdapterOptions struct {
	Labels   map[string]string
	Capacity int32
	// Rack goes into the user data, and overrides the rack in the subscription.
	// Set it only for a client that cannot choose that one.
	Rack     string
	UserData []byte // see [Options.UserData]
	// Timeout limits an assignment, fallbacks included, and each assignor hook.
	// If it is 0, [strategy.FallbackAssignor.Timeout] applies to assignments.
	Timeout time.Duration
	// Logger receives the host's log messages. The default is the
	// FallbackAssignor's logger, or slog.Default() if that is not set.
	Logger *slog.Logger
	// Conversion controls whether the broker may convert the group to the
	// consumer protocol. It is "auto" (or ""), "allow" or "refuse".
	Conversion string
	// Fix is advice, shown in warnings, on how the user can give the adapter a
	// [Client]. It is empty if the caller starts rebalances itself.
	Fix string
	// Eager is true if the client always uses the eager protocol.
	Eager bool

	// Signals, after [signals.Complete], makes the leader measure. If it is nil,
	// the leader warns of the signals that the assignor names.
	Signals *strategy.Signals
	// Beside is another adapter of the same member, whose collector this one
	// shares. It may be nil.
	Beside   *Adapter
	Observer Observer // may be nil; it needs Signals
}

// An Observer counts what happens on a leader. Its methods must not block.
type Observer interface {
	// Assigned gets the assignment in effect, or nil if another member has led.
	Assigned(*strategy.Assignment)
	AssignorFailed()
	SignalFailed()
	SignalMissing()
	// WatchSignals gets the [Collector.Failing] of an adapter that is attached.
	WatchSignals(failing func() []string)
}

// A Client gives an [Adapter] access to parts of the Kafka client that the
// client's assignor interface does not expose.
type Client struct {
	Context   context.Context // ends when the client closes
	Group     string
	Rack      string // the rack in the client's subscription
	Static    bool
	Member    func() (id string, generation int32) // nil if the client does not say
	Rebalance Rebalance
	Connect   func() (Cluster, error) // see [CollectorOptions.Connect]
	// Describe, if not nil, lets a follower judge an edit; see [edit.Watch].
	Describe func(context.Context) (*edit.Description, error)
}

// An Adapter is the blocking form of a [Host], for another Kafka client under the
// classic group protocol. It writes the same user data as a consumer.Consumer,
// so the clients can share a group, and any of them can lead it.
//
// As leader, it respects members' labels, capacities, draining flags and
// hand-overs in progress, but does not announce or postpone moves. It is safe for
// concurrent use.
type Adapter struct {
	*Host

	settings AdapterOptions
	protocol strategy.Protocol
	started  time.Time
	stop     context.CancelFunc // ends the collector's work
	client   atomic.Pointer[Client]
	watch    atomic.Pointer[edit.Watch] // nil without a client
	restart  sync.Once                  // runs checkRestart after the first assignment
	starting atomic.Bool                // from Start until the first join
	joining  atomic.Bool                // from a join until the member knows who leads

	mu       sync.Mutex        // guards the fields below
	topics   []string          // subscribed topics at the last join, sorted
	previous protocol.Previous // the member's last assignment
	supplied []byte            // the latest valid result of the UserData hook
}

// NewAdapter returns an adapter for the assignor. It refuses settings that no
// join could carry, and an assignor whose signals the adapter can never
// measure.
func NewAdapter(assignor strategy.Assignor, o AdapterOptions) (*Adapter, error) {
	switch conversion, known := protocol.Conversions[cmp.Or(o.Conversion, "auto")]; {
	case assignor == nil:
		return nil, errors.New("the assignor is nil")
	case !known:
		return nil, fmt.Errorf(`invalid Conversion %q; use "auto", "allow" or "refuse"`, o.Conversion)
	// The broker converts no group whose assignments have user data, as those
	// of "sticky" do.
	case conversion == protocol.ConversionAllowed && assignor.Name() == protocol.StickyName:
		return nil, errors.New(`the protocol name "sticky" cannot allow conversion; use sticky?cooperative`)
	case o.Timeout < 0:
		return nil, fmt.Errorf("the timeout %v is negative", o.Timeout)
	case assignor.Name() == protocol.StickyName && (len(o.Labels) > 0 || o.Capacity > 1 || o.Rack != ""):
		return nil, ErrSticky
	}

	// A logger in the options overrides those of the fallbacks. Without one,
	// the host and the fallbacks that lack a logger use the first that the
	// chain has.
	chain := describe.Assignor(assignor)
	preferred := o.Logger
	o.Logger = cmp.Or(preferred, chain.Logger())
	chain = chain.With(func(f *strategy.FallbackAssignor) { f.Logger = cmp.Or(preferred, f.Logger, o.Logger) })

	o.Labels = maps.Clone(o.Labels)
	a := &Adapter{settings: o, protocol: strategy.ProtocolOf(assignor), started: time.Now(), stop: func() {}}
	a.previous.Generation = strategy.NoGeneration
	a.Host = New(chain, Options{
		Timeout: o.Timeout, Hooks: &Queue{Timeout: cmp.Or(o.Timeout, DefaultTimeout), Log: a.Logger},
		Collector: a.newCollector(), UserData: o.UserData, Log: a.Logger, Call: guard.Call,
		OnFailure: func(strategy.Failure) { a.observe(Observer.AssignorFailed) },
	})

	// A trial encoding checks the labels, capacity and rack once, so that no
	// join fails on them.
	if _, err := a.description().AppendBinary(nil); err != nil {
		return nil, errors.Unwrap(err) // without the encoder's prefix
	}
	if err := a.checkSignals(a.Signals(nil)); err != nil {
		return nil, err
	}
	return a, nil
}

// Start starts the assignor's plugins in the background, so that a broken one is
// logged before the member leads.
func (a *Adapter) Start() {
	if !a.HasPlugins() {
		return
	}

	// The first join then waits for the plugin that supplies its user data.
	a.starting.Store(true)
	go func() {
		ctx := context.Background() // closing a plugin ends its start
		_, err := a.StartPlugins(ctx)
		if err != nil {
			a.ReportStartFailure(ctx, err)
		}
	}()
}

// Attach lets the adapter start rebalances through c, also for a changed policy.
// An adapter without a client logs a warning when it needs a rebalance.
func (a *Adapter) Attach(c *Client) {
	a.client.Store(c)
	watch := a.NewWatch(a.settings.Timeout, "group", c.Group)
	watch.Describe, watch.CheckSignals = c.Describe, a.checkSignals
	a.watch.Store(watch)
	a.observe(func(o Observer) { o.WatchSignals(a.opts.Collector.Failing) })
	context.AfterFunc(c.Context, a.stop)
	go watch.Run(c.Context)
}

// Policy returns the status of the policy, or nil if that cannot change.
func (a *Adapter) Policy() *edit.Status { return a.watch.Load().Status() }

// Cooperative reports whether the assignor rebalances cooperatively.
func (a *Adapter) Cooperative() bool { return a.protocol == strategy.ProtocolCooperative }

// Logger returns the logger in use.
func (a *Adapter) Logger() *slog.Logger { return cmp.Or(a.settings.Logger, slog.Default()) }

// Skipped logs that err caused a part of the user data to be left out. It does
// nothing if err is nil.
func (a *Adapter) Skipped(part string, err error) {
	if err != nil {
		a.Logger().Warn("skipping invalid user data", "assignor", a.Name(), "part", part, "error", err)
	}
}

func (a *Adapter) observe(event func(Observer)) {
	if a.settings.Observer != nil {
		event(a.settings.Observer)
	}
}

var errNoLoad = errors.New("only packages consumer and saramagroup time handlers for the load signals; " +
	"use one of those, or an assignor without them")

// newCollector returns the collector that the adapter uses: its own, which ends
// with a.stop, or that of the adapter beside it. It returns nil if the adapter
// does not measure.
func (a *Adapter) newCollector() *Collector {
	switch o := &a.settings; {
	case o.Signals == nil:
		return nil
	case o.Beside != nil:
		return o.Beside.opts.Collector
	}

	ctx, stop := context.WithCancel(context.Background())
	a.stop = stop
	return NewCollector(ctx, CollectorOptions{
		Signals: *a.settings.Signals, Connect: a.connect, NoLoad: errNoLoad, Call: guard.Call,
		Missing: a.reportMissing, Trouble: a.reportMeasuring,
	})
}

// checkSignals refuses an assignor that needs a load signal, unless the
// application measures that. Load signals come from timing the members'
// handlers, which an adapter does not see.
func (a *Adapter) checkSignals(names []string) error {
	c := a.opts.Collector
	for _, name := range names {
		if c != nil && workload.IsSignal(name) && c.custom[name] == nil {
			return fmt.Errorf("assignor %s needs the signal %s: %w", a.Name(), name, errNoLoad)
		}
	}
	return nil
}

func (a *Adapter) connect() (Cluster, error) {
	if c := a.client.Load(); c != nil {
		return c.Connect()
	}
	return nil, fmt.Errorf("the assignor has no access to the brokers; %s", a.settings.Fix)
}

// reportMissing counts and logs a signal that an assignment had to do without.
func (a *Adapter) reportMissing(m MissingSignal) {
	a.observe(Observer.SignalMissing)
	args := []any{
		"generation", m.Generation, "signal", m.Signal,
		"topics", len(m.Topics), "partial_topics", len(m.Partly), "members", len(m.Members),
	}
	if m.Err != nil {
		args = append(args, "error", m.Err)
	}
	a.groupLogger().Warn("assigning without a signal", args...)
}

// reportMeasuring logs that measuring a signal has begun to fail, or has
// recovered if err is nil.
func (a *Adapter) reportMeasuring(signal string, err error) {
	if err == nil {
		a.groupLogger().Info("measuring a signal recovered", "signal", signal)
		return
	}
	a.observe(Observer.SignalFailed)
	a.groupLogger().Warn("measuring a signal failed", "signal", signal, "error", err)
}

func (a *Adapter) groupLogger() *slog.Logger {
	if c := a.client.Load(); c != nil {
		return a.Logger().With("group", c.Group)
	}
	return a.Logger()
}

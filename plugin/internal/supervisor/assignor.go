package supervisor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin/internal/wire"
	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	"github.com/assignkit/assignkit/strategy"
)

// An Assignor is one user's handle on a plugin. It implements plugin.Assignor,
// whose comments have the rules for callers, and the traits [call.Plugin] and
// [call.Policy]. It is safe for concurrent use.
type Assignor struct {
	// These fields may change only before the first call.
	Supervisor *Supervisor
	Timeouts   Timeouts
	Release    func() error // the first Close calls it

	described   description // at its creation; an upgrade keeps the name and protocol
	notices     notices
	lastNotice  atomic.Pointer[notice] // the last one that was sent; nil before the first, and during a delivery
	constraints constraintCache
	upgraded    versionChange // the last upgrade, unless it was rolled back; guarded by Supervisor.mu
	closing     sync.Once
	closed      atomic.Bool
}

// Timeouts limit an assignor's calls; see [Config].
type Timeouts struct{ Call, Notice time.Duration }

// NewAssignor returns an assignor with the name and protocol of entry.
func (s *Supervisor) NewAssignor(entry *pluginfile.Locked, release func() error) *Assignor {
	return s.newAssignor(lockedDescription(entry), release)
}

func (s *Supervisor) newAssignor(described description, release func() error) *Assignor {
	return &Assignor{
		Supervisor: s,
		Timeouts:   Timeouts{Call: s.cfg.CallTimeout, Notice: s.cfg.NoticeTimeout},
		Release:    release,
		described:  described,
	}
}

// Name returns the plugin's Kafka protocol name, as recorded in the lock file.
func (a *Assignor) Name() string { return a.described.name }

// Protocol returns the plugin's rebalance protocol.
func (a *Assignor) Protocol() strategy.Protocol { return a.described.protocol }

// Spec returns the assignor's specification, "plugin:NAME".
func (a *Assignor) Spec() string { return "plugin:" + a.Supervisor.name }

// Stats returns the plugin's state and counters.
func (a *Assignor) Stats() Stats { return a.Supervisor.Stats() }

// Start starts the plugin if it is not running, and waits until it is ready. A
// failed start is retried in the background.
func (a *Assignor) Start(ctx context.Context) error {
	if err := a.keepRunning(); err != nil {
		return err
	}
	return a.Supervisor.awaitStart(ctx)
}

// keepRunning has failed starts retried from now on.
func (a *Assignor) keepRunning() error {
	if a.closed.Load() {
		return a.Supervisor.fail("start", pluginerr.ErrClosed)
	}

	a.Supervisor.mu.Lock()
	defer a.Supervisor.mu.Unlock()
	a.Supervisor.keepRunning = true
	return nil
}

// Assign calls the plugin's Assign method.
func (a *Assignor) Assign(ctx context.Context, group *strategy.Group) (assignment strategy.Assignment, err error) {
	if a.closed.Load() {
		return strategy.Assignment{}, a.Supervisor.fail("assign", pluginerr.ErrClosed)
	}
	if err := ctx.Err(); err != nil {
		return strategy.Assignment{}, a.Supervisor.fail("assign", err)
	}

	table, err := strategy.Tabulate(group)
	if err != nil {
		return strategy.Assignment{}, err
	}

	caller := ctx
	ctx, cancel := context.WithTimeout(ctx, timeoutWithin(ctx, a.Timeouts.Call))
	defer cancel()

	// Refuse a request that is too large before sending it. gRPC's refusal
	// would count as a failure of the process, and kill it.
	request := wire.AssignRequest(table)
	var options []grpc.CallOption
	switch size := proto.Size(request); {
	case size > wire.MaxMessage:
		return strategy.Assignment{}, a.Supervisor.fail("assign", fmt.Errorf("%w: the request for %d members and %d "+
			"partitions has %d bytes, and the maximum is %d",
			pluginerr.ErrTooLarge, len(group.Members), table.Len(), size, wire.MaxMessage))
	case wire.Compresses(size):
		options = append(options, grpc.UseCompressor(gzip.Name))
	}

	defer a.Supervisor.recordAssign(time.Now())

	// The constraints say which members may own each partition. Cache them
	// first, so that a fallback assignor can obey them even if Assign crashes
	// or hangs. cached is nil if the plugin states none, or the fetch fails.
	cached, err := a.rememberConstraints(ctx, table)
	if err == nil {
		// A failed call may have partial results in its trailer.
		var trailer metadata.MD
		err = a.Supervisor.call(ctx, "assign", func(ctx context.Context, c wire.Client) (err error) {
			assignment, err = askAssign(ctx, c, table, request, append(options, grpc.Trailer(&trailer))...)
			return err
		})
		err = withDecided(err, table, trailer)
	}

	// After a failed Assign, a fallback may get these constraints even for a
	// group with other owners; see [constraintCache.find]. A plugin that states
	// none may have reasons of its own to leave partitions unassigned. The
	// excuse keeps strategytest from failing it for that.
	if cached != nil {
		cached.assigned.Store(err == nil)
	} else {
		call.NoteExcuse(ctx, call.ExcuseUnknown)
	}

	// The caller may have stopped waiting, and would then never see the error.
	if err != nil && errors.Is(caller.Err(), context.DeadlineExceeded) {
		a.Supervisor.log.Warn("plugin call failed after the caller's deadline", "error", err)
	}
	return assignment, err
}

// askAssign sends an Assign request and decodes the response.
func askAssign(
	ctx context.Context, c wire.Client, t *strategy.Table, request *pluginproto.AssignRequest,
	options ...grpc.CallOption,
) (strategy.Assignment, error) {
	response, err := c.Assign(ctx, request, options...)
	if err != nil {
		return strategy.Assignment{}, err
	}

	// Say why partitions may be unassigned, so that a check such as
	// strategytest does not take that for a fault. Declined means that the
	// plugin may have chosen no owner on purpose. If it is unset, the plugin
	// has not said either way.
	switch unassigned := response.GetUnassigned(); {
	case unassigned.GetDeclined():
		call.NoteExcuse(ctx, call.ExcuseDeclined)
	case unassigned != nil && unassigned.Declined == nil:
		call.NoteExcuse(ctx, call.ExcuseUnknown)
	}

	// ErrAnswer marks an invalid response, for which the process is replaced.
	assignment, err := wire.Assignment(t, response)
	if err != nil {
		err = fmt.Errorf("%w: %w", pluginerr.ErrAnswer, err)
	}
	return assignment, err
}

// Signals returns the names of the signals that the plugin uses. They come from
// the lock file or, for an unlocked plugin, from the plugin itself.
func (a *Assignor) Signals() []string {
	return slices.Clone(a.Supervisor.description(context.Background()).signals)
}

// A call times out shortly before the caller's deadline. These constants limit
// that margin to a fixed duration and to a fraction of the remaining time.
const (
	maxMargin     = 100 * time.Millisecond
	marginDivisor = 10
)

// timeoutWithin returns the timeout for a call: the limit, or a little less
// than the time until ctx's deadline. The margin lets the call return its own
// error, with the plugin's last output, while the caller still waits.
func timeoutWithin(ctx context.Context, limit time.Duration) time.Duration {
	deadline, ok := ctx.Deadline()
	if !ok {
		return limit
	}

	left := time.Until(deadline)
	margin := min(maxMargin, left/marginDivisor)
	return min(limit, left-margin)
}

// Close makes later calls fail, and releases the plugin.
func (a *Assignor) Close() (err error) {
	a.closed.Store(true)
	a.closing.Do(func() { err = a.Release() })
	return err
}

// withDecided turns the error of an Assign call into a [strategy.PartialError]
// if the plugin has decided some partitions before it failed. A failed gRPC
// call has no response, so those come in a trailer. If that is invalid, the
// result is an ordinary failure.
func withDecided(failure error, table *strategy.Table, trailer metadata.MD) error {
	values := trailer.Get(wire.DecidedTrailer)
	if failure == nil || len(values) == 0 {
		return failure
	}

	var response pluginproto.AssignResponse
	partial := &strategy.PartialError{Err: failure}
	err := proto.Unmarshal([]byte(values[0]), &response)
	if err == nil {
		partial.Decided, err = wire.Assignment(table, &response)
	}
	if err != nil {
		return fmt.Errorf("%w; reading the plugin's partial assignment also failed: %w", failure, err)
	}
	return partial
}

// PluginName returns the name that the lock file lists.
func (a *Assignor) PluginName() string { return a.Supervisor.name }

// Pin pins the latest version. Calls go to that version while it is kept, and
// afterwards to the latest.
func (a *Assignor) Pin() (version string, signals []string, pin func(context.Context) context.Context) {
	version, _, _ = a.PolicyVersion()
	pin = func(ctx context.Context) context.Context { return a.Supervisor.pin(ctx, version) }
	pinned := pin(context.Background())
	return version, slices.Clone(a.Supervisor.description(pinned).signals), pin
}

// Hooks reports which hooks the kept version has.
func (a *Assignor) Hooks() (userData, onAssignment bool) {
	described := a.Supervisor.description(a.pinKept(context.Background()))
	return described.userData, described.onAssignment
}

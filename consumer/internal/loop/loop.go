// Package loop is a member's event loop. It feeds a group protocol's [Machine]
// with responses, timers and requests, and carries out what the machine
// decides.
//
// The machine belongs to the loop's goroutine. Other goroutines reach it
// through [Loop.Post], and read its state through [Loop.Status].
package loop

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/assignment"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/leader"
	"github.com/assignkit/assignkit/consumer/internal/leaderepoch"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/readiness"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/loglimit"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// A Machine is the state machine of one group protocol. It does no I/O and has
// no clock.
type Machine interface {
	Step(now membership.Time, in membership.Input) membership.Output
	Status() membership.Status
	// Owns reports whether the member may commit a partition.
	Owns(strategy.TopicPartition) bool
}

// Options configure a [Loop].
type Options struct {
	Started          time.Time // the state machine measures time from this instant
	CommitInterval   time.Duration
	RebalanceTimeout time.Duration
	// AlwaysLeave and NeverLeave override whether shutdown sends LeaveGroup.
	AlwaysLeave, NeverLeave bool
	// RetryAssign keeps a failed OnAssign from ending Run.
	RetryAssign bool
	// InStore is [leaderepoch.Tagger.InStore].
	InStore func(strategy.TopicPartition) bool

	Problems *readiness.Problems
	Shutdown *shutdown.State
	Log      *slog.Logger

	Events
}

// Events are the notifications that a [Loop] sends. They run on the loop, and
// must not block.
type Events struct {
	RebalanceBegan   func(*Rebalance)
	RebalanceEnded   func(*Rebalance)
	CoordinatorLost  func(error)
	CoordinatorFound func(after time.Duration)
	Trouble          func(error)
	// HandOverSkipped is called if the end of Run's context prevents a
	// hand-over.
	HandOverSkipped func()
	// BeforeSend receives the member's identity in every step, before any
	// request is sent. It may block briefly to pass the identity to the
	// sentinel, the process that sends LeaveGroup if the member crashes.
	BeforeSend func(Identity)
}

// An Identity holds the data needed to leave the group on a member's behalf.
type Identity struct {
	MemberID    string
	Coordinator string           // the coordinator's address; "" if unknown
	Peers       []netip.AddrPort // members to notify of the rebalance
	PeerKey     [8]byte
}

// Parts are the components that a loop drives. They are created after the loop,
// because they call the loop's methods.
type Parts struct {
	Machine     Machine
	Client      *groupclient.Client
	Topics      *topics.Watcher
	Starts      *starts.Tracker
	Assignors   *host.Member
	Planner     *leader.Planner
	Table       *partition.Table
	Committer   *commit.Committer
	Assignments *assignment.Manager
	Nudger      *Nudger // nil if members do not notify each other of rebalances
}

// A Loop runs one member. Exported methods are safe for concurrent use, unless
// they say that they run on the loop.
type Loop struct {
	opts   Options
	inbox  chan func()
	done   chan struct{}
	status atomic.Pointer[membership.Status]
	health atomic.Pointer[health]

	abandoned atomic.Bool // the cluster was replaced

	stopping context.Context
	stop     context.CancelFunc

	// Only the loop's goroutine uses the remaining fields.
	parts      Parts
	memberID   string // the latest member id, even if it has expired
	wakeAt     membership.Time
	end        *membership.End
	running    context.Context // Run's context
	failure    error           // the first failure
	subscribed []string
	started    bool // the machine has had its Start input
	wasOut     bool // the member has been out of the group since its last assignment

	commits      map[uint64]func([]wire.Code)
	lastCommitID uint64
	tagger       leaderepoch.Tagger
	lastUserData atomic.Uint64                   // counts the assignments and subscriptions that outdate user data
	notified     atomic.Pointer[<-chan struct{}] // closed after the assignor's latest OnAssignment hook

	callback       *membership.Callback // the running callback, or nil
	cancelCallback context.CancelCauseFunc
	stopStoring    context.CancelFunc // cancels the commits that [Loop.linger] started; nil before then
	doubts         int                // see [Loop.GiveUp]
	drainers       []chan error
	rebalances     rebalances
	outage         outage
	refusals       refusals
	unexpected     loglimit.Limit
	ignored        loglimit.Limit
}

// New returns a loop that is not running yet. Functions passed to Post do not
// run until Run is called.
func New(opts Options) *Loop {
	l := &Loop{
		opts: opts, inbox: make(chan func(), 64), done: make(chan struct{}),
		commits: map[uint64]func([]wire.Code){}, tagger: leaderepoch.Tagger{InStore: opts.InStore},
	}
	l.stopping, l.stop = context.WithCancel(context.Background())
	l.status.Store(&membership.Status{Generation: strategy.NoGeneration})
	l.health.Store(&health{})
	return l
}

// A Result says how a loop ended.
type Result struct {
	Failure error // the first failure, before or during shutdown
	Refusal error // the state machine's final error, unless it equals Failure
	Leave   error // why leaving the group failed
	Late    bool  // shutdown exceeded its deadline
}

// Run runs the machine until it has ended. Cancelling ctx begins shutdown.
func (l *Loop) Run(ctx context.Context, parts Parts) Result {
	l.parts = parts
	l.running = ctx

	wake := time.NewTimer(0)
	defer wake.Stop()
	autoCommit := time.NewTicker(l.opts.CommitInterval)
	defer autoCommit.Stop()
	cancelled := ctx.Done()

	l.updateTopics()
	if l.Stopped() {
		l.leave("closed", true)
	}

	for l.end == nil {
		if l.wakeAt == membership.Never {
			wake.Stop()
		} else {
			wake.Reset(l.wakeAt - l.now())
		}

		select {
		case f := <-l.inbox:
			f()
		case <-wake.C:
			l.step(membership.Tick{})
		case <-autoCommit.C:
			parts.Committer.Auto()
		case <-cancelled:
			// The loop goes on during shutdown, and must not spin on the closed
			// channel.
			cancelled = nil
			out := l.leave("its context ended", true)
			if out.HandOverSkipped {
				l.opts.HandOverSkipped()
			}
		}
	}

	result := Result{Failure: l.failure, Leave: leaveError(l.end.LeaveCode), Late: l.opts.Shutdown.Overdue()}
	if !errors.Is(l.failure, l.end.Err) {
		result.Refusal = l.end.Err
	}
	switch {
	case result.Leave != nil:
		l.opts.Log.Warn("stopped without leaving the group", "member", l.memberID, "error", result.Leave)
	case l.end.Left:
		parts.Nudger.send() // tell the other members to rebalance now
		l.opts.Log.Info("left the group", "member", l.memberID)
	default:
		l.opts.Log.Info("stopped without leaving the group", "member", l.memberID)
	}

	if l.stopStoring != nil {
		l.stopStoring()
	}
	parts.Starts.StoreAfterLeaving(l.opts.Shutdown.Callbacks, parts.Committer.Uncommitted())
	return result
}

func leaveError(code wire.Code) error {
	var cause error = sarama.KError(code)
	switch code { //nolint:exhaustive // the others need no explanation
	case wire.None:
		return nil
	case wire.RequestTimedOut:
		cause = shutdown.ErrUnclean
	}
	return fmt.Errorf("consumer: leaving the group failed, so it waits for the session to expire: %w", cause)
}

func (l *Loop) now() membership.Time { return time.Since(l.opts.Started) }

// Close unblocks all goroutines that wait for the loop. Call it after Run, or
// instead of Run. Later calls do nothing.
func (l *Loop) Close() {
	if !wait.Closed(l.done) {
		close(l.done)
	}
}

// Done returns a channel that is closed when Close is called.
func (l *Loop) Done() <-chan struct{} { return l.done }

// Post queues f for the loop, and returns false after Close. The loop may end
// without running f, so use Call to wait for it.
func (l *Loop) Post(f func()) bool {
	if wait.Closed(l.done) {
		return false
	}
	select {
	case l.inbox <- f:
		return true
	case <-l.done:
		return false
	}
}

// Call runs f on the loop and returns f's error. If ctx or the loop ends first,
// Call returns early, and f may still run. Read the variables that f sets only
// if Call returns nil.
func (l *Loop) Call(ctx context.Context, f func() error) error {
	result := make(chan error, 1)
	l.Post(func() { result <- f() })
	return l.await(ctx, result)
}

func (l *Loop) await(ctx context.Context, result <-chan error) error {
	select {
	case err := <-result:
		return err
	case <-l.done:
		return shutdown.ErrNotRunning
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (l *Loop) postStep(in membership.Input) { l.Post(func() { l.step(in) }) }

// Stop begins shutdown. The member hands its partitions over to other members
// before it leaves.
func (l *Loop) Stop() {
	l.stop()
	l.Post(func() { l.leave("closed", false) })
}

// Quit begins shutdown without a hand-over. Even a static member leaves the
// group, so that other members get its partitions at once.
func (l *Loop) Quit(reason string) {
	l.Post(func() {
		l.opts.AlwaysLeave = true
		l.leave(reason, true)
	})
}

// mostDoubts is how often GiveUp lets a patient member reconnect.
const mostDoubts = 2

// GiveUp ends shutdown early if the member is only waiting for an unreachable
// coordinator. It does nothing while a callback runs. If patient is true, it
// takes repeated calls, as a member must reconnect after a commit that timed
// out.
func (l *Loop) GiveUp(patient bool) {
	l.Post(func() {
		status := l.Status()
		unreachable := status.Coordinator < 0 || l.parts.Client.LastError() != nil
		if l.end != nil || l.callback != nil || status.State != membership.Leaving || !unreachable {
			return
		}

		l.doubts++
		if !patient || l.doubts > mostDoubts {
			l.end = &membership.End{LeaveCode: wire.RequestTimedOut}
		}
	})
}

// Stopped reports whether Stop was called.
func (l *Loop) Stopped() bool { return l.stopping.Err() != nil }

// UntilStopped returns a context that also ends when Stop is called.
func (l *Loop) UntilStopped(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	unwatch := context.AfterFunc(l.stopping, cancel)
	return ctx, func() { unwatch(); cancel() }
}

// Fail begins shutdown, after which Run reports err.
func (l *Loop) Fail(err error) {
	l.Post(func() {
		if l.setFailure(err) {
			l.opts.Log.Error("consumer failed", "error", err)
		}
		l.leave("it failed", true)
	})
}

// setFailure records err and returns true if err is the first failure. It
// ignores errors caused by the end of Run's context.
func (l *Loop) setFailure(err error) bool {
	if l.failure != nil || errors.Is(err, l.running.Err()) || errors.Is(err, context.Cause(l.running)) {
		return false
	}
	l.failure = err
	return true
}

// beginShutdown starts the shutdown timeout. Later calls do nothing.
func (l *Loop) beginShutdown(reason string) {
	if !l.opts.Shutdown.HasBegun() {
		l.opts.Log.Info("shutting down", "member", l.memberID, "reason", reason)
		l.opts.Shutdown.Begin()
	}
}

// leave begins shutdown. If prompt is false, the member first hands its
// partitions over to other members.
func (l *Loop) leave(reason string, prompt bool) membership.Output {
	if l.end != nil {
		return membership.Output{}
	}
	l.beginShutdown(reason)
	return l.try(membership.Leave{
		Reason: reason, AlwaysLeave: l.opts.AlwaysLeave, Stay: l.opts.NeverLeave, Prompt: prompt, Linger: l.linger(),
	})
}

// linger begins to store the starts of added partitions, during shutdown. It
// returns true if this call began that. The state machine must then wait for
// the commits before leaving the group.
func (l *Loop) linger() bool {
	if l.stopStoring != nil || !l.parts.Starts.Active() {
		return false
	}
	ctx, cancel := l.opts.Shutdown.Step(l.opts.Shutdown.Callbacks, true)
	l.stopStoring = cancel
	l.opts.Shutdown.Workers.Go(func() {
		l.parts.Starts.StoreBeforeLeaving(ctx, l.reserve)
		l.postStep(membership.EndLinger{})
	})
	return true
}

// reserve implements [starts.Reserve] by asking the state machine.
func (l *Loop) reserve(ctx context.Context, parts []strategy.TopicPartition) ([]strategy.TopicPartition, bool) {
	var out membership.Output
	if l.Call(ctx, func() error { out = l.try(membership.Reserve{Partitions: parts}); return nil }) != nil {
		return nil, false
	}
	return out.Reserved, out.ReserveAgain
}

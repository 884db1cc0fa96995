// Package leader runs a member's assignors. While the member leads its group,
// the package computes assignments and measures the signals that assignors use.
// On every member, it calls the assignors' UserData and OnAssignment hooks.
//
// To decide whether a changed signal is worth a rebalance, the leader runs the
// assignor on the current group. A separate threshold would be wrong for most
// assignors.
package leader

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/group/diagnose"
	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/hookqueue"
	"github.com/assignkit/assignkit/internal/group/policy"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/succession"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

// HookTimeout bounds the wait for an assignor's hook.
const HookTimeout = 2 * time.Second

// checkTimeout bounds the leader's wait for committed offsets.
const checkTimeout = time.Second

// Options configure a [Planner].
type Options struct {
	Group          string
	Assignors      []strategy.Assignor
	AssignTimeout  time.Duration
	AssignorLogger *slog.Logger     // the logger for fallback assignors that have none of their own
	HandOver       *handover.Timing // nil if hand-over is off
	Signals        SignalOptions

	Sarama *sarama.Config
	Topics *topics.Watcher
	Starts *starts.Tracker
	Client *groupclient.Client
	Log    *slog.Logger

	// LoadReports reads all members' load reports. It is nil if this member
	// does not measure load.
	LoadReports func(context.Context) (workload.Reports, error)

	// Call runs the application's code, and returns a panic as an error.
	Call func(func() error) error
	// SpecOf names an assignor for events and traces.
	SpecOf func(strategy.Assignor) string
	// Rebalance asks for a rebalance if the group is still in the given
	// generation.
	Rebalance func(generation int32, reason string)
	// Recovered is like Rebalance, but is called when a failed assignor has
	// recovered.
	Recovered func(generation int32)
	// PolicyChanged is like Rebalance, but is called for a new version of the
	// policy.
	PolicyChanged func(generation int32, reason string)

	Events

	failures *wait.LogLimit
}

// Events are the notifications that a [Planner] sends. They must not block.
type Events struct {
	AssignorFailed func(strategy.Failure)
	SignalMissing  func(MissingSignal)
	SignalTrouble  func(signal string, err error) // a nil err means that the signal has recovered
}

// A Planner runs the assignors of one member. It is safe for concurrent use.
type Planner struct {
	opts      *Options
	assignors map[string]*strategy.FallbackAssignor // by protocol name
	names     []string                              // the protocol names of opts.Assignors
	formats   map[string]policy.Format              // by protocol name
	watches   map[string]*policy.Watch              // by protocol name
	current   atomic.Pointer[policy.Watch]          // that of the group's assignor
	hooks     *hookqueue.Queue
	memory    policy.Memory
	collector *collector
	inputs    diagnose.Inputs
	required  atomic.Pointer[requirement]

	suppliers     []supplier      // of the user data that is refreshed; only hooks use it
	pluginContext context.Context // set by StartPlugins if there are any
	awaited       atomic.Int32    // plugins with user data whose first start has not ended
}

// New returns a planner that stops measuring signals when ctx is done.
func New(ctx context.Context, opts Options) *Planner {
	opts.failures = &wait.LogLimit{}
	p := &Planner{
		opts: &opts, assignors: map[string]*strategy.FallbackAssignor{}, formats: map[string]policy.Format{},
		hooks: &hookqueue.Queue{Timeout: HookTimeout}, collector: newCollector(ctx, &opts),
	}

	p.hooks.OnHang = func(hook string) {
		opts.Log.Error("an assignor's hook has not returned; its other hooks wait until it does",
			"hook", hook, "after", HookTimeout)
	}

	for _, a := range opts.Assignors {
		f, hadFallbacks := policy.FallbackOf(a)
		if !hadFallbacks {
			f.Timeout = opts.AssignTimeout
		}
		own := *f
		if own.Logger == nil {
			own.Logger = opts.AssignorLogger
		}
		p.assignors[a.Name()] = &own
		p.names = append(p.names, a.Name())
		p.formats[a.Name()] = policy.FormatOf(a)
	}

	p.watchPolicies()
	return p
}

// Lead notifies the planner that the member leads its group. Call it before
// Plan.
func (p *Planner) Lead() { p.collector.lead() }

// Joining notifies the planner that a rebalance has begun.
func (p *Planner) Joining() {
	p.current.Load().Joining()
	p.collector.joining()
}

// Assigned records the group's assignor, and the [Plan] whose assignment is now
// in effect. Pass nil if another member computed the assignment.
func (p *Planner) Assigned(assignorName string, plan *Plan) {
	p.followPolicy(assignorName, plan)
	p.collector.assigned(plan)
	if plan == nil {
		p.collector.follow()
	}
}

// Close stops measuring and calling hooks. It waits only briefly for the
// application's code.
func (p *Planner) Close() {
	p.collector.close()
	p.hooks.Close()
}

// A Request holds the group's state from the leader's JoinGroup response.
type Request struct {
	Generation int32
	Protocol   string
	Leader     string
	Members    []protocol.JoinMember
}

// A Result is the response to a [Request].
type Result struct {
	Plan        *Plan // nil if no assignor produced an assignment
	Assignments []protocol.MemberAssignment
	// Topics lists every topic that a member subscribes to. A topic that does
	// not exist has 0 partitions.
	Topics []strategy.Topic
	Err    error
}

// Plan computes and encodes an assignment.
func (p *Planner) Plan(ctx context.Context, req Request) (result Result) {
	opts := p.opts

	// A half-written policy file must not decide the assignment.
	watch := p.watches[req.Protocol]
	watch.AwaitComplete(ctx, opts.AssignTimeout)

	ctx, cancel := context.WithTimeout(ctx, opts.AssignTimeout+opts.Signals.Timeout+topics.RequestTimeout)
	defer cancel()
	assignor := p.assignors[req.Protocol]
	if assignor == nil {
		result.Err = fmt.Errorf("consumer: the group chose assignor %q, which this member did not offer", req.Protocol)
		return result
	}

	join := p.formats[req.Protocol].DecodeJoin(req.Members)
	for _, r := range join.Remarks {
		opts.Log.Warn("a member sent unusual subscription metadata", "remark", r.String())
	}

	found := opts.Topics.ForAssignment(ctx, join.Topics)
	result.Topics = withMissing(join.Topics, found)
	checking, endCheck := context.WithTimeout(ctx, checkTimeout)
	opts.Starts.Check(checking, join.Topics) // if this fails, more members may get a hint than need one
	endCheck()

	plan := &Plan{assignor: assignor, watch: watch, started: join.Started, joined: join.Members}
	plan.Group = join.Group(opts.Group, req.Generation, req.Leader, found)
	plan.rollouts = succession.RolloutsOf(join)
	for _, missing := range p.collector.addSignals(ctx, plan) {
		opts.SignalMissing(missing)
	}

	round := plan.round(opts, plan.Group)
	round.Join = join
	round.Memory = &p.memory
	watch.Prepare(ctx, round)

	// The assignor does not get the time that metadata and signals left unused.
	ctx, cancel = context.WithTimeout(ctx, opts.AssignTimeout)
	defer cancel()
	if err := plan.assign(ctx, opts, round, req.Protocol); err != nil {
		result.Err = fmt.Errorf("consumer: the group cannot be assigned: %w", err)
		return result
	}
	result.Plan = plan

	// Missing signals were reported above.
	opts.guard("listing an assignor's inputs", req.Protocol, func() error {
		if names := p.inputs.Missing(strategy.InputsOf(assignor), plan.Group); len(names) > 0 {
			opts.Log.Warn(diagnose.MissingMessage, "assignor", req.Protocol, "inputs", names)
		}
		return nil
	})

	opts.guard("looking for an assignor's constraints", req.Protocol, func() error {
		join.AssignedBy(assignor)
		return nil
	})

	sent, hints := p.arrange(ctx, round, plan)
	result.Assignments, result.Err = join.EncodeAssignments(req.Generation, sent, hints)
	return result
}

// withMissing returns a topic for each name, including topics that do not
// exist. The leader then notices when such a topic is created, even if only
// other members subscribe to it.
func withMissing(names []string, found []strategy.Topic) []strategy.Topic {
	all := make([]strategy.Topic, len(names))
	for i, name := range names {
		all[i].Name = name
		if len(found) > 0 && found[0].Name == name { // both lists have the same order
			all[i], found = found[0], found[1:]
		}
	}
	return all
}

// guard calls into an assignor, and logs an error or a panic.
func (o *Options) guard(what, assignor string, f func() error) {
	if err := o.Call(f); err != nil {
		o.report(what, assignor, err)
	}
}

// report logs an assignor's failure, which may recur with each measurement.
func (o *Options) report(what, assignor string, err error) {
	if omitted, ok := o.failures.Allow(); ok {
		o.Log.With(omitted...).Error(what+" failed", "assignor", assignor, "error", err)
	}
}

// signalsOf returns the names of the signals that an assignor uses, with its
// latest policy or the accepted one.
func (o *Options) signalsOf(a strategy.Assignor, watch *policy.Watch) (names []string) {
	var name string
	if err := o.Call(func() error {
		name = a.Name()
		names = slices.Clone(strategy.SignalsOf(a))
		return nil
	}); err != nil {
		o.report("listing an assignor's signals", name, err)
	}

	for _, signal := range watch.Signals() {
		if !slices.Contains(names, signal) {
			names = append(names, signal)
		}
	}
	return names
}

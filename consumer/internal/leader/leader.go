// Package leader connects a consumer to the [host.Host] of each of its
// assignors. It adds the consumer's own hints to assignments, and sends the
// requests with which the host measures lag and rate.
package leader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/succession"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/loglimit"
	"github.com/assignkit/assignkit/strategy"
)

// HookTimeout bounds the wait for an assignor's hook.
const HookTimeout = 2 * time.Second

// checkTimeout bounds the leader's wait for committed offsets.
const checkTimeout = time.Second

// Options configure a [Planner].
type Options struct {
	Group            string
	Assignors        []strategy.Assignor
	AssignTimeout    time.Duration
	AssignorLogger   *slog.Logger // the logger for fallback assignors that have none of their own
	RebalanceTimeout time.Duration
	HandOver         *handover.Timing // nil if hand-over is off
	Signals          strategy.Signals
	UserData         []byte // for an assignor without its own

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
	// RebalanceIn returns a function that asks for a rebalance, if the group is
	// still in the given generation.
	RebalanceIn func(generation int32) host.Rebalance

	Events

	failures *loglimit.Limit
}

// Events are the notifications that a [Planner] sends. They must not block.
type Events struct {
	AssignorFailed func(strategy.Failure)
	SignalMissing  func(host.MissingSignal)
	SignalTrouble  func(signal string, err error) // a nil err means that the signal has recovered
}

// A Planner runs the assignors of one member. It is safe for concurrent use.
type Planner struct {
	opts      *Options
	hosts     []*hosted                  // in the order of opts.Assignors
	byName    map[string]*hosted         // by protocol name
	current   atomic.Pointer[edit.Watch] // that of the group's assignor
	hooks     *host.Queue
	collector *host.Collector
	watching  sync.WaitGroup
	required  atomic.Pointer[requirement]

	suppliers     []supplier      // of the user data that is refreshed; only hooks use it
	pluginContext context.Context // set by StartPlugins if there are any
	awaited       atomic.Int32    // plugins with user data whose first start has not ended
}

// hosted is an assignor, with the watch on its policy.
type hosted struct {
	*host.Host
	watch *edit.Watch
}

var errNoLoad = errors.New("consumer: no assignor used load when the member was created; restart the members")

// New returns a planner that stops measuring signals when ctx is done.
func New(ctx context.Context, opts Options) *Planner {
	opts.failures = &loglimit.Limit{}
	log := func() *slog.Logger { return opts.Log }
	p := &Planner{
		opts: &opts, byName: map[string]*hosted{}, hooks: &host.Queue{Timeout: HookTimeout, Log: log},
	}
	p.collector = host.NewCollector(ctx, host.CollectorOptions{
		Signals: opts.Signals, Connect: func() (host.Cluster, error) { return newCluster(&opts), nil },
		LoadReports: opts.LoadReports, NoLoad: errNoLoad,
		Call: opts.Call, Missing: opts.SignalMissing, Trouble: opts.SignalTrouble,
	})

	for _, a := range opts.Assignors {
		chain := describe.Assignor(a).With(func(f *strategy.FallbackAssignor) {
			f.Logger = cmp.Or(f.Logger, opts.AssignorLogger)
		})
		h := &hosted{Host: host.New(chain, host.Options{
			Timeout: opts.AssignTimeout, Hooks: p.hooks, Collector: p.collector, UserData: opts.UserData,
			RunsForeign: true,
			Log:         log, Limit: opts.failures.Allow, Call: opts.Call, OnFailure: opts.AssignorFailed,
		})}
		h.LimitWait(opts.RebalanceTimeout) // heartbeats keep the session alive meanwhile
		p.watchPolicy(h)
		p.hosts = append(p.hosts, h)
		p.byName[h.Name()] = h
	}
	return p
}

// Lead notifies the planner that the member leads its group. Call it before
// Plan.
func (p *Planner) Lead() { p.collector.Lead() }

// SettledTopics is [host.Collector.SettledTopics].
func (p *Planner) SettledTopics() []strategy.Topic { return p.collector.SettledTopics() }

// FailingSignals is [host.Collector.Failing].
func (p *Planner) FailingSignals() []string { return p.collector.Failing() }

// Joining notifies the planner that a rebalance has begun.
func (p *Planner) Joining() {
	p.current.Load().Joining()
	p.collector.Joining()
}

// Assigned records the group's assignor, and the [Plan] whose assignment is now
// in effect. Pass nil if another member computed the assignment.
func (p *Planner) Assigned(assignorName string, plan *Plan) {
	p.followPolicy(assignorName, plan)
	if plan == nil {
		p.collector.Assigned(nil)
	} else {
		p.collector.Assigned(plan.Result)
	}
}

// Close stops measuring and calling hooks. It waits only briefly for the
// application's code.
func (p *Planner) Close() {
	p.collector.Assigned(nil)
	p.watching.Go(p.collector.Wait)
	select {
	case <-wait.Done(&p.watching):
	case <-time.After(shutdown.Grace):
		p.opts.Log.Error("a signal's function did not return after its context was cancelled")
	}
	p.hooks.Close()
}

// A Request holds the group's state from the leader's JoinGroup response.
type Request struct {
	Generation int32
	Protocol   string
	Leader     string
	Members    []protocol.JoinMember
}

// A Response follows a [Request].
type Response struct {
	Plan        *Plan // nil if no assignor produced an assignment
	Assignments []protocol.MemberAssignment
	// Topics lists every topic that a member subscribes to. A topic that does
	// not exist has 0 partitions.
	Topics []strategy.Topic
	Err    error
}

// Plan computes and encodes an assignment.
func (p *Planner) Plan(ctx context.Context, req Request) (result Response) {
	opts := p.opts

	assignor := p.byName[req.Protocol]
	if assignor == nil {
		result.Err = fmt.Errorf("consumer: the group chose assignor %q, which this member did not offer", req.Protocol)
		return result
	}

	// A half-written policy file must not decide the assignment.
	assignor.watch.AwaitComplete(ctx, opts.AssignTimeout)

	ctx, cancel := context.WithTimeout(ctx, opts.AssignTimeout+opts.Signals.Timeout+topics.RequestTimeout)
	defer cancel()
	join := assignor.Decode(req.Members)
	found := opts.Topics.ForAssignment(ctx, join.Topics)
	result.Topics = withMissing(join.Topics, found)
	checking, endCheck := context.WithTimeout(ctx, checkTimeout)
	opts.Starts.Check(checking, join.Topics) // if this fails, more members may get a hint than need one
	endCheck()

	decided, err := assignor.Assign(ctx, host.Request{
		Join: join, Group: join.Group(opts.Group, req.Generation, req.Leader, found),
		Rollouts: succession.RolloutsOf(join), HandOver: opts.HandOver, Watch: assignor.watch,
	})
	if err != nil {
		result.Err = fmt.Errorf("consumer: %w", err)
		return result
	}
	result.Plan = newPlan(assignor, decided, opts.SpecOf)
	if len(decided.Missing) > 0 {
		opts.Log.Warn(diagnose.MissingMessage, "assignor", req.Protocol, "inputs", decided.Missing)
	}
	if decided.Split.Units > 0 {
		opts.Log.With("assignor", req.Protocol).Warn(diagnose.SplitMessage, decided.Split.LogArgs()...)
	}

	hints := p.addHints(join, decided)
	result.Assignments, result.Err = join.EncodeAssignments(req.Generation, decided.Sent, hints)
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

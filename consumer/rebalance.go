package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/leader"
	"github.com/assignkit/assignkit/consumer/internal/loop"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/readiness"
	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/internal/group/deploy"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/strategy"
)

// A rebalanceReporter turns the event loop's rebalances into events and trace
// lines.
type rebalanceReporter struct {
	member *member
	trace  *trace.Writer // nil if Config.Trace is not set
	// byBroker is true if the broker computed the last assignment. Only the
	// event loop uses the field.
	byBroker bool
	deploy   deployLog

	mu        sync.Mutex
	callbacks []trace.Callback // callbacks that returned since the last rebalance ended
}

func (r *rebalanceReporter) init(m *member) {
	r.member = m
	if m.cfg.Trace != nil {
		r.trace = trace.NewWriter(m.cfg.Trace)
	}
}

func (r *rebalanceReporter) began(rebalance *loop.Rebalance) {
	m := r.member
	m.observe(RebalanceBegan{Generation: rebalance.Previous, Cause: rebalance.Cause, Reason: rebalance.Reason},
		"member", cmp.Or(m.loop.Status().MemberID, "none"))
	m.delivery.rebalanceBegan()
}

func (r *rebalanceReporter) callbackReturned(e CallbackReturned) {
	call := trace.Callback{Callback: e.Callback, Partitions: e.Partitions, MS: trace.Milliseconds(e.Took)}
	if e.Err != nil {
		call.Error = readiness.Redact(e.Err).Error() // it may quote a record
	}

	r.mu.Lock()
	r.callbacks = append(r.callbacks, call)
	r.mu.Unlock()

	r.member.observe(e)
}

// ended reports a finished rebalance to the observer, the delivery and the
// trace. It runs on the event loop.
func (r *rebalanceReporter) ended(rebalance *loop.Rebalance) {
	m := r.member
	event := RebalanceEnded{
		Generation: rebalance.Generation, MemberID: rebalance.MemberID, Assignor: rebalance.Assignor,
		Leader: rebalance.Plan != nil, LeaderID: rebalance.LeaderID,
		Cause: rebalance.Cause, Reason: rebalance.Reason,
		Began: rebalance.Began, Joined: rebalance.Joined, Took: time.Since(rebalance.Began),
		Assigned: strategy.ByTopic(rebalance.Assigned),
		Added:    strategy.ByTopic(rebalance.Added),
		Removed:  strategy.ByTopic(rebalance.Removed),
		Decision: decisionOf(rebalance.Plan), Deploy: rebalance.Succession.String(),
		ByBroker: rebalance.LeaderID == "", // a group on the consumer protocol has no leader
	}

	// The broker converts a classic group when a KIP-848 member joins it, and
	// may convert it back. Report each change to a classic member.
	if event.ByBroker != r.byBroker && !m.cfg.brokerAssigns() {
		r.byBroker = event.ByBroker
		m.observe(AssignorReplaced{Generation: event.Generation, Assignor: event.Assignor, Replaced: event.ByBroker})
	}

	logArgs := r.ownership(rebalance)
	logArgs = append(logArgs, r.policy(rebalance)...)
	m.observe(event, logArgs...)
	r.deploy.note(m, rebalance)

	// Only the leader has the whole assignment, and can see what has no owner.
	if decision := event.Decision; decision != nil {
		r.unassigned(event.Generation, decision)
	}

	m.delivery.rebalanceEnded(rebalance)
	r.record(&event, rebalance.Plan)
}

// unassigned reports the partitions that a decision leaves without an owner.
func (r *rebalanceReporter) unassigned(generation int32, decision *Decision) {
	suspects := diagnose.Suspects{}.After(decision.Failures)
	unassigned := diagnose.UnassignedOf(decision.Group, decision.Assignment, suspects)
	if len(unassigned.Partitions) == 0 {
		return
	}

	var logArgs []any
	if unassigned.Hint != "" {
		logArgs = []any{"hint", unassigned.Hint}
	}
	r.member.observe(PartitionsUnassigned{
		Generation: generation, Assignor: decision.Assignor,
		Partitions: strategy.ByTopic(unassigned.Partitions), Reasons: unassigned.Reasons,
	}, logArgs...)
}

// ownership returns log attributes for the partitions that the member processes
// now. During a hand-over, these include partitions that are already assigned
// to other members.
func (r *rebalanceReporter) ownership(rebalance *loop.Rebalance) []any {
	owned := r.member.table.Owned()
	args := []any{"owned", partition.Ranges(owned)}

	var leaving []strategy.TopicPartition
	for p := range callbacks.Each(owned) {
		if _, stays := slices.BinarySearchFunc(rebalance.Assigned, p, strategy.TopicPartition.Compare); !stays {
			leaving = append(leaving, p)
		}
	}
	if len(leaving) > 0 {
		args = append(args, "handing_over", partition.Ranges(strategy.ByTopic(leaving)))
	}
	return args
}

// policy returns log attributes for the version of the member's policy. On the
// leader, that is the version that computed the assignment.
func (r *rebalanceReporter) policy(rebalance *loop.Rebalance) []any {
	status := r.member.assignors.Policy()
	switch {
	case status == nil:
		return nil
	case rebalance.Plan != nil:
		return []any{"policy", rebalance.Plan.Version}
	}
	return []any{"policy", status.Version}
}

// record writes a trace line on the observer's goroutine, as the writer may be
// slow.
func (r *rebalanceReporter) record(event *RebalanceEnded, plan *leader.Plan) {
	// Empty the list even without a trace, or it would grow forever.
	r.mu.Lock()
	calls := r.callbacks
	r.callbacks = nil
	r.mu.Unlock()
	if r.trace == nil {
		return
	}

	m := r.member
	line := &trace.Rebalance{
		Time: event.Began.UTC(), Group: m.cfg.Group, Generation: event.Generation, Assignor: event.Assignor,
		Mode: m.loop.Status().Protocol.String(), Reason: event.Reason,
		Member: event.MemberID, Instance: m.cfg.InstanceID, Leader: event.Leader, LeaderID: event.LeaderID,
		JoinedMS: trace.Milliseconds(event.Joined), TookMS: trace.Milliseconds(event.Took),
		Assigned: event.Assigned, Added: event.Added, Removed: event.Removed, Callbacks: calls,
	}
	if event.ByBroker {
		line.Protocol = trace.ProtocolConsumer
	}

	// Unlike an event, a trace line is not dropped when the queue is full.
	m.events.add(func() {
		if plan != nil {
			line.SetPlan(plan.Group, &plan.Assignment, plan.Took)
			line.Spec = plan.Spec
			line.Deploy = plan.Roles()
			for _, f := range plan.Failures {
				line.Failures = append(line.Failures,
					trace.Failure{Assignor: f.Assignor, Cause: string(f.Cause), Error: f.Err.Error()})
			}
		}

		if err := r.trace.Write(line); err != nil {
			m.log.Error("writing the trace failed", "error", err)
		}
	})
}

// A Decision is an assignment that this member computed as the group's leader,
// with its input. Any goroutine may keep and read it, but must not change it.
type Decision struct {
	Group      *strategy.Group      // the assignor's input, with signals
	Assignment *strategy.Assignment // the assignor's result
	// Assignor identifies the assignor that computed the assignment. The value
	// is the assignor's specification if it implements [Specified], and
	// otherwise its name. The value is "last resort" if all assignors failed.
	Assignor string
	// Failures lists the assignors that were tried first and failed, in order.
	Failures []strategy.Failure
	// Deploy has [Stats.Deploy] for the members that take part in a rolling
	// deploy, by member id. In Group, a new member that waits is draining, and a
	// stopping member that waits may not be.
	Deploy map[string]string

	by    strategy.Assignor // the assignor that computed the assignment; nil for the last-resort assignor
	chain strategy.Assignor // has the constraints that the last resort kept
	roles deploy.Roles
}

// Explain says why a partition was assigned as it was, like [strategy.Explain].
// The explanation's Notes include the failures, and who waits for whom in a
// deploy. For an unknown partition, Explain returns a [*strategy.GroupError].
//
// Explain runs the assignor a few more times, so call it on your own goroutine,
// not in [Observer.Observe]. Call it before the assignor is closed.
func (d *Decision) Explain(ctx context.Context, of strategy.TopicPartition) (e strategy.Explanation, err error) {
	switch {
	case d.Group == nil || d.Assignment == nil:
		return e, errors.New("consumer: a decision without group or assignment cannot be explained")
	case d.by == nil:
		e, err = d.explainLastResort(ctx, of)
	default:
		e, err = strategy.Explain(ctx, d.by, d.Group, d.Assignment, of)
	}
	if err != nil {
		return e, fmt.Errorf("consumer: explaining a partition: %w", err)
	}

	// The failures come first, as they happened before the assignment.
	var notes []string
	for _, f := range d.Failures {
		notes = append(notes, fmt.Sprintf("%s returned no usable assignment (%s): %v", f.Assignor, f.Cause, f.Err))
	}
	e.Notes = append(notes, e.Notes...)
	d.roles.Explain(&e)
	return e, nil
}

// explainLastResort derives an explanation from the assignment and the failed
// assignors' constraints, as there is no assignor to ask.
func (d *Decision) explainLastResort(ctx context.Context, of strategy.TopicPartition) (strategy.Explanation, error) {
	table, err := strategy.Tabulate(d.Group)
	if err != nil {
		return strategy.Explanation{}, err
	}
	within, err := strategy.ConstraintsOf(ctx, d.chain, table)
	if err != nil {
		return strategy.Explanation{}, err
	}

	terms := strategy.Terms{Assignor: d.Assignor, Derived: true, Within: within}
	return strategy.Derive(table.Group, d.Assignment, of, terms)
}

// Specified is an optional interface of an assignor that was made from a
// specification; see [strategy.Parse]. [Config.Trace] records the
// specification. For an assignor without this interface, the trace records the
// assignor's name.
type Specified interface{ Spec() string }

func specOf(a strategy.Assignor) string {
	if s, ok := strategy.As[Specified](a); ok {
		return s.Spec()
	}
	return a.Name()
}

// decisionOf converts a plan to a Decision. It returns nil if p is nil.
func decisionOf(p *leader.Plan) *Decision {
	if p == nil {
		return nil
	}
	return &Decision{
		Group: p.Group, Assignment: &p.Assignment, Assignor: p.Spec, Failures: p.Failures,
		Deploy: p.Deploy(), by: p.DecidedBy, chain: p.Chain(), roles: p.Roles(),
	}
}

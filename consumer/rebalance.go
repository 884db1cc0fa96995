package consumer

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/leader"
	"github.com/assignkit/assignkit/consumer/internal/loop"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/internal/group/diagnose"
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

func (r *rebalanceReporter) began(b *loop.Rebalance) {
	m := r.member
	m.observe(RebalanceBegan{Generation: b.Previous, Cause: b.Cause, Reason: b.Reason},
		"member", cmp.Or(m.loop.Status().MemberID, "none"))
	m.delivery.rebalanceBegan()
}

func (r *rebalanceReporter) callbackReturned(e CallbackReturned) {
	call := trace.Callback{Callback: e.Callback, Partitions: e.Partitions, MS: trace.Milliseconds(e.Took)}
	if e.Err != nil {
		call.Error = e.Err.Error()
	}
	r.mu.Lock()
	r.callbacks = append(r.callbacks, call)
	r.mu.Unlock()
	r.member.observe(e)
}

func (r *rebalanceReporter) ended(b *loop.Rebalance) {
	m := r.member
	e := RebalanceEnded{
		Generation: b.Generation, MemberID: b.MemberID, Assignor: b.Assignor,
		Leader: b.Plan != nil, LeaderID: b.LeaderID,
		Cause: b.Cause, Reason: b.Reason, Began: b.Began, Joined: b.Joined, Took: time.Since(b.Began),
		Assigned: strategy.ByTopic(b.Assigned), Added: strategy.ByTopic(b.Added), Removed: strategy.ByTopic(b.Removed),
		Decision: decisionOf(b.Plan), Deploy: b.Succession.String(),
		ByBroker: b.LeaderID == "", // a group on the consumer protocol has no leader
	}
	if e.ByBroker != r.byBroker && !m.cfg.brokerAssigns() {
		r.byBroker = e.ByBroker
		m.observe(AssignorReplaced{Generation: e.Generation, Assignor: e.Assignor, Replaced: e.ByBroker})
	}
	m.observe(e, append(r.ownership(b), r.policy(b)...)...)
	r.deploy.note(m, b)
	if d := e.Decision; d != nil {
		if u := diagnose.UnassignedOf(d.Group, d.Assignment); len(u.Partitions) > 0 {
			e := PartitionsUnassigned{
				Generation: e.Generation, Assignor: d.Assignor,
				Partitions: strategy.ByTopic(u.Partitions), Reasons: u.Reasons,
			}
			m.observe(e)
		}
	}
	m.delivery.rebalanceEnded(b)
	r.record(&e, b.Plan)
}

// ownership returns log attributes for the partitions that the member processes
// now. During a hand-over, these include partitions that are already assigned
// to other members.
func (r *rebalanceReporter) ownership(b *loop.Rebalance) []any {
	owned := r.member.table.Owned()
	args := []any{"owned", partition.Ranges(owned)}
	var leaving []strategy.TopicPartition
	for p := range callbacks.Each(owned) {
		if _, stays := slices.BinarySearchFunc(b.Assigned, p, strategy.TopicPartition.Compare); !stays {
			leaving = append(leaving, p)
		}
	}
	if len(leaving) > 0 {
		args = append(args, "handing_over", partition.Ranges(strategy.ByTopic(leaving)))
	}
	return args
}

// policy returns log attributes for the version of the member's policy. The
// leader's names the one that decided.
func (r *rebalanceReporter) policy(b *loop.Rebalance) []any {
	status := r.member.planner.Policy()
	switch {
	case status == nil:
		return nil
	case b.Plan != nil:
		return []any{"policy", b.Plan.Version}
	}
	return []any{"policy", status.Version}
}

// record writes a trace line on the observer's goroutine, as the writer may be
// slow.
func (r *rebalanceReporter) record(e *RebalanceEnded, plan *leader.Plan) {
	r.mu.Lock()
	calls := r.callbacks
	r.callbacks = nil
	r.mu.Unlock()
	if r.trace == nil {
		return
	}
	m := r.member
	line := &trace.Rebalance{
		Time: e.Began.UTC(), Group: m.cfg.Group, Generation: e.Generation, Assignor: e.Assignor,
		Mode: m.loop.Status().Protocol.String(), Reason: e.Reason, Member: e.MemberID, Instance: m.cfg.InstanceID,
		Leader: e.Leader, LeaderID: e.LeaderID,
		JoinedMS: trace.Milliseconds(e.Joined), TookMS: trace.Milliseconds(e.Took),
		Assigned: e.Assigned, Added: e.Added, Removed: e.Removed, Callbacks: calls,
	}
	if e.ByBroker {
		line.Protocol = trace.ProtocolConsumer
	}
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

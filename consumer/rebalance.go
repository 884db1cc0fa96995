package consumer

import (
	"errors"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// rebalances follows the member from one assignment to the next, for those who watch. It belongs to the driver's goroutine, but for what its
// mutex guards.
type rebalances struct {
	now      *rebalance   // under way
	later    []*rebalance // begun while a callback of that one runs; all but the last have been assigned
	plan     *plan
	sequence []*membership.Callback
	byBroker bool // of the last one that ended

	mu       sync.Mutex
	returned []CallbackReturned // since the last one ended; added to on the callbacks' goroutine
}

func (r *rebalances) addReturned(c CallbackReturned) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.returned = append(r.returned, c)
}

func (r *rebalances) takeReturned() []CallbackReturned {
	r.mu.Lock()
	defer r.mu.Unlock()
	list := r.returned
	r.returned = nil
	return list
}

// A rebalance is what happened from the first sign of it until its callbacks have returned.
type rebalance struct {
	began      time.Time
	generation int32 // that it ended
	reason     membership.Reason
	joined     time.Duration
	assigned   *membership.Assigned // nil until it was received
	member     string               // the id under which it was
	plan       *plan                // nil: another member led
	added      []strategy.TopicPartition
	removed    []strategy.TopicPartition
}

// planned notes what this member decided as the leader, unless that came too late and it has decided anew.
func (r *rebalances) planned(p *plan) {
	if p != nil && (r.plan == nil || r.plan.group.Generation < p.group.Generation) {
		r.plan = p
	}
}

// noteRebalance looks at what a step has done.
func (d *driver) noteRebalance(out *membership.Output) {
	r := &d.rebalances
	state := d.machine.State()
	d.health.entered(state, !d.away.IsZero())
	if out.Unexpected != wire.None {
		d.log.Warn("the coordinator returned an unexpected error; retrying", "error", sarama.KError(out.Unexpected))
	}
	if r.now == nil && joins(state) {
		d.measures.joins()
		d.rebalanceBegan(d.newRebalance())
	}
	if out.Assigned != nil {
		d.rebalanceAssigned(out.Assigned)
	}
	switch {
	case r.now == nil || r.now.assigned == nil:
	case d.running == nil:
		d.rebalanceEnded()
		r.later = nil // a round that is still being joined counts from here
		if joins(state) {
			d.noteRebalance(&membership.Output{})
		}
	case joins(state) && r.latest().assigned != nil:
		r.later = append(r.later, d.newRebalance())
	}
}

// latest is the rebalance that began last.
func (r *rebalances) latest() *rebalance {
	if n := len(r.later); n > 0 {
		return r.later[n-1]
	}
	return r.now
}

func (d *driver) newRebalance() *rebalance {
	_, generation := d.identity()
	return &rebalance{began: time.Now(), generation: generation, reason: d.machine.Reason()}
}

func (d *driver) rebalanceBegan(r *rebalance) {
	d.rebalances.now = r
	d.observe(RebalanceBegan{Generation: r.generation, Cause: string(r.reason.Cause), Reason: r.reason.Text})
	if f, ok := d.work.(rebalanceFollower); ok {
		f.rebalanceBegan(d)
	}
}

func (d *driver) rebalanceAssigned(a *membership.Assigned) {
	all := &d.rebalances
	if all.now == nil {
		all.now = &rebalance{began: time.Now()}
	}
	r := all.latest()
	r.joined, r.assigned = time.Since(r.began), a
	r.member, _ = d.identity()
	if all.plan != nil && all.plan.group.Generation == a.Generation {
		r.plan = all.plan
	}
	all.plan = nil
	if d.measures.assigned(r.plan); r.plan == nil {
		d.measures.follow()
	}
}

// endOvertaken ends the rebalances that the group has left behind while a callback ran: the next callback is about the latest assignment.
func (d *driver) endOvertaken() {
	for r := &d.rebalances; len(r.later) > 0 && r.later[0].assigned != nil; r.later = r.later[1:] {
		d.rebalanceEnded()
		d.rebalanceBegan(r.later[0])
	}
}

// joins says whether a member in this state is on its way into a generation.
func joins(s membership.State) bool {
	switch s {
	case membership.Revoking, membership.Joining, membership.Assigning, membership.Syncing, membership.Discovering:
		return true
	}
	return false
}

func (d *driver) rebalanceEnded() {
	r := d.rebalances.now
	for _, cb := range d.rebalances.sequence {
		if cb.Kind == membership.Assign {
			r.added = append(r.added, cb.Partitions...)
		} else {
			r.removed = append(r.removed, cb.Partitions...)
		}
	}
	ended := RebalanceEnded{
		Generation: r.assigned.Generation, MemberID: r.member, Assignor: r.assigned.Protocol, Leader: r.plan != nil, LeaderID: r.assigned.Leader,
		Cause: string(r.reason.Cause), Reason: r.reason.Text, Began: r.began, Joined: r.joined, Took: time.Since(r.began),
		Assigned: strategy.ByTopic(r.assigned.Partitions), Added: strategy.ByTopic(r.added), Removed: strategy.ByTopic(r.removed),
		Decision: r.plan.decision(),
		ByBroker: r.assigned.Leader == "", // a converted group has no leader
	}
	if ended.ByBroker != d.rebalances.byBroker {
		d.rebalances.byBroker = ended.ByBroker
		d.observe(AssignorReplaced{Generation: ended.Generation, Assignor: ended.Assignor, Replaced: ended.ByBroker})
	}
	d.observe(ended)
	if r.plan != nil {
		if e, some := unassigned(&r.plan.assignment, ended.Generation, r.plan.decided); some {
			d.observe(e)
		}
	}
	if f, ok := d.work.(rebalanceFollower); ok {
		f.rebalanceEnded(d, &ended)
	}
	d.recorder.record(&ended, d.rebalances.takeReturned(), r.plan)
	d.rebalances.now, d.rebalances.sequence = nil, nil
}

// noteCoordinator notices that the coordinator is away, or back. It is back when it has answered: brokers name a dead one for a while.
func (d *driver) noteCoordinator(in membership.Input) {
	if r, ok := in.(membership.Replied); ok {
		_, named := r.Body.(wire.FindCoordinatorReply)
		d.heard = d.heard || !named
	}
	switch lost := d.machine.State() == membership.Rediscovering; {
	case lost && d.away.IsZero():
		d.away, d.heard = time.Now(), false
		d.observe(CoordinatorLost{Err: d.awayFor(in)})
	case lost:
		d.heard = false
	case d.heard && !d.away.IsZero():
		d.observe(CoordinatorFound{Away: time.Since(d.away)})
		d.away = time.Time{}
	}
}

// Why the coordinator is away, where no connection to it broke.
var (
	errMoved  = errors.New("consumer: the broker does not coordinate the group any more")
	errSilent = errors.New("consumer: the coordinator does not answer")
)

// awayFor says why the coordinator is away.
func (d *driver) awayFor(in membership.Input) error {
	switch in.(type) {
	case membership.Disconnected:
		return d.lanes.LastError()
	case membership.Replied:
		return errMoved
	}
	return errSilent
}

// callbackBegan has it reported when a callback takes long. What it returns is to be called when the callback has returned.
func (d *driver) callbackBegan(kind string, parts []strategy.TopicPartitions, began time.Time) (returned func()) {
	tell := func() {
		took := time.Since(began)
		d.observe(CallbackBlocked{Callback: kind, Partitions: parts, For: took, Left: d.cfg.RebalanceTimeout - took})
	}
	half := time.AfterFunc(d.cfg.RebalanceTimeout/2, tell)
	all := time.AfterFunc(d.cfg.RebalanceTimeout, tell)
	return func() {
		half.Stop()
		all.Stop()
	}
}

func (d *driver) callbackReturned(e CallbackReturned) {
	if errors.Is(e.Err, callbacks.ErrTimeout) {
		d.observe(CallbackBlocked{Callback: e.Callback, Partitions: e.Partitions, For: e.Took, Left: d.cfg.RebalanceTimeout - e.Took})
	}
	d.rebalances.addReturned(e)
	d.observe(e)
}

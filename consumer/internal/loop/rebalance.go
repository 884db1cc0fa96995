package loop

import (
	"time"

	"github.com/assignkit/assignkit/consumer/internal/leader"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/strategy"
)

// A Rebalance describes one rebalance, from when the member notices it until
// the callbacks have returned.
type Rebalance struct {
	Began         time.Time
	Previous      int32 // the generation before the rebalance
	Cause, Reason string

	// These fields are set when the assignment arrives.
	Joined      time.Duration
	Generation  int32
	MemberID    string
	Assignor    string
	LeaderID    string // "" if the broker computed the assignment
	Assigned    []strategy.TopicPartition
	Topics      []string     // the subscription that the assignment is for
	Plan        *leader.Plan // nil unless this member was the leader
	Succession  protocol.Succession
	HasUserData bool
	received    bool

	// These fields are set when the rebalance ends.
	Added, Removed []strategy.TopicPartition
	Expecting      bool // partitions are being handed over to the member
}

// rebalances tracks the member's unfinished rebalances.
type rebalances struct {
	current *Rebalance
	// later holds the rebalances that began during a callback of the current
	// rebalance. Only the last entry may still lack its assignment.
	later     []*Rebalance
	round     roundID                // the latest that this member leads
	plan      *leader.Plan           // of that round
	callbacks []*membership.Callback // callbacks started since the last rebalance ended
	expecting bool
}

type roundID struct {
	generation int32
	reissue    int
}

func (r *rebalances) planning(c *membership.Compute) {
	if round := (roundID{c.Generation, c.Reissue}); round != r.round {
		r.round, r.plan = round, nil
	}
}

// planned keeps the plan that the state machine sends: the first for the latest
// round.
func (r *rebalances) planned(c *membership.Compute, p *leader.Plan) {
	if r.plan == nil && r.round == (roundID{c.Generation, c.Reissue}) {
		r.plan = p
	}
}

func (r *rebalances) latest() *Rebalance {
	if n := len(r.later); n > 0 {
		return r.later[n-1]
	}
	return r.current
}

// isJoining reports whether state s is part of joining or rejoining the group.
func isJoining(s membership.State) bool {
	switch s {
	case membership.Revoking, membership.Joining, membership.Assigning, membership.Syncing, membership.Discovering:
		return true
	}
	return false
}

// trackRebalance updates the current rebalance after a step of the state
// machine. The argument is nil if the step brought no assignment.
func (l *Loop) trackRebalance(assigned *membership.Assigned) {
	r, joining := &l.rebalances, isJoining(l.Status().State)
	if r.current == nil && joining {
		l.parts.Assignors.Joining()
		l.beginRebalance(l.newRebalance())
	}
	if assigned != nil {
		l.noteAssignment(assigned)
	}

	switch {
	case r.current == nil || !r.current.received:
	case l.callback == nil:
		l.endRebalance()
		r.later = nil // an unfinished join is tracked as a new rebalance
		l.trackRebalance(nil)
	case joining && r.latest().received:
		r.later = append(r.later, l.newRebalance())
	}
}

func (l *Loop) newRebalance() *Rebalance {
	s := l.Status()
	return &Rebalance{Began: time.Now(), Previous: s.Generation, Cause: string(s.Reason.Cause), Reason: s.Reason.Text}
}

func (l *Loop) beginRebalance(r *Rebalance) {
	l.rebalances.current = r
	l.opts.RebalanceBegan(r)
}

// beginUnannounced starts tracking a rebalance that the member first notices
// when the assignment arrives. This is usual under KIP-848.
func (l *Loop) beginUnannounced(previous int32) {
	all, r := &l.rebalances, l.newRebalance()
	r.Previous = previous
	if all.current == nil {
		l.beginRebalance(r)
	} else if all.latest().received {
		all.later = append(all.later, r)
	}
}

func (l *Loop) noteAssignment(a *membership.Assigned) {
	all := &l.rebalances
	r := all.latest()

	r.received = true
	r.Joined = time.Since(r.Began)
	r.MemberID = l.Status().MemberID
	r.Generation = a.Generation
	r.Assignor = a.Protocol
	r.LeaderID = a.Leader
	r.Assigned = a.Partitions
	r.Topics = a.Topics
	r.Succession = l.Status().Succession
	r.HasUserData = len(a.UserData) > 0

	if all.plan != nil && all.plan.Group.Generation == a.Generation {
		r.Plan = all.plan
	}
	all.plan = nil

	var result *host.Result
	if r.Plan != nil {
		result = r.Plan.Result
	}
	l.parts.Assignors.Assigned(l.parts.Assignors.Host(a.Protocol), result)
}

// endOvertaken ends the rebalances that a newer assignment superseded while a
// callback ran. The next callback applies the latest assignment.
func (l *Loop) endOvertaken() {
	for r := &l.rebalances; len(r.later) > 0 && r.later[0].received; r.later = r.later[1:] {
		l.endRebalance()
		l.beginRebalance(r.later[0])
	}
}

func (l *Loop) endRebalance() {
	all := &l.rebalances
	r := all.current
	for _, cb := range all.callbacks {
		if cb.Kind == membership.Assign {
			r.Added = append(r.Added, cb.Partitions...)
		} else {
			r.Removed = append(r.Removed, cb.Partitions...)
		}
	}

	r.Expecting = all.expecting
	l.opts.RebalanceEnded(r)
	all.current, all.callbacks = nil, nil
}

// SaramaReason returns the reason that Sarama gives the coordinator, which
// brokers log. Reasons that Sarama does not have keep their text.
func SaramaReason(r membership.Reason) string {
	switch {
	case r.Cause == rejoin.FirstJoin:
		return ""
	case r.Cause == rejoin.GroupRebalances:
		return "group is rebalancing"
	case r.Cause == rejoin.UnknownMember:
		return "member id is not known by the group coordinator"
	case r.Cause == rejoin.OtherGeneration:
		return "generation id is not current"
	case r.Cause == rejoin.TopicsChanged:
		return "partitions were added to a subscribed topic"
	case r.Cause == rejoin.ShuttingDown && (r.Text == "closed" || r.Text == "its context ended"):
		return "the consumer is being closed"
	}
	return r.Text
}

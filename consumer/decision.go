package consumer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/consumer/internal/leader"
	"github.com/assignkit/assignkit/strategy"
)

// A Decision is what a member decided for a generation as its group's leader, and from what. It may be kept, and used on any goroutine; nothing
// in it may be changed.
type Decision struct {
	Group      *strategy.Group      // as the assignor saw it, with claims and signals
	Assignment *strategy.Assignment // what it answered
	// Assignor is what answered: its specification if it is [Specified], else its name, and "last resort" where no assignor gave an answer
	// that could be used.
	Assignor string
	Failures []strategy.Failure // of the assignors that were asked before it, in turn

	by strategy.Assignor // nil: the last resort
}

// Explain says why a partition is where it is by this decision, as [strategy.Explain] does. It asks the assignor that decided, and so may
// take as long as a few plans: do not call it in [Observer.Observe], but on a goroutine of your own, and before the assignor is closed.
// Failures are among the notes. Its error for a partition that the group does not have is a [*strategy.GroupError].
func (d *Decision) Explain(ctx context.Context, of strategy.TopicPartition) (e strategy.Explanation, err error) {
	switch {
	case d.Group == nil || d.Assignment == nil:
		return e, errors.New("consumer: a decision without group or assignment cannot be explained")
	case d.by == nil:
		e, err = strategy.Derive(d.Group, d.Assignment, of, strategy.Terms{Assignor: d.Assignor, Derived: true})
	default:
		e, err = strategy.Explain(ctx, d.by, d.Group, d.Assignment, of)
	}
	if err != nil {
		return e, fmt.Errorf("consumer: explaining a partition: %w", err)
	}
	var notes []string
	for _, f := range d.Failures {
		notes = append(notes, fmt.Sprintf("%s gave no answer that could be used (%s): %v", f.Assignor, f.Cause, f.Err))
	}
	e.Notes = append(notes, e.Notes...)
	return e, nil
}

// Specified is an optional interface of an assignor that was made from a
// specification; see [strategy.Parse]. [Config.Trace] records the specification,
// or without this interface the assignor's name.
type Specified interface{ Spec() string }

func specOf(a strategy.Assignor) string {
	if s, ok := strategy.As[Specified](a); ok {
		return s.Spec()
	}
	return a.Name()
}

// decisionOf returns nil for no plan.
func decisionOf(p *leader.Plan) *Decision {
	if p == nil {
		return nil
	}
	return &Decision{Group: p.Group, Assignment: &p.Assignment, Assignor: p.Spec, Failures: p.Failures, by: p.DecidedBy}
}

// unassigned returns what an assignment leaves without an owner for good.
func unassigned(a *strategy.Assignment, generation int32, assignor string) (e PartitionsUnassigned, some bool) {
	e = PartitionsUnassigned{Generation: generation, Assignor: assignor, Reasons: map[strategy.Reason]int{}}
	var list []strategy.TopicPartition
	for _, u := range a.Unassigned {
		if u.Reason != strategy.ReasonWithheld {
			list = append(list, strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition})
			e.Reasons[u.Reason]++
		}
	}
	slices.SortFunc(list, strategy.TopicPartition.Compare)
	e.Partitions = strategy.ByTopic(list)
	return e, len(list) > 0
}

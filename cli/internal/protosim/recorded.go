package protosim

import (
	"context"

	"github.com/assignkit/assignkit/strategy"
)

// recorded stands in for an assignor of which only the answers are known: it leads a group to where a step has ended.
type recorded struct {
	goal *strategy.Assignment
}

func (*recorded) Name() string { return "recorded" }

// Assign may be asked in rounds that never were, such as before all who came have joined. What is for a member that is not there stays where it is.
func (r *recorded) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	left := map[strategy.TopicPartition]bool{} // on purpose
	for _, u := range r.goal.Unassigned {
		left[strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}] = u.Reason != strategy.ReasonWithheld
	}
	owner := t.Owners(r.goal)
	var unassigned []strategy.Unassigned
	for i, to := range owner {
		topic, _ := t.Locate(i)
		switch at := t.Name(i); {
		case to >= 0 && t.Subscribed(int(to), topic):
		case len(t.Readers(topic)) == 0:
			owner[i] = strategy.NoOwner
		case left[at]:
			unassigned = append(unassigned, strategy.Unassigned{Topic: at.Topic, Partition: at.Partition, Reason: strategy.ReasonIneligible})
		case t.Keeper(i) >= 0:
			owner[i] = int32(t.Keeper(i))
		default:
			owner[i] = t.Readers(topic)[0]
		}
	}
	a := t.Assignment(owner)
	a.Unassigned = unassigned
	return a, nil
}

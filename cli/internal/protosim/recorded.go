package protosim

import (
	"context"

	"github.com/assignkit/assignkit/strategy"
)

// recorded is an assignor that reproduces the recorded assignment of a step.
type recorded struct {
	goal *strategy.Assignment
}

func (*recorded) Name() string { return "recorded" }

// Assign returns the recorded assignment. It also handles rounds that were not
// recorded, such as a round before all new members have joined. If a
// partition's recorded owner is absent, the partition stays with its current
// owner or goes to the first subscriber.
func (r *recorded) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	left := map[strategy.TopicPartition]bool{} // partitions that the recorded assignment leaves unassigned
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

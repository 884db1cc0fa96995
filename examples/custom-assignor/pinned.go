package main

import (
	"context"

	"github.com/assignkit/assignkit/strategy"
)

func init() {
	strategy.Register("pinned", strategy.Definition{
		Summary: "assigns each whole topic to one member, chosen by topic name",
		New:     func(strategy.Spec) (strategy.Assignor, error) { return pinned{}, nil },
	})
}

// pinned keeps each topic on one member. The n-th subscribed topic goes to its
// n-th subscriber, wrapping around.
type pinned struct{}

func (pinned) Name() string { return "pinned" }

func (pinned) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g) // numbers the members, topics and partitions in a deterministic order
	if err != nil {
		return strategy.Assignment{}, err
	}
	owner := t.Unowned()
	for topic := range t.Group.Topics {
		readers := t.Readers(topic)
		if len(readers) == 0 {
			continue
		}
		for i := t.Base(topic); i < t.Base(topic+1); i++ {
			owner[i] = readers[topic%len(readers)]
		}
	}
	return t.Assignment(owner), nil
}

package main

import (
	"context"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// A tally is a partition's state, with the offset of the next record to count.
type tally struct{ Count, Next int64 }

var tallies = &callbacks.PartitionState[*tally]{
	Load: func(_ context.Context, a *callbacks.Assignment, p strategy.TopicPartition) (*tally, error) {
		t := load(p)
		return t, a.SetStart(p, callbacks.Start{From: callbacks.FromOffset, Offset: t.Next})
	},
	Save: func(_ context.Context, _ *callbacks.Revocation, p strategy.TopicPartition, t *tally) error {
		return save(p, t)
	},
}

func count(m *sarama.ConsumerMessage) {
	if t, ok := tallies.Get(strategy.TopicPartition{Topic: m.Topic, Partition: m.Partition}); ok {
		t.Count++
		t.Next = m.Offset + 1
	}
}

// saved stands in for a database that all members share.
var saved sync.Map

// load returns the saved tally, or an empty one.
func load(p strategy.TopicPartition) *tally {
	value, _ := saved.Load(p)
	t, _ := value.(tally)
	return &t
}

func save(p strategy.TopicPartition, t *tally) error {
	saved.Store(p, *t)
	return nil
}

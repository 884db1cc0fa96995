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
		if t == nil { // begin at the commit, and save that before commits move on
			t = &tally{Next: a.Committed[p].Offset}
			if err := save(p, t); err != nil {
				return nil, err
			}
		}
		return t, a.SetStart(p, callbacks.Start{From: callbacks.FromOffset, Offset: t.Next})
	},
	Save: func(_ context.Context, _ *callbacks.Revocation, p strategy.TopicPartition, t *tally) error {
		return save(p, t)
	},
}

// mark counts a record that the handler has finished, and marks it.
func mark(session sarama.ConsumerGroupSession, m *sarama.ConsumerMessage) {
	if t, ok := tallies.Get(strategy.TopicPartition{Topic: m.Topic, Partition: m.Partition}); ok {
		t.Count++
		t.Next = m.Offset + 1
	}
	session.MarkMessage(m, "")
}

// saved stands in for a database that all members share.
var saved sync.Map

// load returns the saved tally, or nil.
func load(p strategy.TopicPartition) *tally {
	value, ok := saved.Load(p)
	if !ok {
		return nil
	}
	return new(value.(tally))
}

func save(p strategy.TopicPartition, t *tally) error {
	saved.Store(p, *t)
	return nil
}

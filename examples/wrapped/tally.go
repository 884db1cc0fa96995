package main

import (
	"context"
	"fmt"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// A tally is a partition's state, with the offset of the next record to count.
type tally struct{ Count, Next int64 }

var tallies = &callbacks.PartitionState[*tally]{
	Load: func(ctx context.Context, a *callbacks.Assignment, p strategy.TopicPartition) (*tally, error) {
		t, err := load(ctx, p)
		if err == nil && t == nil { // the partition was never saved
			t = &tally{Next: a.Committed[p].Offset}
			err = save(ctx, p, t)
		}
		if err != nil {
			return nil, err
		}
		return t, a.SetStart(p, callbacks.Start{From: callbacks.FromOffset, Offset: t.Next})
	},
	Save: func(ctx context.Context, _ *callbacks.Revocation, p strategy.TopicPartition, t *tally) error {
		return save(ctx, p, t)
	},
}

// count counts a record that the handler has finished, and marks it.
func count(session sarama.ConsumerGroupSession, m *sarama.ConsumerMessage) error {
	p := strategy.TopicPartition{Topic: m.Topic, Partition: m.Partition}
	t, ok := tallies.Get(p)
	if !ok {
		return fmt.Errorf("%v has no tally", p)
	}
	t.Count++
	t.Next = m.Offset + 1
	session.MarkMessage(m, "")

	if t.Count%1000 != 0 {
		return nil
	}
	return save(session.Context(), p, t) // so that a crash repeats few records
}

// saved stands in for a database that all members share.
var saved sync.Map

// load returns the saved tally, or nil.
func load(ctx context.Context, p strategy.TopicPartition) (*tally, error) {
	value, ok := saved.Load(p)
	if !ok {
		return nil, ctx.Err()
	}
	return new(value.(tally)), nil
}

func save(ctx context.Context, p strategy.TopicPartition, t *tally) error {
	if err := ctx.Err(); err != nil {
		return err // another member may own the partition by now
	}
	saved.Store(p, *t)
	return nil
}

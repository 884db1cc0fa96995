// Package recipes holds the code of the manual's pages on callbacks. The suites
// brokerfaults and realbrokers run it. TestKinds in package callbacks compares
// it with the page.
package recipes

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

// A Buffer is the state of one partition.
type Buffer struct {
	Count int64 // the number of records in the state
	Next  int64 // the offset after the last of them
}

// KeepState sets callbacks that keep a Buffer for each partition.
func KeepState(
	cfg *consumer.Config,
	read func(strategy.TopicPartition) (*Buffer, error),
	write func(strategy.TopicPartition, *Buffer) error,
) *callbacks.PartitionState[*Buffer] {
	state := &callbacks.PartitionState[*Buffer]{
		Load: func(_ context.Context, a *callbacks.Assignment, p strategy.TopicPartition) (*Buffer, error) {
			b, err := read(p)
			if err != nil {
				return nil, err
			}
			return b, a.SetStart(p, callbacks.Start{From: callbacks.FromOffset, Offset: b.Next})
		},
		Save: func(_ context.Context, _ *callbacks.Revocation, p strategy.TopicPartition, b *Buffer) error {
			return write(p, b)
		},
	}
	cfg.Callbacks = callbacks.Chain(callbacks.Log(nil, nil), state) // handlers have state.Get(m.At())
	return state
}

// A Cache holds state that is slow to load.
type Cache interface {
	Load(context.Context, strategy.TopicPartition) error
	Drop(strategy.TopicPartition) error
	CatchUp(context.Context, *callbacks.Assignment) error
}

// WarmUp sets callbacks that load a cache before its partitions move.
func WarmUp(cfg *consumer.Config, cache Cache) {
	cfg.Callbacks = callbacks.Funcs{
		OnPrepare: func(ctx context.Context, p *callbacks.Preparation) error {
			return cache.Load(ctx, p.Partition) // slow; writes nothing
		},
		OnDiscard: func(ctx context.Context, p *callbacks.Preparation) error {
			return cache.Drop(p.Partition) // the partition will not come
		},
		OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
			return cache.CatchUp(ctx, a) // loads what a.Added still lacks, and calls a.SetStart
		},
		// OnRevoke and OnLost as usual
	}
}

// MaxLag is the longest backlog that SkipOld keeps.
const MaxLag = 5000

// SkipOld is an OnAssign that skips the records which are more than an hour old,
// or more than MaxLag before the log's end.
func SkipOld(ctx context.Context, a *callbacks.Assignment) error {
	anHourAgo := callbacks.Start{From: callbacks.FromTimestamp, Time: time.Now().Add(-time.Hour)}
	recent, recentErr := a.ListOffsets(ctx, anHourAgo)
	ends, endErr := a.ListOffsets(ctx, callbacks.Start{From: callbacks.FromLatest})
	err := errors.Join(recentErr, endErr)
	for p, committed := range a.Committed {
		if limit := max(recent[p], ends[p]-MaxLag); committed.Offset < limit {
			err = errors.Join(err, a.SetStart(p, callbacks.Start{From: callbacks.FromOffset, Offset: limit}))
		}
	}
	return err
}

// A Store holds state, and snapshots that may be newer. Both methods return the
// offset after the state's last record, or 0 if there is no state. Without a
// snapshot, RestoreSnapshot must leave the saved state alone.
type Store interface {
	SavedOffset(strategy.TopicPartition) int64
	RestoreSnapshot(context.Context, strategy.TopicPartition) (int64, error)
}

// Resume starts each partition at its saved offset. If retention has passed that
// offset, Resume restores a snapshot. It fails if the snapshot is too old too,
// because the state would lack the deleted records. Call it in OnAssign.
func Resume(ctx context.Context, a *callbacks.Assignment, s Store) error {
	first, err := a.ListOffsets(ctx, callbacks.Start{From: callbacks.FromEarliest})
	if err != nil {
		return err
	}
	for p, logStart := range first {
		saved := s.SavedOffset(p)
		next := saved
		if next < logStart {
			next, err = s.RestoreSnapshot(ctx, p)
			if err != nil {
				return err
			}
		}
		if saved == 0 && next == 0 { // a new service has no state to leave a gap in
			next = logStart
		}
		if next < logStart {
			return fmt.Errorf("the snapshot of %v ends at offset %d, but the log starts at %d", p, next, logStart)
		}
		if err := a.SetStart(p, callbacks.Start{From: callbacks.FromOffset, Offset: next}); err != nil {
			return err
		}
	}
	return nil
}

// LoadInBackground sets callbacks that pause each partition while its state
// loads. Pass the consumer to the returned function before Run.
func LoadInBackground(
	cfg *consumer.Config, load func(context.Context, strategy.TopicPartition) (int64, error), fail func(error),
) func(*consumer.Consumer) {
	var c *consumer.Consumer // set it with consumer.New, before Run
	loadAndResume := func(ctx context.Context, p strategy.TopicPartition) error {
		next, err := load(ctx, p)
		if err != nil {
			return err
		}
		if err := c.Seek(p, callbacks.Start{From: callbacks.FromOffset, Offset: next}); err != nil {
			return err
		}
		return c.Resume(p)
	}

	cfg.Callbacks = &callbacks.PartitionState[func()]{
		Load: func(_ context.Context, _ *callbacks.Assignment, p strategy.TopicPartition) (stop func(), err error) {
			if err := c.Pause(p); err != nil {
				return nil, err
			}

			ctx, cancel := context.WithCancel(context.Background()) // the callback's context ends when it returns
			var loading sync.WaitGroup
			loading.Go(func() {
				err := loadAndResume(ctx, p)
				if err != nil && ctx.Err() == nil && !errors.Is(err, consumer.ErrNotOwned) {
					fail(err) // for example, log it and call c.Stop
				}
			})
			return func() {
				cancel()
				loading.Wait()
			}, nil
		},
		Drop: func(_ strategy.TopicPartition, stop func()) { stop() },
	}
	return func(built *consumer.Consumer) { c = built }
}

// FollowTruncation sets callbacks that lower a saved offset after a truncation.
func FollowTruncation(cfg *consumer.Config, saveOffset func(context.Context, strategy.TopicPartition, int64) error) {
	cfg.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
		return a.OnReset(func(ctx context.Context, r callbacks.Reset) error {
			return saveOffset(ctx, r.Partition, r.Next)
		})
	}}
}

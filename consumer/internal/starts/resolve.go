package starts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

var (
	errStoring   = errors.New("the coordinator has not stored it yet")
	errCommitted = errors.New("an offset has just been committed")
	errUnknown   = errors.New("the brokers' metadata lacks the partition")
)

// A Result has an entry for each partition, in one of its maps.
type Result struct {
	Starts     map[strategy.TopicPartition]Start
	Unresolved map[strategy.TopicPartition]error // these must be tried again
}

// Patience limits the waits of [Tracker.Resolve].
type Patience struct {
	Timeout time.Duration // for the leaders, and again for the commit
	// Background says that no rebalance waits, so a search by time may take
	// longer.
	Background bool
}

// Resolve returns the starts of owned partitions that have no committed offset,
// and stores them. It fails only if it cannot fetch the group's offsets.
func (t *Tracker) Resolve(ctx context.Context, parts []strategy.TopicPartition, patience Patience) (Result, error) {
	t.opts.Topics.Confirm(ctx, parts, false)
	t.forgetChosen(parts)
	f, err := t.fetch(ctx, partitionlist.NamesOf(parts)) // other partitions may show which ones were added
	if err != nil {
		return Result{}, err
	}

	vacant := f.vacantOf(parts)
	t.forgetUnstorable(vacant)
	failed := t.lookUpOwned(ctx, vacant, patience)
	if len(failed) > 0 {
		t.opts.Topics.RefreshElsewhere()
	}

	t.warnOfGuesses(vacant)
	t.warnOfLateStarts(vacant)
	ctx, cancel := context.WithTimeout(ctx, patience.Timeout)
	defer cancel()
	_ = t.storeOwned(ctx, f, vacant) // Flush tries again

	r := Result{map[strategy.TopicPartition]Start{}, map[strategy.TopicPartition]error{}}
	for _, p := range parts {
		start, err := t.startOf(p, f)
		if err != nil {
			r.Unresolved[p] = fmt.Errorf("resolving the start: %w", cmp.Or(failed[p], err))
		} else {
			r.Starts[p] = start
		}
	}
	return r, nil
}

// lookUpOwned is like lookUp, with the patience of [Tracker.Resolve].
func (t *Tracker) lookUpOwned(
	ctx context.Context, parts []strategy.TopicPartition, patience Patience,
) map[strategy.TopicPartition]error {
	if patience.Background {
		return t.lookUp(ctx, parts, patience.Timeout)
	}
	ctx, cancel := context.WithTimeout(ctx, patience.Timeout)
	defer cancel()
	return t.lookUp(ctx, parts, patience.Timeout)
}

// forgetChosen drops the starts that the application set in earlier
// assignments.
func (t *Tracker) forgetChosen(parts []strategy.TopicPartition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range parts {
		if s := t.topicLocked(p.Topic); s.resolved[p.Partition].chosen {
			delete(s.resolved, p.Partition)
		}
	}
}

// forgetUnstorable drops the starts that hold for one assignment only.
func (t *Tracker) forgetUnstorable(parts []strategy.TopicPartition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range parts {
		if s := t.topicLocked(p.Topic); !t.storesLocked(s, p.Partition) || t.leftToReader(s, p) {
			delete(s.resolved, p.Partition)
		}
	}
}

func (t *Tracker) startOf(p strategy.TopicPartition, f fetched) (Start, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.topicLocked(p.Topic)
	if t.opts.Guard.Writing(p) {
		return Start{}, errStoring
	}

	if o, ok := f.offsets[p]; ok {
		if start, ok := Stored(o); ok {
			return start, nil
		}
		return Start{}, errCommitted
	}
	if f.vacant[p] && t.leftToReader(s, p) {
		return Start{t.opts.Start, -1}, nil
	}
	if at, ok := s.start(p.Partition); ok && f.vacant[p] {
		return startAt(at.offset, at.epoch), nil
	}
	return Start{}, cmp.Or(f.refused[p], errUnknown)
}

// AwaitsEnd reports whether a partition is to start at the end of its log,
// which has not been looked up yet.
func (t *Tracker) AwaitsEnd(p strategy.TopicPartition) bool {
	if t.opts.Start.From != callbacks.FromLatest {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.topicLocked(p.Topic)
	_, resolved := s.start(p.Partition)
	return !resolved && !s.stored[p.Partition] && !s.isAdded(p.Partition)
}

// StoresOverrides reports whether [Tracker.Override] does anything.
func (t *Tracker) StoresOverrides() bool { return t.Active() || t.opts.Transactional }

// Override replaces the start of an owned partition that had no committed
// offset by the one that the application has set. Other clients would otherwise
// resume at a start that was never used. An offset that the application has
// committed meanwhile stays.
func (t *Tracker) Override(ctx context.Context, o wire.Offset) {
	parts := []strategy.TopicPartition{o.TopicPartition}
	t.opts.Guard.AwaitIdle(ctx, o.TopicPartition)

	t.mu.Lock()
	s := t.topicLocked(o.Topic)
	s.resolved[o.Partition] = position{offset: o.Offset, epoch: o.LeaderEpoch, chosen: true}
	s.stored[o.Partition] = false
	t.mu.Unlock()

	if len(t.Due(parts)) == 0 {
		return
	}
	f, err := t.fetchPartitions(ctx, parts)
	if err == nil { // otherwise Flush tries again
		_ = t.storeOwned(ctx, f, parts)
	}
}

// Began records the start that the reader of an owned partition has resolved.
// [Tracker.Flush] stores it.
func (t *Tracker) Began(p strategy.TopicPartition, offset int64, leaderEpoch int32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.topicLocked(p.Topic)
	if !t.leftToReader(s, p) || s.stored[p.Partition] {
		return
	}
	s.resolved[p.Partition] = position{offset: offset, epoch: leaderEpoch}
	if t.storesLocked(s, p.Partition) {
		t.opts.Topics.RefreshSoon() // a refresh ends with Flush
	}
}

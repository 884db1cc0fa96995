package starts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/group/wire"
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

// Resolve returns the starts of owned partitions that have no committed offset,
// and stores them. Patience limits the wait for the leaders, and that for the
// commit. Resolve fails only if it cannot fetch the group's offsets.
func (t *Tracker) Resolve(
	ctx context.Context, parts []strategy.TopicPartition, patience time.Duration,
) (Result, error) {
	t.opts.Topics.Confirm(ctx, parts, false)
	f, err := t.fetch(ctx, topics.NamesOf(parts))
	if err != nil {
		return Result{}, err
	}
	vacant := f.vacantOf(parts)
	t.forgetUnstorable(vacant)
	failed := t.lookUp(ctx, vacant, patience)
	if len(failed) > 0 {
		t.opts.Topics.RefreshElsewhere()
	}
	t.warnOfGuesses(vacant)
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	t.storeOwned(ctx, vacant)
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

func (f fetched) vacantOf(parts []strategy.TopicPartition) (vacant []strategy.TopicPartition) {
	for _, p := range parts {
		if f.vacant[p] {
			vacant = append(vacant, p)
		}
	}
	return vacant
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
	if s.storing[p.Partition] {
		return Start{}, errStoring
	}
	if o, ok := f.offsets[p]; ok {
		if start, ok := Stored(p, o); ok {
			return start, nil
		}
		return Start{}, errCommitted
	}
	if f.vacant[p] && t.leftToReader(s, p) {
		return Start{t.opts.Start, -1}, nil
	}
	if at, ok := s.start(p.Partition); ok && f.vacant[p] {
		return at.start(), nil
	}
	return Start{}, cmp.Or(f.refused[p], errUnknown)
}

// warnOfGuesses logs how many records are read only because their partitions
// seem to be added.
func (t *Tracker) warnOfGuesses(parts []strategy.TopicPartition) {
	records := map[string]int64{}
	var guessed []strategy.TopicPartition
	t.mu.Lock()
	for _, p := range parts {
		s := t.topicLocked(p.Topic)
		at, _ := s.start(p.Partition)
		if s.isGuess(p.Partition) && at.added && at.backlog > 0 && !s.storing[p.Partition] {
			records[p.Topic] += at.backlog
			guessed = append(guessed, p)
		}
	}
	t.mu.Unlock()
	for _, tp := range strategy.ByTopic(guessed) {
		t.opts.Log.Warn("partitions have no offset, unlike others of their topic; reading them from the beginning",
			"topic", tp.Topic, "partitions", tp.Partitions, "records", records[tp.Topic])
	}
}

// Override replaces the start of an owned partition that has no committed offset
// by the one that the application has set. Other clients would otherwise resume
// at a start that was never used.
func (t *Tracker) Override(ctx context.Context, o wire.Offset) {
	if !t.Active() || !t.awaitStored(ctx, o.TopicPartition) {
		return
	}
	t.mu.Lock()
	s := t.topicLocked(o.Topic)
	s.resolved[o.Partition] = position{offset: o.Offset, epoch: o.LeaderEpoch, added: s.isAdded(o.Partition)}
	s.stored[o.Partition] = false
	t.mu.Unlock()
	t.storeOwned(ctx, []strategy.TopicPartition{o.TopicPartition})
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

// Flush stores the starts of owned partitions that Resolve could not store, or
// did not because the application had not committed yet.
func (t *Tracker) Flush(ctx context.Context, parts []strategy.TopicPartition) {
	if !t.Active() {
		return
	}
	parts = t.filter(parts, func(s *topic, p strategy.TopicPartition) bool {
		_, resolved := s.resolved[p.Partition]
		return resolved && !s.stored[p.Partition] && !t.delivering[p]
	})
	f, err := t.fetch(ctx, topics.NamesOf(parts))
	if err != nil {
		t.opts.Log.Debug("checking for unstored starts failed", "error", err)
		return
	}
	t.storeOwned(ctx, f.vacantOf(parts))
}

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
	// The assignment may name partitions that this member's metadata lacks.
	t.opts.Topics.Confirm(ctx, parts, false)
	t.forgetOverrides(parts)
	f, err := t.fetch(ctx, partitionlist.NamesOf(parts)) // other partitions may show which ones were added
	if err != nil {
		return Result{}, err
	}

	lacking := f.lackingOf(parts)
	t.forgetUnstorable(lacking)
	failed := t.lookUpOwned(ctx, lacking, patience)
	// The metadata may have named the wrong leaders.
	if len(failed) > 0 {
		t.opts.Topics.RefreshElsewhere()
	}

	t.warnOfGuesses(lacking)
	t.warnOfLateStarts(lacking)
	// A start that cannot be stored now is used all the same, so that a refused
	// commit does not keep the partition from being read.
	ctx, cancel := context.WithTimeout(ctx, patience.Timeout)
	defer cancel()
	_ = t.storeOwned(ctx, f, lacking) // Flush tries again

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
	if !patience.Background { // a rebalance waits, so even a search by time must end
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, patience.Timeout)
		defer cancel()
	}
	return t.lookUp(ctx, parts, patience.Timeout)
}

// forgetOverrides drops the starts that the application set in earlier
// assignments. OnAssign chooses anew each time.
func (t *Tracker) forgetOverrides(parts []strategy.TopicPartition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range parts {
		if s := t.topicLocked(p.Topic); s.resolved[p.Partition].override {
			delete(s.resolved, p.Partition)
		}
	}
}

// forgetUnstorable drops the starts that hold for one assignment only: those
// that will not be stored, and those that the reader resolves. The application
// expects the configured start as of this assignment, and not an earlier log
// end.
func (t *Tracker) forgetUnstorable(parts []strategy.TopicPartition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range parts {
		if s := t.topicLocked(p.Topic); !t.storesLocked(s, p.Partition) || t.leftToReader(s, p) {
			delete(s.resolved, p.Partition)
		}
	}
}

// startOf returns a partition's start, given the group's offsets in f. It
// prefers a stored start to the member's own lookup, so that all owners use the
// same one. An error means that the caller must try again.
func (t *Tracker) startOf(p strategy.TopicPartition, f fetched) (Start, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.topicLocked(p.Topic)
	// Records must wait for the write, which could otherwise overwrite the
	// offset of a transaction that has handled them.
	if t.opts.Guard.Writing(p) {
		return Start{}, errStoring
	}

	if o, ok := f.offsets[p]; ok {
		if start, ok := Stored(o); ok {
			return start, nil
		}
		// The caller's earlier fetch found no commit. Its next one resumes at
		// this commit.
		return Start{}, errCommitted
	}
	if f.lacking[p] && t.leftToReader(s, p) {
		return Start{t.opts.Start, -1}, nil
	}
	if at, ok := s.start(p.Partition); ok && f.lacking[p] {
		return startAt(at.offset, at.epoch), nil
	}
	return Start{}, cmp.Or(f.refused[p], errUnknown)
}

// AwaitsEnd reports whether a partition is to start at the end of its log,
// which has not been looked up yet. A record that is written now could then
// still be skipped, so the member is not ready.
func (t *Tracker) AwaitsEnd(p strategy.TopicPartition) bool {
	if t.opts.Start.From != callbacks.FromLatest {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.topicLocked(p.Topic)
	_, resolved := s.start(p.Partition)
	return !resolved && !s.hasOffset[p.Partition] && !s.isAdded(p.Partition)
}

// StoresOverrides reports whether [Tracker.Override] does anything.
func (t *Tracker) StoresOverrides() bool { return t.Active() || t.opts.Transactional }

// Override replaces the start of an owned partition that had no committed
// offset by the one that the application has set. Other clients would otherwise
// resume at a start that was never used. An offset that the application has
// committed meanwhile stays.
func (t *Tracker) Override(ctx context.Context, o wire.Offset) {
	parts := []strategy.TopicPartition{o.TopicPartition}
	// A write of the default start may be in flight. If it ended later, the
	// override would count as stored.
	t.opts.Guard.AwaitIdle(ctx, o.TopicPartition)

	t.mu.Lock()
	s := t.topicLocked(o.Topic)
	s.resolved[o.Partition] = position{offset: o.Offset, epoch: o.LeaderEpoch, override: true}
	s.hasOffset[o.Partition] = false
	t.mu.Unlock()

	// With manual commits, the start may not be due for storing yet. Flush
	// stores it once it is.
	if len(t.Due(parts)) == 0 {
		return
	}
	// Kafka has no conditional commit, so every write follows a fetch that has
	// found no commit.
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
	// The reader's position must replace neither the tracker's own start nor an
	// offset of the group.
	if !t.leftToReader(s, p) || s.hasOffset[p.Partition] {
		return
	}
	s.resolved[p.Partition] = position{offset: offset, epoch: leaderEpoch}
	if t.storesLocked(s, p.Partition) {
		t.opts.Topics.RefreshSoon() // a refresh ends with Flush
	}
}

// warnOfGuesses logs how many records are read only because their partitions
// seem to be added. A wrong guess reads a backlog that the configured start
// would have skipped. It names each partition once, and no empty one.
func (t *Tracker) warnOfGuesses(parts []strategy.TopicPartition) {
	var records int64
	guessed := t.filter(parts, func(s *topic, p strategy.TopicPartition) bool {
		at, ok := s.start(p.Partition)
		if !ok || !s.isGuess(p.Partition) || at.backlog == 0 {
			return false
		}
		records += at.backlog
		at.backlog = 0
		s.resolved[p.Partition] = at
		return true
	})
	if len(guessed) > 0 {
		t.opts.Log.Warn("partitions have no offset, unlike others of their topic; reading them from the beginning",
			"partitions", t.opts.Names(strategy.ByTopic(guessed)), "records", records)
	}
}

// warnOfLateStarts logs the partitions whose log end was looked up after the
// group had begun their topic. Records that were written in between are
// skipped. It names each partition once.
func (t *Tracker) warnOfLateStarts(parts []strategy.TopicPartition) {
	late := t.filter(parts, func(s *topic, p strategy.TopicPartition) bool {
		at, ok := s.start(p.Partition)
		if !ok || !at.late {
			return false
		}
		at.late = false
		s.resolved[p.Partition] = at
		return true
	})
	if len(late) > 0 {
		t.opts.Log.Warn("partitions start later than others of their topic; records written in between are skipped",
			"partitions", t.opts.Names(strategy.ByTopic(late)))
	}
}

// oldAge is how much older than its topic a record must seem for a warning.
const oldAge = time.Hour

// WarnOfAge logs if a topic counts as new, but the record at a partition's
// start is much older. It does so once for each topic. Such a topic may only be
// new to the group, and its whole backlog is read although the configured start
// would skip it.
func (t *Tracker) WarnOfAge(p strategy.TopicPartition, written time.Time) {
	if !t.Active() || written.IsZero() {
		return
	}
	old := t.filter([]strategy.TopicPartition{p}, func(s *topic, p strategy.TopicPartition) bool {
		// A topic is new if even partition 0 counts as added. A guess has its
		// own warning.
		isNew := s.firstKnown == 0 && !s.isGuess(p.Partition)
		if !isNew || s.warnedOfAge {
			return false
		}
		// A new topic's records cannot be much older than the moment at which
		// the member first found it without offsets.
		s.warnedOfAge = s.unstartedAt.Sub(written) > oldAge
		return s.warnedOfAge
	})
	if len(old) > 0 {
		t.opts.Log.Warn("a topic counts as new but has old records; reading it from the beginning",
			"topic", p.Topic, "first_record", written,
			"fix", "to skip them, call Seek, or stop the group and run kafka-consumer-groups --reset-offsets")
	}
}

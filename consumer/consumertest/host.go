package consumertest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

// errRefused is the error that commits return during a simulated coordinator
// outage.
var errRefused = errors.New("the coordinator is not available")

// A Host stands in for the [consumer.Consumer] during [TestCallbacks]. It
// tracks owned partitions, handled records and committed offsets. It is safe
// for concurrent use.
type Host struct {
	commits consumer.CommitMode

	mu        sync.Mutex
	shares    map[strategy.TopicPartition]*share
	committed map[strategy.TopicPartition]int64
	ends      map[strategy.TopicPartition]int64 // a log ends at the highest position so far
	losing    []strategy.TopicPartition         // partitions of the running OnLost
	refusing  bool
	// denied marks partitions whose commit failed after the application may
	// have saved its state. Their records may be delivered again.
	denied map[strategy.TopicPartition]bool
	notes  []note // rule violations found in commits
}

// A share is the progress of an owned partition.
type share struct {
	floor int64 // the lowest offset that can be committed without rewinding the group
	start int64 // the offset at which the member started
	next  int64 // offset of the next record to handle
	// ceiling is the highest offset that can be committed without losing a
	// record. The record in flight counts as handled.
	ceiling  int64
	delivers bool // true once OnAssign has succeeded, so records may be handled
}

// A note names a violated rule and describes the violation.
type note struct{ rule, text string }

func newHost(commits consumer.CommitMode) *Host {
	return &Host{
		commits: commits, shares: map[strategy.TopicPartition]*share{}, committed: map[strategy.TopicPartition]int64{},
		denied: map[strategy.TopicPartition]bool{}, ends: map[strategy.TopicPartition]int64{},
	}
}

// Commit replaces [consumer.Consumer.Commit] for applications that commit
// manually, and returns the same errors. An incorrect commit is reported as a
// fault.
func (h *Host) Commit(ctx context.Context, offsets map[strategy.TopicPartition]callbacks.Offset) error {
	if ctx.Err() != nil {
		h.deny(slices.Collect(maps.Keys(offsets)))
		return context.Cause(ctx)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	failed := map[strategy.TopicPartition]error{}
	for _, p := range slices.SortedFunc(maps.Keys(offsets), strategy.TopicPartition.Compare) {
		if err := h.commit(p, offsets[p].Offset); err != nil {
			failed[p] = err
		}
	}
	if len(failed) == 0 {
		return nil
	}
	return &callbacks.CommitError{Failed: failed}
}

// commit checks and stores one partition's offset. The caller must hold h.mu.
func (h *Host) commit(p strategy.TopicPartition, offset int64) error {
	s := h.shares[p]
	switch {
	case slices.Contains(h.losing, p):
		h.note(ruleLost, "the application committed %s, which the member has lost", name(p))
		return callbacks.ErrNotOwned
	case s == nil:
		h.note(ruleOutside, "the application committed %s, which the member does not own", name(p))
		return callbacks.ErrNotOwned
	case offset < 0:
		h.note(ruleCommits, "%s was committed at negative offset %d", name(p), offset)
		return fmt.Errorf("offset %d is negative", offset)
	case h.refusing:
		h.denied[p] = true
		return errRefused
	case offset > s.ceiling:
		h.note(ruleCommits, "%s was committed at %d, but the next record to handle is at %d", name(p), offset,
			s.ceiling)
	case offset < s.floor:
		h.note(ruleCommits, "%s was committed at %d, but the group had committed %d and the member started at %d",
			name(p), offset, h.committed[p], s.start)
	}
	h.committed[p] = max(h.committed[p], offset)
	return nil
}

// note records a rule violation. The caller must hold h.mu.
func (h *Host) note(rule, format string, args ...any) {
	h.notes = append(h.notes, note{rule, fmt.Sprintf(format, args...)})
}

// taken returns the recorded rule violations, and clears them.
func (h *Host) taken() []note {
	h.mu.Lock()
	defer h.mu.Unlock()
	notes := h.notes
	h.notes = nil
	return notes
}

// current returns the owned partitions, sorted.
func (h *Host) current() []strategy.TopicPartition {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.SortedFunc(maps.Keys(h.shares), strategy.TopicPartition.Compare)
}

// delivering returns the partitions whose records are handled, sorted.
func (h *Host) delivering() (list []strategy.TopicPartition) {
	for _, p := range h.current() {
		h.mu.Lock()
		if h.shares[p].delivers {
			list = append(list, p)
		}
		h.mu.Unlock()
	}
	return list
}

// begin takes ownership of partitions before OnAssign, and returns their
// committed offsets.
func (h *Host) begin(parts []strategy.TopicPartition) map[strategy.TopicPartition]callbacks.Offset {
	h.mu.Lock()
	defer h.mu.Unlock()
	known := map[strategy.TopicPartition]callbacks.Offset{}
	for _, p := range parts {
		at, ok := h.committed[p]
		if ok {
			known[p] = callbacks.Offset{Offset: at}
		}
		h.shares[p] = &share{floor: at, start: at, next: at, ceiling: at}
	}
	return known
}

// deliver sets the partitions' start offsets after OnAssign, and lets their
// records be handled.
func (h *Host) deliver(parts []strategy.TopicPartition, starts map[strategy.TopicPartition]callbacks.Start) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range parts {
		s := h.shares[p]
		switch start := starts[p]; start.From {
		case callbacks.FromOffset:
			s.start = start.Offset
		case callbacks.FromEarliest:
			s.start = 0
		case callbacks.FromLatest, callbacks.FromTimestamp: // every record counts as older than the start time
			s.start = h.ends[p]
		case callbacks.FromCommitted:
		}
		s.floor = min(s.floor, s.start)
		s.next = s.start
		s.ceiling = s.start
		s.delivers = true
		h.ends[p] = max(h.ends[p], s.start)
	}
}

// drop ends the member's ownership of partitions. Call it before OnLost or
// after OnRevoke.
func (h *Host) drop(parts []strategy.TopicPartition) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range parts {
		delete(h.shares, p)
	}
}

// during makes commits fail as step s requires. Calling it with nil restores
// normal commits.
func (h *Host) during(s *step) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.losing, h.refusing = nil, false
	if s != nil {
		h.refusing = s.refuse
		if s.kind == lose {
			h.losing = s.parts
		}
	}
}

// positions returns the offsets at which the next owners should resume. It
// omits partitions with no handled records.
func (h *Host) positions(parts []strategy.TopicPartition) map[strategy.TopicPartition]int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	at := map[strategy.TopicPartition]int64{}
	for _, p := range parts {
		if s := h.shares[p]; s.delivers && s.next > s.start {
			at[p] = s.next
		}
	}
	return at
}

// tick simulates an automatic commit, unless the coordinator is unavailable.
func (h *Host) tick(parts []strategy.TopicPartition) {
	if h.commits != consumer.CommitAuto {
		return
	}
	for p, next := range h.positions(parts) {
		h.mu.Lock()
		if h.refusing {
			h.denied[p] = true
		} else {
			h.committed[p] = max(h.committed[p], next)
		}
		h.mu.Unlock()
	}
}

// work marks a partition's next record as in flight, and returns its offset.
// Call done when the record has been handled.
func (h *Host) work(p strategy.TopicPartition) (offset int64, done func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.shares[p]
	s.ceiling = s.next + 1
	return s.next, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		s.next++
		h.ends[p] = max(h.ends[p], s.next)
	}
}

// deny records a failed commit that is not the application's fault.
func (h *Host) deny(parts []strategy.TopicPartition) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range parts {
		h.denied[p] = true
	}
}

// wasDenied reports whether a failed commit was recorded for p, and clears that
// record.
func (h *Host) wasDenied(p strategy.TopicPartition) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	denied := h.denied[p]
	delete(h.denied, p)
	return denied
}

// listOffsets implements [callbacks.Assignment.ListOffsets], for the logs that
// deliver assumes.
func (h *Host) listOffsets(
	ctx context.Context, parts []strategy.TopicPartition, at callbacks.Start,
) (map[strategy.TopicPartition]int64, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	found := map[strategy.TopicPartition]int64{}
	var errs []error
	for _, p := range parts {
		switch cause := context.Cause(ctx); {
		case cause != nil:
			errs = append(errs, &callbacks.PartitionError{Op: "list the offset of", Partition: p, Err: cause})
		case at.From == callbacks.FromEarliest:
			found[p] = 0
		default:
			found[p] = h.ends[p]
		}
	}
	return found, errors.Join(errs...)
}

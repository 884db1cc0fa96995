package callbacks

import (
	"context"
	"fmt"
	"maps"
	"sync"

	"github.com/assignkit/assignkit/strategy"
)

// OnAssign is called when the member is given partitions that it did not have.
type OnAssign interface {
	// Assigned is called by the host, on a goroutine that neither sends heartbeats nor handles records, once in a rebalance that adds
	// partitions: after the group has agreed on the new generation, after what the same rebalance removes was revoked, and before the
	// first record of the added partitions is fetched for delivery. No other callback runs at that time; handlers of partitions that the
	// member had before do.
	//
	// The context's deadline is the time left until the group would put the member out, or sooner. It is cancelled when the partitions are
	// already lost again.
	//
	// An error keeps records of all added partitions from being delivered, whichever it was about; see the package's guarantee 6. They are
	// still owned, and will be revoked or lost like any others.
	//
	// Setting starts ends when Assigned returns. Everything else in the argument may be kept, and must not be changed.
	Assigned(ctx context.Context, a *Assignment) error
}

// An Assignment is the argument of [OnAssign]. A host or a test makes one of its exported fields; it must not be copied.
type Assignment struct {
	Event
	// Added is what the member did not have before. It is never empty.
	Added []strategy.TopicPartitions
	// Committed has the group's committed offset of added partitions. A partition without one is missing, and so is one of which the
	// group's coordinator does not tell; nil means that the host has not asked.
	Committed map[strategy.TopicPartition]Offset
	// TopicIDs has Kafka's ids of the added topics. A recreated topic has a new
	// id. An unknown id is zero, as with brokers before Kafka 2.8.
	TopicIDs map[string][16]byte
	// SeekFunc is the consumer's Seek, or nil if the host has none. It may be
	// kept, and called for as long as the member owns the partition.
	SeekFunc func(p strategy.TopicPartition, to Start) error

	mu     sync.Mutex
	added  map[strategy.TopicPartition]bool // Added, once it has been asked for
	starts map[strategy.TopicPartition]Start
	resets []ResetFunc
	ended  bool
}

// SetStart sets where an added partition starts, instead of at the committed offset. What is set last counts, also among the
// callbacks of a [Chain]. The host discards what it may have read ahead. It fails, with a [*PartitionError], for a partition
// that was not added ([ErrNotOwned]), for a start that makes no sense, and once the callback has returned ([ErrEnded]). It may be
// called concurrently.
func (a *Assignment) SetStart(p strategy.TopicPartition, s Start) error {
	err := s.Check()
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.ended:
		err = ErrEnded
	case err == nil && !a.isAdded(p):
		err = ErrNotOwned
	}
	if err != nil {
		return &PartitionError{Op: "set the start of", Partition: p, Err: err}
	}
	if a.starts == nil {
		a.starts = make(map[strategy.TopicPartition]Start)
	}
	a.starts[p] = s
	return nil
}

// A Reset says that a partition goes back to a lower offset, because its log has
// become shorter than the position.
type Reset struct {
	Partition strategy.TopicPartition
	Next      int64 // the offset at which reading resumes
	// Diverged says that the log is known to differ from Next on, so all records
	// to come are new. Otherwise the offset was out of range, the consumer's
	// policy chose Next, and records that were delivered may come again.
	Diverged bool
}

// A ResetFunc handles a [Reset].
type ResetFunc func(ctx context.Context, r Reset) error

// OnReset registers f for the added partitions, for as long as the member owns
// them. Code that stores offsets or skips repeated ones needs it. The host calls
// f on the partition's goroutine, after the last old record and before the first
// new one. An error is retried as a handler's is, and then ends the consumer.
//
// OnReset fails with [ErrEnded] once the callback has returned. It may be called
// concurrently.
func (a *Assignment) OnReset(f ResetFunc) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.ended {
		return fmt.Errorf("registering OnReset: %w", ErrEnded)
	}
	if f != nil {
		a.resets = append(a.resets, f)
	}
	return nil
}

// Resets is for hosts and tests. It returns a function that calls those of
// [Assignment.OnReset] in order until one fails, or nil if there are none.
func (a *Assignment) Resets() ResetFunc {
	a.mu.Lock()
	defer a.mu.Unlock()
	resets := a.resets
	if len(resets) == 0 {
		return nil
	}
	return func(ctx context.Context, r Reset) error {
		for _, f := range resets {
			if err := f(ctx, r); err != nil {
				return err
			}
		}
		return nil
	}
}

// isAdded is called with a.mu held.
func (a *Assignment) isAdded(p strategy.TopicPartition) bool {
	if a.added == nil {
		a.added = set(a.Added)
	}
	return a.added[p]
}

// End is for hosts and tests: it returns the starts that were set, and makes [Assignment.SetStart] fail from now on.
func (a *Assignment) End() map[strategy.TopicPartition]Start {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ended = true
	return maps.Clone(a.starts)
}

// child returns an Assignment with the same content, whose starts are its own until adopted.
func (a *Assignment) child() *Assignment {
	return &Assignment{
		Event: a.Event, Added: a.Added, Committed: a.Committed, TopicIDs: a.TopicIDs, SeekFunc: a.SeekFunc,
	}
}

// adopt takes over what was set in a child, unless a has ended.
func (a *Assignment) adopt(starts map[strategy.TopicPartition]Start, reset ResetFunc) {
	if a.OnReset(reset) != nil {
		return
	}
	for p, s := range starts {
		if a.SetStart(p, s) != nil {
			return
		}
	}
}

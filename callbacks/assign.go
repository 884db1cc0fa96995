package callbacks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/offsetstore"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// OnAssign is the callback for partitions that are newly assigned to the
// member.
//
// # Pending offsets
//
// This section applies to packages consumer and saramagroup. Package saramawrap
// does not postpone OnAssign for single partitions.
//
// If an open transaction is committing a partition's offset, OnAssign gets that
// partition only after the transaction has ended. Revocations and shutdown go
// on meanwhile. Until then, the partition is not in the consumer's Owned or
// Stats, and Pause and Seek return ErrNotOwned. If the partition moves to
// another member first, no callback names it.
//
// When the transaction ends in an eager group, the member first revokes its
// other partitions, and then assigns all of them in one call. Under
// saramagroup, the handler gets a new session. The group does not rebalance.
type OnAssign interface {
	// Assigned is called once in each rebalance that adds partitions. The group
	// has agreed on the new generation by then, and partitions removed in the
	// same rebalance have been revoked. No record of the added partitions has
	// been fetched for delivery yet. Package saramawrap calls Assigned for
	// every new session that has partitions, even if no partition has moved.
	//
	// Except in package saramawrap, a partition is left out while its committed
	// offset is unknown, for example when an open transaction blocks the offset
	// fetch for more than a second. A later call adds the partition once the
	// offset is known. Under the eager protocol, the member first revokes its
	// other partitions, and the later call adds all of its partitions again.
	//
	// Assigned runs on a goroutine that neither sends heartbeats nor handles
	// records. No other callback runs at the same time, but handlers of the
	// member's other partitions keep running.
	//
	// The context's deadline is no later than the time at which the group would
	// remove the member. The context is cancelled if the partitions are lost,
	// except in package saramawrap, where only the deadline ends it.
	//
	// If Assigned returns an error, no record of any added partition is
	// delivered; see guarantee 6 in the package documentation. The member still
	// owns the partitions, and they are later revoked or lost as usual. In
	// package saramawrap, the session ends, and Consume returns the error.
	//
	// [Assignment.SetStart] fails after Assigned returns. The callback may keep
	// the argument's fields but must not modify them.
	Assigned(ctx context.Context, a *Assignment) error
}

// An Assignment is the argument of [OnAssign]. It lists the added partitions,
// and lets the callback choose their start offsets with [Assignment.SetStart].
//
// The client that calls the callbacks, such as package consumer or saramawrap,
// creates an Assignment by setting the exported fields. A test can do the same.
// Package saramawrap leaves Refused, TopicIDs, ClusterID, SeekFunc and
// Unordered at their zero values. An Assignment must not be copied.
type Assignment struct {
	Event
	// Added lists the newly assigned partitions. It is never empty.
	Added []strategy.TopicPartitions
	// Committed holds the group's committed offsets for the added partitions. A
	// partition is absent if it has no committed offset, or if it is in
	// Refused. The map is nil if the consumer did not fetch offsets.
	Committed map[strategy.TopicPartition]Offset
	// Refused holds the added partitions whose committed offsets the
	// coordinator refused to return, for example because an ACL is missing.
	// Such a partition may still have a committed offset. The consumer does not
	// read the partition until the offset fetch succeeds, unless the callback
	// sets a start offset. In package saramawrap, such a refusal fails the
	// session before OnAssign.
	Refused map[strategy.TopicPartition]error
	// TopicIDs has Kafka's ids of the added topics. A recreated topic has a new
	// id. An unknown id is zero, as with brokers before Kafka 2.8.
	TopicIDs map[string][16]byte
	// ClusterID is the id of the Kafka cluster, or "" if it is unknown. A topic's
	// copy in another cluster has a new topic id too, but was not recreated.
	ClusterID string
	// SeekFunc is the consumer's Seek method, or nil if the consumer cannot
	// seek. You may keep the function and call it for as long as the member
	// owns the partition.
	SeekFunc func(p strategy.TopicPartition, to Start) error
	// Unordered is true if a partition's records may finish out of order, as
	// with the consumer's Workers. It is then unsafe to resume after a finished
	// record, because earlier records may be unfinished.
	Unordered bool
	// ListOffsetsFunc is the consumer's implementation of
	// [Assignment.ListOffsets]. It gets the added partitions and a valid
	// [Start], and may be called concurrently. If it is nil, lookups fail with
	// [errors.ErrUnsupported].
	ListOffsetsFunc func(context.Context, []strategy.TopicPartition, Start) (map[strategy.TopicPartition]int64, error)

	storeSlot

	// viewOf is the original Assignment, if the view method created this copy.
	// Methods then use the original's state instead of the fields below.
	viewOf *Assignment
	mu     sync.Mutex
	added  map[strategy.TopicPartition]bool // Added as a set, built on first use
	starts map[strategy.TopicPartition]Start
	resets []ResetFunc
	ended  bool
}

// A storeSlot carries the consumer to package sqlstate.
type storeSlot = offsetstore.Slot

// SetStart sets the start offset of an added partition, so that reading begins
// there and not at the committed offset. The last call wins, even across the
// callbacks of a [Chain]. The consumer discards any prefetched records.
//
// Package saramawrap gives the start offset to Sarama as a marked offset. With
// AutoCommit, it is therefore committed before the partition's first record is
// delivered.
//
// SetStart returns a [*PartitionError] if the partition was not added
// ([ErrNotOwned]), if start is invalid, or if the callback has already returned
// ([ErrEnded]). It is safe for concurrent use.
func (a *Assignment) SetStart(partition strategy.TopicPartition, start Start) error {
	err := start.Check()

	a = a.target()
	a.mu.Lock()
	defer a.mu.Unlock()

	switch {
	case a.ended:
		err = ErrEnded
	case err == nil && !a.isAdded(partition):
		err = ErrNotOwned
	}
	if err != nil {
		return &PartitionError{Op: "set the start of", Partition: partition, Err: err}
	}

	if a.starts == nil {
		a.starts = make(map[strategy.TopicPartition]Start)
	}
	a.starts[partition] = start
	return nil
}

// A Reset reports that reading of a partition moves back to a lower offset,
// because its log now ends before the consumer's position.
type Reset struct {
	Partition strategy.TopicPartition
	Next      int64 // the offset at which reading resumes
	// Diverged is true if the log is known to have different records starting
	// at offset Next. All records that follow are then new. If Diverged is
	// false, the offset was out of range and the consumer's policy chose Next.
	// Records that were already delivered may then be delivered again.
	Diverged bool
}

// A ResetFunc handles a [Reset].
type ResetFunc func(ctx context.Context, r Reset) error

// OnReset registers f to be called when an added partition goes back to a lower
// offset; see [Reset]. The registration lasts as long as the member owns the
// partition. Use OnReset if your code stores offsets or skips offsets that it
// has already seen. The consumer calls f on the partition's goroutine, between
// the last record before the reset and the first record after it. If f returns
// an error, the consumer retries f like a failed handler. If the retries fail
// too, the consumer stops.
//
// OnReset is safe for concurrent use. It fails with [ErrEnded] once the
// callback has returned.
//
// Package saramawrap cannot call f, because Sarama does not report resets.
// There, an OnAssign that registers a function fails with [ErrMisconfigured].
func (a *Assignment) OnReset(f ResetFunc) error {
	a = a.target()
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

// Resets is meant for code that invokes callbacks, such as a consumer or a
// test. It returns a function that calls the functions registered with
// [Assignment.OnReset] in order, stopping at the first error. It returns nil if
// none are registered.
func (a *Assignment) Resets() ResetFunc {
	a = a.target()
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

// isAdded reports whether p is in Added. The caller must hold a.mu.
func (a *Assignment) isAdded(p strategy.TopicPartition) bool {
	if a.added == nil {
		a.added = set(a.Added)
	}
	return a.added[p]
}

// End is meant for code that invokes callbacks, such as a consumer or a test.
// It returns the start offsets that were set, and makes later calls of
// [Assignment.SetStart] and [Assignment.ListOffsets] fail.
func (a *Assignment) End() map[strategy.TopicPartition]Start {
	a = a.target()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ended = true
	return maps.Clone(a.starts)
}

// isEnded reports whether End has been called.
func (a *Assignment) isEnded() bool {
	a = a.target()
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.ended
}

// child returns a copy with its own start offsets. These start offsets affect
// the original only if they are passed to [Assignment.adopt].
func (a *Assignment) child() *Assignment {
	return &Assignment{
		Event: a.clone(), Added: partitionlist.Clone(a.Added), Committed: maps.Clone(a.Committed),
		Refused: maps.Clone(a.Refused), TopicIDs: maps.Clone(a.TopicIDs), ClusterID: a.ClusterID,
		SeekFunc: a.SeekFunc, Unordered: a.Unordered, ListOffsetsFunc: a.ListOffsetsFunc, storeSlot: a.storeSlot,
	}
}

// view returns a copy of the exported fields. The copy's methods act on the
// original Assignment.
func (a *Assignment) view() *Assignment {
	v := a.child()
	v.viewOf = a.target()
	return v
}

// target returns the Assignment whose state a's methods use: the original if a
// is a view, and otherwise a itself.
func (a *Assignment) target() *Assignment { return cmp.Or(a.viewOf, a) }

// adopt takes over the start offsets and reset function of a copy made by
// [Assignment.child]. It does nothing after End has been called.
func (a *Assignment) adopt(starts map[strategy.TopicPartition]Start, reset ResetFunc) {
	if a.OnReset(reset) != nil {
		return
	}

	// The copy has already validated the start offsets, so an error means that
	// End was called meanwhile.
	for p, s := range starts {
		if a.SetStart(p, s) != nil {
			return
		}
	}
}

// A Start describes a start offset, which is the offset at which a member
// begins to read a partition. It can give the offset as a number, as a time, or
// as either end of the log. The zero Start stands for the committed offset.
type Start struct {
	From   From  // how the start offset is chosen
	Offset int64 // for FromOffset: the offset of the first record, 0 or more
	// Time is used with FromTimestamp. Reading starts at the first record with
	// this timestamp or a later one. If there is no such record, reading starts
	// at the end of the log.
	Time time.Time
}

// From is a kind of [Start].
type From int

// The ways to choose a start offset.
const (
	// FromCommitted starts at the group's committed offset. If there is none,
	// the consumer's configuration decides where to start. In a Sarama program,
	// that is Consumer.Offsets.Initial.
	FromCommitted From = iota
	FromEarliest       // the oldest available record
	FromLatest         // the end of the log
	FromTimestamp      // the first record at or after Start.Time
	// FromOffset starts at Start.Offset. If that offset is out of range, the
	// consumer's configuration decides where to start. Package saramawrap
	// starts at the oldest record if retention has deleted the offset. For an
	// offset beyond the log's end, Sarama uses Consumer.Offsets.Initial.
	FromOffset
)

func (f From) String() string {
	names := [...]string{"committed", "earliest", "latest", "timestamp", "offset"}
	if f < 0 || int(f) >= len(names) {
		return fmt.Sprintf("From(%d)", int(f))
	}
	return names[f]
}

// Check returns an error if s is invalid, for example if it sets Offset without
// FromOffset.
func (s Start) Check() error {
	switch {
	case s.From < FromCommitted || s.From > FromOffset:
		return fmt.Errorf("invalid Start.From value %s", s.From)
	case s.From != FromOffset && s.Offset != 0:
		return fmt.Errorf("offset %d is set, but Start.From is %q; set From to callbacks.FromOffset",
			s.Offset, s.From)
	case s.From != FromTimestamp && !s.Time.IsZero():
		return fmt.Errorf("a time is set, but Start.From is %q; set From to callbacks.FromTimestamp", s.From)
	case s.Offset < 0:
		return fmt.Errorf("offset %d is negative; for an end of the log, use FromLatest or FromEarliest", s.Offset)
	case s.From == FromTimestamp && s.Time.IsZero():
		return errors.New("no time is set, but Start.From is FromTimestamp; set Start.Time")
	}
	return nil
}

// ListOffsets returns the offset that start stands for in each added partition.
// start.From must be [FromEarliest], [FromLatest] or [FromTimestamp]. A time
// after the last record gives the end of the log. With read-committed
// isolation, the log ends at its first open transaction.
//
// Each call asks the leaders of all added partitions, so call ListOffsets once,
// not for each partition. It is safe for concurrent use, and returns when ctx
// ends. It fails with [ErrEnded] once the callback has returned.
//
// If some lookups fail, the map still has the other partitions, and the error
// joins a [*PartitionError] for each missing one. Do not take a missing offset
// for 0. The member's next rebalance waits for OnAssign, and so also for this
// call.
//
// Packages consumer and saramagroup retry for about 2 s if a partition has no
// leader. They wait at most 10 s for a leader that has missed an election, or
// does not respond to the first request. A search for a time may take 30 s, for
// example in tiered storage. The whole call then takes at most 42 s. It goes on
// beyond 10 s only until it has used three quarters of the time that ctx
// allows. Package saramawrap instead repeats a failed lookup up to Sarama's
// Metadata.Retry.Max times.
//
// A call sends one request to each leader, or two for a search by time.
// Packages consumer and saramagroup open a connection to each leader for that.
func (a *Assignment) ListOffsets(ctx context.Context, start Start) (map[strategy.TopicPartition]int64, error) {
	err := start.Check()
	switch {
	case err != nil:
	case start.From == FromCommitted || start.From == FromOffset:
		err = fmt.Errorf("Start.From is %q; use FromEarliest, FromLatest or FromTimestamp", start.From)
	case a.isEnded():
		err = ErrEnded
	case a.ListOffsetsFunc == nil:
		err = fmt.Errorf("%w: the Assignment has no ListOffsetsFunc", errors.ErrUnsupported)
	}
	if err != nil {
		return nil, fmt.Errorf("listing offsets: %w", err)
	}

	added := slices.Collect(Each(a.Added))
	return a.ListOffsetsFunc(ctx, added, start)
}

package consumer

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/ranges"
	"github.com/assignkit/assignkit/consumer/internal/topics"
)

// A Range selects partitions of a topic for a [Reader], and sets where reading
// starts and ends.
//
// A range ends even if its last offsets are transaction markers, aborted or
// compacted away. Unless [ReaderConfig.ReadUncommitted] is set, it waits for
// the open transactions in it, and FromLatest begins at the first of those.
type Range struct {
	Topic string // required
	// Partitions lists the partitions to read. Nil means all partitions. If
	// Partitions is nil and the range has no end, partitions that are added
	// later are read too, from their beginning.
	Partitions []int32
	// From is the position at which reading begins. The zero value means the
	// committed offset of [ReaderConfig.Group], or the earliest record if there
	// is no committed offset. An offset beyond the end of the log fails with
	// [ErrRange].
	From callbacks.Start
	// To is where to stop. With the zero value, the range has no end.
	To End
}

// An End says where a [Range] ends. The record at that position is not read.
type End struct {
	To     To    // the kind of end
	Offset int64 // for ToOffset: the first offset that is not read
	// Time applies only if the To field is ToTimestamp. Reading ends before the
	// first record with this timestamp or a later one.
	Time time.Time
}

// To says how an [End] is specified, such as by offset or by time.
type To int

// Kinds of [End].
const (
	ToNever To = iota // keep reading new records
	// ToNow ends the range at the log end offset that the reader finds at
	// startup. The range has every record that was committed by then, so it
	// waits for the transactions that were open.
	ToNow
	// ToTimestamp ends the range at End.Time, which may be in the future. The
	// range then ends before the first record with that timestamp or a later
	// one. If the time arrives and there is no such record, the range ends at
	// the end of the log.
	ToTimestamp
	// ToOffset ends the range before End.Offset, which may be beyond the end of
	// the log. The reader then waits for the records.
	ToOffset
	// ToLastStable is like ToNow, but ends the range before the first record of
	// any open transaction. It never waits, and so leaves out the committed
	// records after that one.
	ToLastStable
)

func (t To) String() string {
	names := [...]string{"never", "now", "timestamp", "offset", "last stable"}
	if t < 0 || int(t) >= len(names) {
		return fmt.Sprintf("To(%d)", int(t))
	}
	return names[t]
}

// Check rejects an invalid end, such as an offset without ToOffset.
func (e End) Check() error {
	switch {
	case e.To < ToNever || e.To > ToLastStable:
		return fmt.Errorf("invalid kind of end %s", e.To)
	case e.To != ToOffset && e.Offset != 0:
		return fmt.Errorf("offset %d is set, but the end is %s", e.Offset, e.To)
	case e.To != ToTimestamp && !e.Time.IsZero():
		return fmt.Errorf("a time is set, but the end is %s", e.To)
	case e.Offset < 0:
		return fmt.Errorf("offset %d is negative", e.Offset)
	case e.To == ToTimestamp && e.Time.IsZero():
		return errors.New("the end is a timestamp, but no time is set")
	}
	return nil
}

// check does the validation that needs no topic metadata.
func (r *Range) check() error {
	invalid := func(partition int32, err error) error {
		return &RangeError{Topic: r.Topic, Partition: partition, Err: fmt.Errorf("%w: %w", ErrRange, err)}
	}

	if err := topics.CheckName(r.Topic); err != nil {
		return err
	}

	var errs []error
	if r.Partitions != nil && len(r.Partitions) == 0 {
		errs = append(errs, invalid(-1, errors.New("the list of partitions is empty; nil is all of them")))
	}
	sorted := slices.Sorted(slices.Values(r.Partitions))
	for i, p := range sorted {
		switch {
		case p < 0:
			errs = append(errs, invalid(p, errors.New("partitions are counted from 0")))
		case i > 0 && sorted[i-1] == p:
			errs = append(errs, invalid(p, errors.New("it is named twice")))
		}
	}

	if err := r.From.Check(); err != nil {
		errs = append(errs, invalid(-1, fmt.Errorf("its beginning: %w", err)))
	}
	if err := r.To.Check(); err != nil {
		errs = append(errs, invalid(-1, fmt.Errorf("its end: %w", err)))
	}

	// Only these pairs of a start and an end can be compared without the log.
	switch from, to := &r.From, &r.To; {
	case from.From == callbacks.FromOffset && to.To == ToOffset && from.Offset > to.Offset:
		errs = append(errs, invalid(-1, fmt.Errorf("it ends at offset %d, before it begins at %d",
			to.Offset, from.Offset)))
	case from.From == callbacks.FromTimestamp && to.To == ToTimestamp && from.Time.After(to.Time):
		errs = append(errs, invalid(-1, fmt.Errorf("it ends at %s, before it begins at %s",
			to.Time.Format(time.RFC3339), from.Time.Format(time.RFC3339))))
	case from.From == callbacks.FromLatest && (to.To == ToNow || to.To == ToLastStable):
		errs = append(errs, invalid(-1, errors.New("nothing is between the latest record and now")))
	}
	return errors.Join(errs...)
}

// checkOverlap rejects ranges that share a partition.
func checkOverlap(ranges []Range) error {
	var errs []error
	for i := range ranges {
		for j := range ranges[:i] {
			earlier, later := &ranges[j], &ranges[i]
			if earlier.Topic != later.Topic {
				continue
			}

			twice := func(p int32) error {
				err := fmt.Errorf("%w: it is in two ranges", ErrRange)
				return &RangeError{Topic: earlier.Topic, Partition: p, Err: err}
			}

			// A nil list means all partitions, so it overlaps any other.
			if earlier.Partitions == nil || later.Partitions == nil {
				errs = append(errs, twice(-1))
				continue
			}

			has := make(map[int32]bool, len(earlier.Partitions))
			for _, p := range earlier.Partitions {
				has[p] = true
			}
			for _, p := range later.Partitions {
				if has[p] {
					errs = append(errs, twice(p))
				}
			}
		}
	}
	return errors.Join(errs...)
}

var (
	// ErrRange is the cause of a [RangeError] for a range that is invalid or does
	// not fit the log.
	ErrRange = ranges.ErrInvalid
	// ErrNoPartition is the cause of a [RangeError] for a missing topic or
	// partition, unless [ReaderConfig.WaitMissing] is set.
	ErrNoPartition = ranges.ErrNoPartition
	// ErrTopicGone is the cause of a [RangeError] for a topic that was deleted or
	// recreated while it was read.
	ErrTopicGone = ranges.ErrTopicGone
)

// A RangeError says which part of a [Range] cannot be read, and why. Err is or
// wraps one of [ErrRange], [ErrNoPartition], [ErrTopicGone] or
// [ErrTopicUnauthorized].
type RangeError struct {
	Topic     string
	Partition int32 // -1 if the error concerns the whole range
	Err       error
}

func (e *RangeError) Error() string {
	if e.Partition == -1 {
		return fmt.Sprintf("reading %s: %v", e.Topic, e.Err)
	}
	return fmt.Sprintf("reading %s-%d: %v", e.Topic, e.Partition, e.Err)
}

// Unwrap returns the cause.
func (e *RangeError) Unwrap() error { return e.Err }

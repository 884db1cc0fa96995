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

// A Range is partitions of a topic and what of them a [Reader] reads.
type Range struct {
	Topic      string  // required
	Partitions []int32 // nil: all that the topic has, and if the range has no end, those that it gets later, from their beginning
	// From is where to begin. The zero Start is the offset that [ReaderConfig.Group] has committed; where it has none, or there is no Group, the
	// earliest record. An offset that is behind the end of the log is an error, of [ErrRange].
	From callbacks.Start
	To   End // where to end; zero: nowhere
}

// An End says where a range ends: before which record.
type End struct {
	To     To        // the kind of end
	Offset int64     // of ToOffset: that of the first record that is not read any more
	Time   time.Time // of ToTimestamp: the first record with this time or a later one is not read any more
}

// To is a kind of [End].
type To int

// The kinds there are.
const (
	ToNever To = iota // what comes is read as well
	// ToNow is the end of the log when the reader begins: what there is, and no more. Where only committed records are read, what is behind
	// the first record of an open transaction is not there yet.
	ToNow
	// ToTimestamp may be in the future: then the range ends before the first record of that time, or when that time has come, at what there is.
	ToTimestamp
	ToOffset // may be behind the end of the log: then records up to it are waited for
)

func (t To) String() string {
	names := [...]string{"never", "now", "timestamp", "offset"}
	if t < 0 || int(t) >= len(names) {
		return fmt.Sprintf("To(%d)", int(t))
	}
	return names[t]
}

// Check refuses what cannot be meant, such as an offset without ToOffset.
func (e End) Check() error {
	switch {
	case e.To < ToNever || e.To > ToOffset:
		return fmt.Errorf("%s is no kind of end", e.To)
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

// check refuses what cannot be meant, whatever the topic is like.
func (r *Range) check() error {
	wrong := func(partition int32, err error) error {
		return &RangeError{Topic: r.Topic, Partition: partition, Err: fmt.Errorf("%w: %w", ErrRange, err)}
	}
	var errs []error
	if err := topics.CheckName(r.Topic); err != nil {
		return err
	}
	if r.Partitions != nil && len(r.Partitions) == 0 {
		errs = append(errs, wrong(-1, errors.New("the list of partitions is empty; nil is all of them")))
	}
	sorted := slices.Sorted(slices.Values(r.Partitions))
	for i, p := range sorted {
		switch {
		case p < 0:
			errs = append(errs, wrong(p, errors.New("partitions are counted from 0")))
		case i > 0 && sorted[i-1] == p:
			errs = append(errs, wrong(p, errors.New("it is named twice")))
		}
	}
	if err := r.From.Check(); err != nil {
		errs = append(errs, wrong(-1, fmt.Errorf("its beginning: %w", err)))
	}
	if err := r.To.Check(); err != nil {
		errs = append(errs, wrong(-1, fmt.Errorf("its end: %w", err)))
	}
	switch from, to := &r.From, &r.To; {
	case from.From == callbacks.FromOffset && to.To == ToOffset && from.Offset > to.Offset:
		errs = append(errs, wrong(-1, fmt.Errorf("it ends at offset %d, before it begins at %d", to.Offset, from.Offset)))
	case from.From == callbacks.FromTimestamp && to.To == ToTimestamp && from.Time.After(to.Time):
		errs = append(errs, wrong(-1, fmt.Errorf("it ends at %s, before it begins at %s", to.Time.Format(time.RFC3339), from.Time.Format(time.RFC3339))))
	case from.From == callbacks.FromLatest && to.To == ToNow:
		errs = append(errs, wrong(-1, errors.New("nothing is between the latest record and now")))
	}
	return errors.Join(errs...)
}

// overlap refuses partitions that two ranges have.
func overlap(ranges []Range) error {
	var errs []error
	for i := range ranges {
		for j := range ranges[:i] {
			a, b := &ranges[j], &ranges[i]
			if a.Topic != b.Topic {
				continue
			}
			twice := func(p int32) error {
				return &RangeError{Topic: a.Topic, Partition: p, Err: fmt.Errorf("%w: two ranges have it", ErrRange)}
			}
			if a.Partitions == nil || b.Partitions == nil {
				errs = append(errs, twice(-1))
				continue
			}
			has := make(map[int32]bool, len(a.Partitions))
			for _, p := range a.Partitions {
				has[p] = true
			}
			for _, p := range b.Partitions {
				if has[p] {
					errs = append(errs, twice(p))
				}
			}
		}
	}
	return errors.Join(errs...)
}

var (
	// ErrRange is what a [RangeError] is about if no log could have the range, or not the one that there is.
	ErrRange = ranges.ErrInvalid
	// ErrNoPartition is what a [RangeError] is about if the topic or the partition does not exist, and is not to be waited for.
	ErrNoPartition = ranges.ErrNoPartition
	// ErrTopicGone is what a [RangeError] is about if the topic was deleted while it was read, or deleted and made anew.
	ErrTopicGone = ranges.ErrTopicGone
)

// A RangeError says which part of a [Range] cannot be read, and why: Err is, or wraps, [ErrRange], [ErrNoPartition], [ErrTopicGone] or
// [ErrTopicUnauthorized].
type RangeError struct {
	Topic     string
	Partition int32 // -1: all of the range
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

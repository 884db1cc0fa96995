package callbacks

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/strategy"
)

// An Offset is a group's committed offset for a partition, with its metadata.
type Offset struct {
	Offset int64 // the offset of the next record to read, not of the last one read
	// Metadata is an application-defined string. Brokers limit its length to
	// 4096 bytes by default.
	Metadata string
}

// Commit commits offsets for partitions that are being revoked or that the
// member keeps. It returns when the coordinator responds or ctx is done. It is
// safe for concurrent use.
//
// Any error is a [*CommitError] that lists the partitions that failed; the
// other offsets were committed. A partition fails with [ErrNotOwned] if the
// member does not own it. All partitions fail with [ErrEnded] if the callback
// has already returned. If a partition fails with ctx's error, its offset may
// or may not have been committed.
func (r *Revocation) Commit(ctx context.Context, offsets map[strategy.TopicPartition]Offset) error {
	failed := make(map[strategy.TopicPartition]error)
	if r.lost != nil && len(offsets) == 0 { // success would suggest that it is safe to save
		for partition := range Each(r.Removed) {
			failed[partition] = r.lost
		}
	}

	// An invalid offset fails only its own partition.
	owned := set(r.Removed, r.Current)
	valid := make(map[strategy.TopicPartition]Offset, len(offsets))
	for partition, offset := range offsets {
		switch {
		case !owned[partition]:
			failed[partition] = ErrNotOwned
		case offset.Offset < 0:
			failed[partition] = fmt.Errorf("offset %d is negative", offset.Offset)
		default:
			valid[partition] = offset
		}
	}

	// A CommitError names the partitions that failed. Any other error applies
	// to all that were sent.
	if len(valid) > 0 {
		err := r.send(ctx, valid)
		if partial, ok := errors.AsType[*CommitError](err); ok {
			maps.Copy(failed, partial.Failed)
		} else if err != nil {
			for p := range valid {
				failed[p] = err
			}
		}
	}

	if len(failed) == 0 {
		return nil
	}
	return &CommitError{Failed: failed}
}

// send passes validated offsets to CommitFunc.
func (r *Revocation) send(ctx context.Context, offsets map[strategy.TopicPartition]Offset) error {
	switch {
	case r.isEnded():
		return ErrEnded
	case r.CommitFunc == nil:
		return errors.ErrUnsupported
	}
	return r.CommitFunc(ctx, offsets)
}

// A CommitError lists the partitions whose offsets were not committed, each
// with its cause. All other offsets were committed.
type CommitError struct {
	Failed map[strategy.TopicPartition]error
}

func (e *CommitError) Error() string {
	var message strings.Builder
	message.WriteString("not committed: ")

	// Consecutive partitions with the same cause share it, as in "a-0, a-1:
	// cause; b-0: other cause". So a cause is written only once the next one
	// differs.
	lastCause := ""
	for i, p := range e.partitions() {
		cause := e.Failed[p].Error()
		switch {
		case i == 0:
		case cause == lastCause:
			message.WriteString(", ")
		default:
			message.WriteString(": " + lastCause + "; ")
		}
		fmt.Fprintf(&message, "%s-%d", p.Topic, p.Partition)
		lastCause = cause
	}

	message.WriteString(": " + lastCause)
	return message.String()
}

// Unwrap returns the errors in the order of their partitions.
func (e *CommitError) Unwrap() []error {
	errs := make([]error, 0, len(e.Failed))
	for _, p := range e.partitions() {
		errs = append(errs, e.Failed[p])
	}
	return errs
}

// partitions returns the failed partitions, sorted.
func (e *CommitError) partitions() []strategy.TopicPartition {
	return slices.SortedFunc(maps.Keys(e.Failed), strategy.TopicPartition.Compare)
}

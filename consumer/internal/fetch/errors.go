package fetch

import (
	"errors"
	"fmt"

	"github.com/assignkit/assignkit/consumer/internal/fetch/records"
)

var (
	// ErrClosed is returned once the partition or the fetcher is closed.
	ErrClosed = errors.New("fetch: closed")
	// ErrOpen is returned for a partition that is open already.
	ErrOpen = errors.New("fetch: the partition is open already")

	// ErrMissing is the transient error for a missing partition or topic.
	ErrMissing = errors.New("the partition does not exist")
	// ErrNoLeader is the transient error for a partition without a leader.
	ErrNoLeader = errors.New("the partition has no leader")
	// ErrNoRecords means that the leader returns no records although the log
	// has later offsets. The error persists if those records were compacted
	// away.
	ErrNoRecords = errors.New("fetch returned no records")

	// ErrOutOfRange stops a partition under the [Fail] policy if its offset is
	// not in the log.
	ErrOutOfRange = errors.New("the offset is not in the log")
	// ErrTruncated stops a partition under the [Fail] policy if the log has
	// lost records that were already read.
	ErrTruncated = errors.New("the log was truncated")
	// ErrCorrupt stops the reading of a partition whose next records cannot be
	// decoded.
	ErrCorrupt = records.ErrCorrupt
	// ErrTooLarge stops the reading of a partition whose next record batch
	// exceeds a limit.
	ErrTooLarge = records.ErrTooLarge
	// ErrUnauthorized is the transient error for a partition that the user may
	// not read.
	ErrUnauthorized = errors.New("not authorized to read the topic")
)

// A DeletedError says that the offsets from From to below LogStart were deleted
// before they were fetched. See [Fetcher.OpenGapless].
type DeletedError struct{ From, LogStart int64 }

func (e *DeletedError) Error() string {
	return fmt.Sprintf("offset %d was deleted, and the log begins at %d", e.From, e.LogStart)
}

// A PartitionError means that a partition cannot be read any further. It omits
// the partition's name, which the caller already knows.
type PartitionError struct {
	Offset int64 // next offset to read; -1 if unknown
	Err    error
}

func (e *PartitionError) Error() string {
	if e.Offset < 0 {
		return e.Err.Error()
	}
	return fmt.Sprintf("at offset %d: %v", e.Offset, e.Err)
}

// Unwrap returns the cause.
func (e *PartitionError) Unwrap() error { return e.Err }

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

	// ErrMissing is the trouble of a partition that its topic does not have, or whose topic there is not, for now.
	ErrMissing = errors.New("the partition does not exist")
	// ErrNoLeader is the trouble of a partition that nobody leads for now.
	ErrNoLeader = errors.New("the partition has no leader")
	// ErrNoRecords is the trouble of a partition whose leader says that there is more to read, and has nothing: for good if what is left was
	// compacted away, or for now.
	ErrNoRecords = errors.New("fetch returned no records")

	// ErrOutOfRange ends a partition whose offset is not in the log, with [Fail].
	ErrOutOfRange = errors.New("the offset is not in the log")
	// ErrTruncated ends a partition whose log lost records that were read, with [Fail].
	ErrTruncated = errors.New("the log was truncated")
	// ErrCorrupt ends a partition whose next records cannot be decoded.
	ErrCorrupt = records.ErrCorrupt
	// ErrTooLarge ends a partition whose next record batch exceeds a limit.
	ErrTooLarge = records.ErrTooLarge
	// ErrUnauthorized is the trouble of a partition that the user may not read, for now.
	ErrUnauthorized = errors.New("not authorized to read the topic")
)

// A PartitionError ends a partition: it cannot be read any further. It does not name the partition, as whoever is told of it has that.
type PartitionError struct {
	Offset int64 // of the record that would have been next; -1 if that is not known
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

package sqlstate

import (
	"errors"
	"fmt"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/offsetstore"
	"github.com/assignkit/assignkit/strategy"
)

// ErrFenced matches every [*FencedError] with [errors.Is].
var ErrFenced = errors.New("sqlstate: the partition belongs to another member")

// A FencedError rejects a transaction because the member's claim on the
// partition is no longer valid. Either another member has claimed the
// partition, or it was revoked or lost. The transaction was rolled back.
//
// The consumer stops the partition as soon as it learns of the change, and the
// new owner processes the records. A process that was paused in OnAssign can
// also claim a partition after its rightful owner. That owner's Run then ends,
// after about 10 s if it retries, and a restart claims the partition again. If
// the error lasts in a Poll loop or a Sarama handler, or the row is gone,
// restart the member yourself.
type FencedError struct {
	Partition strategy.TopicPartition
	Epoch     int64 // the epoch of this member's claim; 0 if it has none
	Current   int64 // the epoch in the database; 0 if it was not read or the row is gone
}

func (e *FencedError) Error() string {
	partition := name(e.Partition)
	switch {
	case e.Epoch == 0:
		return fmt.Sprintf("sqlstate: this member does not own %s: it was never assigned, or was revoked or lost",
			partition)
	case e.Current == 0:
		return fmt.Sprintf("sqlstate: the row for %s, which this member claimed with epoch %d, no longer exists",
			partition, e.Epoch)
	}
	return fmt.Sprintf("sqlstate: %s was claimed by another member: the stored epoch is %d, this member has %d",
		partition, e.Current, e.Epoch)
}

// Is reports whether target is [ErrFenced] or [callbacks.ErrNotOwned]. The consumer
// therefore never skips or dead-letters the record.
func (e *FencedError) Is(target error) bool {
	// Only a higher epoch proves that another process has claimed the
	// partition.
	if target == offsetstore.ErrSuperseded {
		return e.Current > e.Epoch
	}
	return target == ErrFenced || target == callbacks.ErrNotOwned
}

// misconfigured returns an error that wraps [callbacks.ErrMisconfigured], so
// that the consumer stops instead of retrying.
func misconfigured(format string, args ...any) error {
	return fmt.Errorf("sqlstate: %w: %w", callbacks.ErrMisconfigured, fmt.Errorf(format, args...))
}

var errUnordered = misconfigured("the store needs records in offset order; remove Config.Workers")

// A StoredError rejects records that come before the stored offset, because
// their results would be applied twice. The transaction was rolled back.
//
// The records may have been stored by a commit that seemed to fail. In that
// case the member moves the consumer to Stored, and the error wraps
// [callbacks.ErrRepositioned]. The error also occurs when a partition is read
// again, because its offset was out of range or the application repositioned
// the consumer. To reprocess records on purpose, call [Member.Rewind].
//
// The error for records that a seek delivers again wraps a StoredError too, as
// a Poll loop must treat both alike. Those records are not stored, and the field
// Stored is where reading continues.
type StoredError struct {
	Partition   strategy.TopicPartition
	First, Next int64 // the offset range of the rejected records
	Stored      int64 // offset of the next record to process
}

func (e *StoredError) Error() string {
	return fmt.Sprintf("sqlstate: records %d to %d of %s were already processed: the next offset is %d; call "+
		"Member.Rewind to process them again, or restart once the log has reached that offset",
		e.First, e.Next-1, name(e.Partition), e.Stored)
}

// A BehindError rejects records because earlier records are missing from the
// database. Either the stored offset has decreased, or the database has lost
// the member's claim. This can happen after a failover to a lagging replica, or
// after a backup is restored. The transaction was rolled back.
//
// The member has reloaded its [Claim] from the database. If the member has also
// moved the consumer back to the stored offset, the error wraps
// [callbacks.ErrRepositioned]. If the error does not wrap ErrRepositioned, seek
// to the offset in the Stored field, or restart the consumer. Later records are
// rejected until the lost records are delivered again. If Kafka no longer has
// the lost records, pass the Expected field to [Member.Rewind].
type BehindError struct {
	Partition strategy.TopicPartition
	Stored    int64 // the offset in the database, -1 if there is none
	Expected  int64 // the offset that the member had stored
}

func (e *BehindError) Error() string {
	return fmt.Sprintf("sqlstate: the database lost writes for %s: the stored offset is %d, expected %d; "+
		"the partition must be read again from the stored offset", name(e.Partition), e.Stored, e.Expected)
}

// A readError means that a claim could not be brought up to date with its row.
type readError struct {
	partition strategy.TopicPartition
	cause     error
}

func (e *readError) Error() string {
	return fmt.Sprintf("sqlstate: reading the offset of %s: %v", name(e.partition), e.cause)
}

func (e *readError) Unwrap() error { return e.cause }

// missing is reported as the schema version if the tables do not exist.
const missing = -1

// A SchemaError reports that the tables are missing, or have a schema version
// that this package does not support.
type SchemaError struct {
	Table      string // the table's SQL identifier
	Have, Want int    // schema versions; Have is -1 if the table is missing
}

func (e *SchemaError) Error() string {
	switch {
	case e.Have == missing:
		return fmt.Sprintf("sqlstate: table %s or its version table does not exist; call Store.Create, or run the "+
			"statements that Store.Schema returns", e.Table)
	case e.Have < e.Want:
		return fmt.Sprintf("sqlstate: table %s has schema version %d, but this program needs %d; call Store.Create "+
			"to upgrade it", e.Table, e.Have, e.Want)
	}
	return fmt.Sprintf("sqlstate: table %s has schema version %d, but this program supports only %d; update "+
		"the program", e.Table, e.Have, e.Want)
}

// name formats a partition for messages.
func name(p strategy.TopicPartition) string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

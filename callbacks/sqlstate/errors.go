package sqlstate

import (
	"errors"
	"fmt"

	"github.com/assignkit/assignkit/strategy"
)

// ErrFenced is what every [*FencedError] is.
var ErrFenced = errors.New("sqlstate: the partition is another member's")

// A FencedError refuses a transaction of a member that does not have the partition any more, or not by its claim: another one has claimed it since, or
// it was revoked or lost. The transaction was rolled back. There is nothing to mend: the consumer takes the partition away as
// soon as it hears of that, and the new owner processes the records.
type FencedError struct {
	Partition strategy.TopicPartition
	Epoch     int64 // of this member's claim, 0 if it has none
	Current   int64 // that is in the database, 0 if that was not asked or the row is gone
}

func (e *FencedError) Error() string {
	at := name(e.Partition)
	switch {
	case e.Epoch == 0:
		return fmt.Sprintf("sqlstate: %s is not this member's: it was not assigned, or was taken away since", at)
	case e.Current == 0:
		return fmt.Sprintf("sqlstate: the row of %s, which this member claimed with epoch %d, is gone", at, e.Epoch)
	}
	return fmt.Sprintf("sqlstate: %s was claimed by another member: the epoch is %d, this member's %d", at, e.Current, e.Epoch)
}

// Is reports whether target is [ErrFenced].
func (e *FencedError) Is(target error) bool { return target == ErrFenced }

// A StoredError refuses records that are behind the stored offset, which the transaction's results would count twice. The transaction was rolled back.
//
// If a commit that seemed to fail has stored them, the member tells the consumer
// to continue at Stored, and the error wraps [callbacks.ErrRepositioned].
// Otherwise the partition is read again: because the application went back, for
// which there is [Member.Rewind], or because its offset was out of range.
type StoredError struct {
	Partition   strategy.TopicPartition
	First, Next int64 // of the records
	Stored      int64 // offset of the next record to process
}

func (e *StoredError) Error() string {
	return fmt.Sprintf("sqlstate: records %d to %d of %s are processed already: the next one is %d; to process them again, rewind", e.First, e.Next-1, name(e.Partition), e.Stored)
}

// A BehindError refuses records because earlier ones are missing: the stored
// offset went back, or the database lost the member's claim. Causes are a
// failover to a replica that lags, or a restored backup. The transaction was
// rolled back.
//
// The member has reloaded its [Claim]. If it has also told the consumer to read
// again from there, the error wraps [callbacks.ErrRepositioned]. Otherwise seek
// to Stored, or restart the consumer. Later records are refused until the lost
// ones come again. If Kafka no longer has them, [Member.Rewind] to Expected.
type BehindError struct {
	Partition strategy.TopicPartition
	Stored    int64 // the offset in the database, -1 if there is none
	Expected  int64 // the offset that the member had stored
}

func (e *BehindError) Error() string {
	return fmt.Sprintf("sqlstate: the database lost writes for %s: the stored offset is %d, expected %d; "+
		"the partition must be read again from the stored offset", name(e.Partition), e.Stored, e.Expected)
}

// missing is the version of tables that do not exist.
const missing = -1

// A SchemaError says that the tables are not there, or not those that this version of the package works with.
type SchemaError struct {
	Table      string // its identifier
	Have, Want int    // versions; -1: there is no table
}

func (e *SchemaError) Error() string {
	switch {
	case e.Have == missing:
		return fmt.Sprintf("sqlstate: table %s or its table of versions does not exist; call Store.Create, or run the statements that Store.Schema returns", e.Table)
	case e.Have < e.Want:
		return fmt.Sprintf("sqlstate: table %s is of version %d, this program needs %d; call Store.Create, which brings it up to date", e.Table, e.Have, e.Want)
	}
	return fmt.Sprintf("sqlstate: table %s is of version %d, this program knows %d; update the program", e.Table, e.Have, e.Want)
}

// name is a partition as messages write it.
func name(p strategy.TopicPartition) string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

package databases

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer"
)

func TestSeekIsSeenThroughWrappers(t *testing.T) {
	wrappers := map[string]func(context.Context, *sqlstate.Member, *callbacks.Assignment) error{
		"own context": func(_ context.Context, m *sqlstate.Member, a *callbacks.Assignment) error {
			return callbacks.Chain(m, callbacks.Funcs{}).Assigned(t.Context(), a)
		},
		"own assignment": func(ctx context.Context, m *sqlstate.Member, a *callbacks.Assignment) error {
			own := &callbacks.Assignment{Event: a.Event, Added: a.Added, Committed: a.Committed, SeekFunc: a.SeekFunc}
			return m.Assigned(ctx, own)
		},
	}
	for name, assign := range wrappers {
		t.Run(name, func(t *testing.T) {
			db := openSQLite(t)
			m := db.store(t, sqlstate.Config{}).Member()
			cfg := config(t, cluster(t, "orders"), m, "orders")
			onAssign := func(ctx context.Context, a *callbacks.Assignment) error { return assign(ctx, m, a) }
			cfg.Callbacks = callbacks.Funcs{OnAssign: onAssign, OnRevoke: m.Revoked, OnLost: m.Lost}
			c := newConsumer(t, cfg)

			err := c.RunBatches(t.Context(), func(ctx context.Context, b *consumer.Batch) error {
				defer c.Stop()
				if err := errors.Join(c.Pause(b.At()), b.Messages[0].Seek(fromOffset(0))); err != nil {
					return err
				}
				return m.Do(ctx, b, nothing)
			})

			if got := db.number(t, sumOffsets); got != 0 {
				t.Errorf("the stored offset after a seek to 0 is %d (Run returned %v), want 0", got, err)
			}
		})
	}
}

// A handler under Run may have gathered the records before its message.
func TestSeekBeforeAMessageEndsRun(t *testing.T) {
	m := openSQLite(t).store(t, sqlstate.Config{}).Member()
	c := newConsumer(t, config(t, cluster(t, "orders"), m, "orders"))

	err := c.Run(patient(t), func(ctx context.Context, record *consumer.Message) error {
		if record.Offset < 9 {
			return nil
		}
		defer c.Stop()
		return errors.Join(record.Seek(fromOffset(5)), m.Do(ctx, record, nothing))
	})

	if want := "a seek to offset 5 splits the records"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("Run = %v, want an error with %q", err, want)
	}
}

// An operator replays a partition while its next record is in flight.
func TestRecordInFlightUndoesNoRewind(t *testing.T) {
	for name, test := range map[string]struct {
		seeks bool
		want  error
	}{
		"with a seek":    {seeks: true, want: callbacks.ErrRepositioned},
		"without a seek": {want: callbacks.ErrNotOwned},
	} {
		t.Run(name, func(t *testing.T) {
			db := openSQLite(t)
			m := db.store(t, sqlstate.Config{}).Member()
			c := newConsumer(t, config(t, cluster(t, "orders"), m, "orders"))

			var late error
			err := c.Run(t.Context(), func(ctx context.Context, record *consumer.Message) error {
				if record.At() != orders(0) || record.Offset < 50 {
					return m.Do(ctx, record, nothing)
				}
				defer c.Stop()
				err := errors.Join(c.Pause(orders(0)), m.Rewind(ctx, orders(0), 0))
				if test.seeks {
					err = errors.Join(err, c.Seek(orders(0), earliest))
				}
				late = m.Do(ctx, record, nothing)
				return err
			})

			if (err == nil) != test.seeks || !errors.Is(late, test.want) {
				t.Errorf("Run = %v and Do = %v, want %v, which ends Run only without a seek", err, late, test.want)
			}
			db.wantNumber(t, "SELECT next_offset FROM assignkit_offsets WHERE kafka_partition = 0", 0)
		})
	}
}

// The handler gathers five batches of one record, and passes the last one.
func TestSeekRepeatsNoGatheredBatch(t *testing.T) {
	for name, test := range map[string]struct {
		at, to int64
		ends   bool
	}{
		"before the stored offset":    {at: 10, to: 8, ends: true},
		"into the gathered records":   {at: 12, to: 11, ends: true},
		"to the last gathered record": {at: 14, to: 13, ends: true},
		"to the record in flight":     {at: 12, to: 12},
	} {
		t.Run(name, func(t *testing.T) {
			db := openSQLite(t)
			db.createResults(t)
			m := db.store(t, sqlstate.Config{}).Member()
			cfg := config(t, cluster(t, "orders"), m, "orders")
			cfg.Batch.MaxRecords = 1
			c := newConsumer(t, cfg)

			var gathered []int64
			sought := false
			err := c.RunBatches(patient(t), func(ctx context.Context, b *consumer.Batch) error {
				record := &b.Messages[0]
				switch {
				case b.Partition != 0:
					return nil
				case record.Offset == test.at && !sought:
					sought = true
					return record.Seek(fromOffset(test.to))
				case record.Offset == 99:
					defer c.Stop()
				}

				gathered = append(gathered, record.Offset)
				if len(gathered) < 5 {
					return nil
				}
				defer func() { gathered = nil }()
				return m.Do(ctx, b, func(tx *sql.Tx) (err error) {
					for _, offset := range gathered {
						err = errors.Join(err, insert(tx, "orders-0", offset))
					}
					return err
				})
			})

			if ended := strings.Contains(fmt.Sprint(err), "finished without Do"); ended != test.ends {
				t.Errorf("RunBatches = %v, want an error for the gathered records: %t", err, test.ends)
			}
			db.wantEachOnce(t, db.number(t, sumOffsets))
		})
	}
}

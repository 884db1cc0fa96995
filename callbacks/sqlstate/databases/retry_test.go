package databases

import (
	"context"
	"database/sql"
	"errors"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// A retryingLoop is a Poll loop that gives its records back after a StoredError
// or a BehindError, and retries every other error of Do.
type retryingLoop struct {
	db       *database
	member   *sqlstate.Member
	consumer *consumer.Consumer
}

const loopRecords = 1200

func newRetryingLoop(t *testing.T, store sqlstate.Config) *retryingLoop {
	c := embeddedtest.Start(t, embedded.Options{},
		embedded.Topic{Name: "orders", Partitions: 2, Records: []int{loopRecords / 2}})
	loop := &retryingLoop{db: openSQLite(t)}
	loop.db.SetMaxOpenConns(1) // SQLite waits for locks in real time
	loop.db.createResults(t)
	loop.member = loop.db.store(t, store).Member()

	cfg := config(t, c, loop.member, "orders")
	cfg.Sarama = c.Config("loop")
	cfg.RevokeTimeout = time.Second
	loop.consumer = newConsumer(t, cfg)
	t.Cleanup(func() {
		loop.consumer.GiveBack()
		_ = loop.consumer.Close()
	})
	return loop
}

// run returns once all records are stored or the consumer has ended. It passes
// each batch to store.
func (l *retryingLoop) run(t *testing.T, store consumer.BatchHandler) error {
	for l.db.number(t, countResults) < loopRecords {
		batches, err := l.consumer.Poll(patient(t), 100)
		if err != nil {
			return err
		}

		for _, b := range batches {
			if err := l.retry(t, store, b); err != nil {
				l.consumer.GiveBack()
				break
			}
		}
	}
	return nil
}

// retry returns nil, an error that asks for GiveBack, or the consumer's failure.
func (l *retryingLoop) retry(t *testing.T, store consumer.BatchHandler, b *consumer.Batch) (err error) {
	for range 60 {
		err = store(t.Context(), b)
		if _, givesBack := storedOffset(err); err == nil || givesBack {
			return err
		}

		time.Sleep(time.Second)
		if unready := l.consumer.Ready(); errors.Is(unready, callbacks.ErrMisconfigured) {
			return unready
		}
	}
	t.Fatalf("Do() = %v for a minute, with %d records stored and Ready() = %v; "+
		"want a StoredError, a BehindError or the consumer's end",
		err, l.db.number(t, countResults), l.consumer.Ready())
	return err
}

func TestRetryingLoopGivesBackObsoleteBatch(t *testing.T) {
	seek := func(to callbacks.Start) func(*retryingLoop, *consumer.Batch) error {
		return func(l *retryingLoop, b *consumer.Batch) error { return l.consumer.Seek(b.At(), to) }
	}
	for name, disturb := range map[string]func(*retryingLoop, *consumer.Batch) error{
		"seek to an offset":    seek(fromOffset(0)),
		"seek to the earliest": seek(earliest),
		"partition moves": func(l *retryingLoop, b *consumer.Batch) error {
			err := l.consumer.Subscribe([]string{"other"}, consumer.Pattern{})
			time.Sleep(10 * time.Second) // the revocation gives up on the held records
			return err
		},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			loop := newRetryingLoop(t, sqlstate.Config{})
			disturbed := false

			err := loop.run(t, func(ctx context.Context, b *consumer.Batch) error {
				if !disturbed {
					disturbed = true
					if err := disturb(loop, b); err != nil {
						t.Fatal(err)
					}
				}

				err := inserting(loop.member)(ctx, b)
				if _, givesBack := storedOffset(err); givesBack { // a partition that has moved may now return
					return errors.Join(err, loop.consumer.Subscribe([]string{"orders"}, consumer.Pattern{}))
				}
				return err
			})

			if err != nil {
				t.Errorf("Poll() = %v, want no error", err)
			}
			loop.db.wantEachOnce(t, loopRecords)
		})
	}
}

func TestRetryingLoopEndsAfterMisuse(t *testing.T) {
	for name, test := range map[string]struct {
		topics  []string
		records func(*consumer.Batch) sqlstate.Records
		commits bool
	}{
		"no records":     {records: func(*consumer.Batch) sqlstate.Records { return nil }},
		"reversed span":  {records: func(b *consumer.Batch) sqlstate.Records { return span(b.Partition, 5, 4) }},
		"message":        {records: func(b *consumer.Batch) sqlstate.Records { return &b.Messages[0] }},
		"another topic":  {topics: []string{"other"}},
		"its own commit": {commits: true},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			loop := newRetryingLoop(t, sqlstate.Config{Topics: test.topics})

			err := loop.run(t, func(ctx context.Context, b *consumer.Batch) error {
				var done sqlstate.Records = b
				if test.records != nil {
					done = test.records(b)
				}
				return loop.member.Do(ctx, done, func(tx *sql.Tx) error {
					err := insert(tx, "orders", 0)
					if test.commits {
						err = errors.Join(err, tx.Commit())
					}
					return err
				})
			})

			if !errors.Is(err, callbacks.ErrMisconfigured) {
				t.Errorf("Poll() = %v, want ErrMisconfigured", err)
			}
			if got := loop.db.number(t, countResults); got > 1 {
				t.Errorf("one record has %d results, want at most 1", got)
			}
		})
	}
}

// A context that ends also ends the transaction, which is no misuse.
func TestRetryingLoopOutlastsATimeout(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		loop := newRetryingLoop(t, sqlstate.Config{})
		timedOut := false

		err := loop.run(t, func(ctx context.Context, b *consumer.Batch) error {
			if timedOut {
				return inserting(loop.member)(ctx, b)
			}
			timedOut = true
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			return loop.member.Do(ctx, b, func(*sql.Tx) error {
				time.Sleep(2 * time.Second)
				return nil
			})
		})

		if err != nil {
			t.Errorf("Poll() = %v, want no error", err)
		}
		loop.db.wantEachOnce(t, loopRecords)
	})
}

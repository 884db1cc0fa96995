package databases

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer"
)

// A wrong configuration stops the consumer, and no record is blamed for it.
func TestMisconfigurationIsNoBadRecord(t *testing.T) {
	c := cluster(t, "orders")
	tests := map[string]struct {
		storeTopics []string
		change      func(*consumer.Config, *sqlstate.Member)
		want        string // in the error
	}{
		"workers": {
			change: func(cfg *consumer.Config, m *sqlstate.Member) {
				cfg.Workers = 4
				cfg.Callbacks = callbacks.Chain(callbacks.Timeout(m, time.Minute))
			},
			want: "remove Config.Workers",
		},
		"no callbacks": {
			change: func(cfg *consumer.Config, _ *sqlstate.Member) { cfg.Callbacks = nil },
			want:   "pass it to Config.Callbacks",
		},
		"another topic": {storeTopics: []string{"other"}, want: "does not manage topic"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			m := openSQLite(t).store(t, sqlstate.Config{Topics: test.storeTopics}).Member()
			cfg := config(t, c, m, "orders")
			cfg.Failure = consumer.FailurePolicy{DeadLetter: func(context.Context, *consumer.Message, error) error {
				t.Error("DeadLetter was called, want no call")
				return nil
			}}
			if test.change != nil {
				test.change(&cfg, m)
			}

			client, err := consumer.New(cfg)
			if err == nil {
				err = client.Run(t.Context(), func(ctx context.Context, record *consumer.Message) error {
					return m.Do(ctx, record, nothing)
				})
			}

			if !errors.Is(err, callbacks.ErrMisconfigured) || !strings.Contains(fmt.Sprint(err), test.want) {
				t.Errorf("New or Run = %v, want ErrMisconfigured with %q", err, test.want)
			}
		})
	}
}

func TestSortedBatchStoresItsEnd(t *testing.T) {
	db := openSQLite(t)
	db.createResults(t)
	c := cluster(t, "orders")
	m := db.store(t, sqlstate.Config{}).Member()

	run(t, db, config(t, c, m, "orders"), func(ctx context.Context, b *consumer.Batch) error {
		slices.Reverse(b.Messages)
		return inserting(m)(ctx, b)
	}, 200)

	db.wantEachOnce(t, 200)
}

// DeadLetter gets a single message even from a batch.
func TestDeadLetterMayStoreItsMessage(t *testing.T) {
	db := openSQLite(t)
	db.createResults(t)
	m := db.store(t, sqlstate.Config{}).Member()
	cfg := config(t, cluster(t, "orders"), m, "orders")
	cfg.Failure = consumer.FailurePolicy{}
	cfg.Failure.DeadLetter = func(ctx context.Context, record *consumer.Message, _ error) error {
		return m.Do(ctx, record, func(tx *sql.Tx) error {
			return insert(tx, fmt.Sprint("orders-", record.Partition), record.Offset)
		})
	}

	run(t, db, cfg, func(ctx context.Context, b *consumer.Batch) error {
		if first, next := b.Offsets(); first <= 50 && 50 < next {
			return errors.New("a bad record")
		}
		return inserting(m)(ctx, b)
	}, 200)

	db.wantEachOnce(t, 200)
}

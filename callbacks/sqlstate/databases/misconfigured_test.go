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

func TestMisconfigurationIsNoBadRecord(t *testing.T) {
	c := cluster(t, "orders")
	for cause, set := range map[string]func(*consumer.Config, *sqlstate.Config, func() *sqlstate.Member){
		"remove Config.Workers": func(cfg *consumer.Config, _ *sqlstate.Config, member func() *sqlstate.Member) {
			cfg.Workers, cfg.Callbacks = 4, callbacks.Chain(callbacks.Timeout(member(), time.Minute))
		},
		"pass it to Config.Callbacks": func(cfg *consumer.Config, _ *sqlstate.Config, member func() *sqlstate.Member) {
			member()
			cfg.Callbacks = nil
		},
		"does not manage topic": func(cfg *consumer.Config, own *sqlstate.Config, member func() *sqlstate.Member) {
			own.Topics = []string{"other"}
			cfg.Callbacks = member()
		},
	} {
		t.Run(cause, func(t *testing.T) {
			var own sqlstate.Config
			var m *sqlstate.Member
			cfg := config(t, c, nil, "orders")
			set(&cfg, &own, func() *sqlstate.Member { m = openSQLite(t).store(t, own).Member(); return m })
			cfg.Failure = consumer.FailurePolicy{DeadLetter: func(context.Context, *consumer.Message, error) error {
				t.Error("a record was dead-lettered")
				return nil
			}}
			client, err := consumer.New(cfg)
			if err == nil {
				err = client.Run(t.Context(), func(ctx context.Context, record *consumer.Message) error {
					return m.Do(ctx, record, func(*sql.Tx) error { return nil })
				})
			}
			if !errors.Is(err, callbacks.ErrMisconfigured) || !strings.Contains(fmt.Sprint(err), cause) {
				t.Errorf("Run returned %v", err)
			}
		})
	}
}

func TestSortedBatchStoresItsEnd(t *testing.T) {
	db := openSQLite(t)
	db.results(t)
	c, m := cluster(t, "orders"), db.store(t, sqlstate.Config{}).Member()
	run(t, db, config(t, c, m, "orders"), func(ctx context.Context, b *consumer.Batch) error {
		slices.Reverse(b.Messages)
		return inserting(m)(ctx, b)
	}, 200)
	db.once(t, 200)
}

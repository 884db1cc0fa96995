package databases

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer"
)

// This file tests the transactions that a seek rolls back.

func newConsumer(t *testing.T, cfg consumer.Config) *consumer.Consumer {
	t.Helper()
	c, err := consumer.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// expectError checks that err contains text, or is nil if text is empty.
func expectError(t *testing.T, err error, text string) {
	t.Helper()
	if text == "" && err != nil || !strings.Contains(fmt.Sprint(err), text) {
		t.Fatalf("the member ended with %v, want %q", err, text)
	}
}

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
			cfg := config(t, timedCluster(t), m, "orders")
			onAssign := func(ctx context.Context, a *callbacks.Assignment) error { return assign(ctx, m, a) }
			cfg.Callbacks = callbacks.Funcs{OnAssign: onAssign, OnRevoke: m.Revoked, OnLost: m.Lost}
			c := newConsumer(t, cfg)

			err := c.RunBatches(t.Context(), func(ctx context.Context, b *consumer.Batch) error {
				defer c.Stop()
				if err := errors.Join(c.Pause(b.At()), b.Messages[0].Seek(fromOffset(0))); err != nil {
					return err
				}
				return m.Do(ctx, b, func(*sql.Tx) error { return nil })
			})

			if got := db.number(t, "SELECT coalesce(max(next_offset), 0) FROM assignkit_offsets"); got != 0 {
				t.Errorf("the stored offset after a seek to 0 is %d (Run returned %v), want 0", got, err)
			}
		})
	}
}

// transact stores the records' results in one transaction. Each call of Tx gets
// perCall of them.
func (db *database) transact(ctx context.Context, m *sqlstate.Member, all []sqlstate.Records, perCall int) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()

	for _, r := range all {
		for at, next := r.Offsets(); at < next; at++ {
			if err := insert(tx, fmt.Sprint("orders-", r.At().Partition), at); err != nil {
				return err
			}
		}
	}

	for done := range slices.Chunk(all, perCall) {
		if err := m.Tx(ctx, tx, done...); err != nil {
			return err
		}
	}
	return tx.Commit()
}

func TestSeekIntoATransactionOfMessages(t *testing.T) {
	tests := map[string]struct {
		perCall int   // messages for each call of Tx
		target  int64 // of the seek
	}{
		"a call for each message":             {perCall: 1, target: 80},
		"a call for ten messages":             {perCall: 10, target: 80},
		"one call":                            {perCall: seekRecords, target: 80},
		"one call, split after its first one": {perCall: seekRecords, target: 1},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			eachDatabase(t, func(t *testing.T, db *database) {
				db.createResults(t)
				m := db.store(t, sqlstate.Config{}).Member()
				cfg := config(t, timedCluster(t), m, "orders")
				c := newConsumer(t, cfg)

				repositioned := false
				err := c.RunBatches(t.Context(), func(ctx context.Context, b *consumer.Batch) error {
					if repositioned {
						c.Stop()
					} else if err := c.Seek(b.At(), fromOffset(test.target)); err != nil {
						return err
					}
					repositioned = true

					var all []sqlstate.Records
					for i := range b.Messages {
						all = append(all, &b.Messages[i])
					}
					return db.transact(ctx, m, all, test.perCall)
				})

				expectError(t, err, fmt.Sprintf("a seek to offset %d splits", test.target))
				run(t, db, cfg, inserting(m), seekRecords)
				db.wantEachOnce(t, seekRecords)
			})
		})
	}
}

// A replay is a Poll loop over two partitions. While it holds records of both,
// an operator has one of them processed again.
type replay struct {
	perCall   int    // batches for each call of Tx; with 0, each batch has its own Do
	singly    bool   // each message has its own transaction, with Tx
	gathers   bool   // a transaction also has the batches of the Poll before
	goesOn    bool   // Do is called for the batches after a failed one too
	givesBack bool   // after a StoredError or a BehindError; otherwise it just polls again
	replayed  int    // index of the batch
	splits    bool   // the operator also seeks into the other batch
	want      string // in the loop's error, or "" for none
}

func TestReplayInAPollLoop(t *testing.T) {
	const split = "splits"
	tests := map[string]replay{
		"Do, gives back":               {givesBack: true},
		"Do, gives back a stored one":  {givesBack: true, replayed: 1},
		"Do, goes on and gives back":   {givesBack: true, goesOn: true},
		"Do, goes on and polls":        {goesOn: true},
		"Do, polls after the last":     {replayed: 1},
		"Do, polls after the first":    {want: "GiveBack"},
		"Tx, gives back":               {perCall: 2, givesBack: true},
		"Tx, gives back stored ones":   {singly: true, givesBack: true, replayed: 1},
		"Tx of two polls":              {perCall: 4, gathers: true, givesBack: true, want: "GiveBack"},
		"calls of two polls":           {perCall: 1, gathers: true, givesBack: true, replayed: 1, want: "GiveBack"},
		"Tx, polls":                    {perCall: 2, want: "GiveBack"},
		"Tx, split":                    {perCall: 2, givesBack: true, splits: true, want: split},
		"calls, gives back":            {perCall: 1, givesBack: true, replayed: 1},
		"calls, polls after the first": {perCall: 1, want: "GiveBack"},
		"calls, polls after the last":  {perCall: 1, replayed: 1, want: "GiveBack"},
		"calls, first is split":        {perCall: 1, givesBack: true, replayed: 1, splits: true, want: split},
		"calls, last is split":         {perCall: 1, givesBack: true, splits: true, want: split},
	}
	for name, r := range tests {
		t.Run(name, func(t *testing.T) { eachDatabase(t, r.play) })
	}
}

func (r replay) play(t *testing.T, db *database) {
	db.createResults(t)
	m := db.store(t, sqlstate.Config{}).Member()
	cfg := config(t, cluster(t, "orders"), m, "orders")
	cfg.Failure = consumer.FailurePolicy{}

	expectError(t, r.loop(t, db, m, newConsumer(t, cfg)), r.want)
	if r.want != "" {
		run(t, db, cfg, inserting(m), 200)
	}
	db.wantEachOnce(t, 200)
}

func (r replay) loop(t *testing.T, db *database, m *sqlstate.Member, c *consumer.Consumer) error {
	defer c.Close()
	defer c.GiveBack()

	const rounds = 2 // that have both partitions; the operator acts in the last
	round := 0
	var gathered []*consumer.Batch
	for db.number(t, sumOffsets) < 200 {
		batches, err := c.Poll(t.Context(), 20)
		if err != nil {
			return err
		}
		if round < rounds && len(batches) < 2 {
			c.GiveBack()
			continue
		}
		round++

		if round < rounds && r.gathers {
			gathered = batches
			continue
		}
		if round == rounds {
			r.operate(t, db, m, c, batches)
			batches = append(gathered, batches...)
		}

		err = r.store(t.Context(), db, m, batches)
		if err == nil || !r.givesBack {
			continue
		}

		_, stored := errors.AsType[*sqlstate.StoredError](err)
		if !stored || !errors.Is(err, callbacks.ErrRepositioned) && r.want == "" {
			return fmt.Errorf("the loop would retry for ever: %w", err)
		}
		c.GiveBack()
	}
	return nil
}

func (r replay) operate(t *testing.T, db *database, m *sqlstate.Member, c *consumer.Consumer, held []*consumer.Batch) {
	p := held[r.replayed].At()
	db.exec(t, fmt.Sprintf("DELETE FROM results WHERE place = 'orders-%d'", p.Partition))
	err := errors.Join(c.Pause(p), c.Seek(p, fromOffset(0)), m.Rewind(t.Context(), p, 0), c.Resume(p))
	if other := held[1-r.replayed]; r.splits {
		err = errors.Join(err, c.Seek(other.At(), fromOffset(other.Messages[5].Offset)))
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (r replay) store(ctx context.Context, db *database, m *sqlstate.Member, batches []*consumer.Batch) (err error) {
	if r.perCall > 0 {
		var all []sqlstate.Records
		for _, b := range batches {
			all = append(all, b)
		}
		return db.transact(ctx, m, all, r.perCall)
	}

	for _, b := range batches {
		switch {
		case r.singly:
			for i := 0; i < len(b.Messages) && err == nil; i++ {
				err = db.transact(ctx, m, []sqlstate.Records{&b.Messages[i]}, 1)
			}
		case err == nil || r.goesOn:
			err = errors.Join(err, inserting(m)(ctx, b))
		}
	}
	return err
}

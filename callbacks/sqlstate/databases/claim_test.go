package databases

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/strategy"
)

func TestClaimStartsAtTheStoredOffsetOrElseKafkas(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		store := db.store(t, sqlstate.Config{})
		var parts []strategy.TopicPartition
		for n := range int32(450) { // claiming this many partitions takes several SQL statements
			parts = append(parts, orders(n))
		}

		// Without rows, Kafka's committed offsets decide.
		a := assignment(parts...)
		a.Committed = map[strategy.TopicPartition]callbacks.Offset{orders(1): {Offset: 7}, orders(449): {Offset: 0}}
		first := store.Member()
		if err := first.Assigned(t.Context(), a); err != nil {
			t.Fatal(err)
		}
		starts := a.End()
		wantStart(t, starts, 0, earliest)
		wantStart(t, starts, 1, fromOffset(7))
		wantStart(t, starts, 449, fromOffset(0))
		if c, ok := first.Claim(orders(0)); !ok || c.Epoch != 1 || c.Next != -1 {
			t.Errorf("the first Claim = %+v, %t, want epoch 1, Next -1 and no state", c, ok)
		}

		// From then on, the rows decide, whether Kafka is ahead or behind.
		if err := first.Do(t.Context(), span(2, 0, 20), nothing); err != nil {
			t.Fatal(err)
		}
		a = assignment(orders(1), orders(2))
		a.Committed = map[strategy.TopicPartition]callbacks.Offset{orders(1): {Offset: 100}, orders(2): {Offset: 5}}
		second := store.Member()
		if err := second.Assigned(t.Context(), a); err != nil {
			t.Fatal(err)
		}
		starts = a.End()
		wantStart(t, starts, 1, fromOffset(7))
		wantStart(t, starts, 2, fromOffset(20))
		if c, _ := second.Claim(orders(2)); c.Epoch != 2 || c.Next != 20 {
			t.Errorf("the second Claim = %+v, want epoch 2 and Next 20", c)
		}
	})
}

func TestConfigChoosesTheStartAndTheTopics(t *testing.T) {
	db := openSQLite(t)
	store := db.store(t, sqlstate.Config{Start: fromOffset(3), Topics: []string{"orders"}})
	clicks := strategy.TopicPartition{Topic: "clicks"}
	a := assignment(orders(0), clicks)
	a.Committed = map[strategy.TopicPartition]callbacks.Offset{orders(0): {Offset: 7}}
	m := store.Member()

	if err := m.Assigned(t.Context(), a); err != nil {
		t.Fatal(err)
	}

	if starts := a.End(); starts[orders(0)] != fromOffset(3) || len(starts) != 1 {
		t.Errorf("starts = %+v, want orders at Config.Start, and clicks left alone", starts)
	}

	if err := m.Do(t.Context(), sqlstate.Span{Partition: clicks, Next: 1}, nothing); err == nil {
		t.Error("Do(clicks) = nil, want an error for a topic that the store does not manage")
	}
}

func TestOnlyTheFirstClaimUsesKafkasOffset(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		m := db.store(t, sqlstate.Config{}).Member()

		// A nil map means that the consumer has not fetched offsets.
		a := assignment(orders(0))
		a.Committed = nil
		if err := m.Assigned(t.Context(), a); err == nil {
			t.Error("Assigned without committed offsets = nil, want an error")
		}

		// An offset that is committed after the first claim has no results.
		assign(t, m, orders(0))
		m.Lost(t.Context(), loss(callbacks.LossExpired, orders(0)))
		a = assignment(orders(0))
		a.Committed[orders(0)] = callbacks.Offset{Offset: 100}
		if err := m.Assigned(t.Context(), a); err != nil {
			t.Fatal(err)
		}
		wantStart(t, a.End(), 0, earliest)
	})
}

func TestGroupsShareATableButNoMember(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		store := db.store(t, sqlstate.Config{})
		m, other := store.Member(), store.Member()
		assign(t, m, orders(0))
		if err := m.Do(t.Context(), span(0, 0, 5), nothing); err != nil {
			t.Fatal(err)
		}

		// Another group has its own row for the same partition.
		a := assignment(orders(0))
		a.Group = "another"
		if err := other.Assigned(t.Context(), a); err != nil {
			t.Fatal(err)
		}
		if c, _ := other.Claim(orders(0)); c.Epoch != 1 || c.Next != -1 {
			t.Errorf("the other group's Claim = %+v, want epoch 1 and Next -1", c)
		}
		for _, m := range []*sqlstate.Member{m, other} {
			if err := m.Do(t.Context(), span(0, 5, 6), nothing); err != nil {
				t.Errorf("Do = %v, want no error in either group", err)
			}
		}

		// A Member serves one consumer, and a refusal claims nothing.
		if err := m.Assigned(t.Context(), a); err == nil {
			t.Error("Assigned for another group = nil, want an error")
		}
		if err := m.Assigned(t.Context(), assignment(orders(0), orders(1))); !errors.Is(err, callbacks.ErrHeld) {
			t.Errorf("Assigned of a held partition = %v, want ErrHeld", err)
		}
		if c, ok := m.Claim(orders(1)); ok {
			t.Errorf("Claim(orders-1) after the refusal = %+v, want none", c)
		}

		// The refused consumer still calls OnRevoke or OnLost.
		revoked := m.Revoked(t.Context(), &callbacks.Revocation{Event: a.Event, Removed: a.Added})
		lost := m.Lost(t.Context(), &callbacks.Loss{Event: a.Event, Removed: a.Added, Reason: callbacks.LossDeleted})
		if err := errors.Join(revoked, lost, m.Do(t.Context(), span(0, 6, 7), nothing)); err != nil {
			t.Errorf("after the other group's callbacks: got %v, want the claim to hold", err)
		}
	})
}

// A deleted topic's offset must not apply to a recreated topic.
func TestDeletedTopicLosesItsOffset(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		store := db.store(t, sqlstate.Config{})
		m := store.Member()
		assign(t, m, orders(0), orders(1))
		for n := range int32(2) {
			if err := m.DoState(t.Context(), span(n, 0, 5), keep("kept")); err != nil {
				t.Fatal(err)
			}
		}

		if err := m.Lost(t.Context(), loss(callbacks.LossDeleted, orders(0))); err != nil {
			t.Fatal(err)
		}
		if err := m.Lost(t.Context(), loss(callbacks.LossExpired, orders(1))); err != nil {
			t.Fatal(err)
		}
		starts := assign(t, m, orders(0), orders(1))

		wantStart(t, starts, 0, earliest)
		wantStart(t, starts, 1, fromOffset(5))
		if c, _ := m.Claim(orders(0)); c.Epoch != 2 {
			t.Errorf("Claim = %+v, want epoch 2", c)
		}
		db.wantState(t, "kept")

		// A fenced member must not remove the offset.
		other := store.Member()
		assign(t, other, orders(1))
		if err := m.Lost(t.Context(), loss(callbacks.LossDeleted, orders(1))); err != nil {
			t.Fatal(err)
		}
		db.wantNumber(t, "SELECT next_offset FROM assignkit_offsets WHERE kafka_partition = 1", 5)
	})
}

func TestBlockedClaimEndsWithItsContext(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		store := db.store(t, sqlstate.Config{})
		assign(t, store.Member(), orders(0))
		tx := begin(t, db.DB)
		if _, err := tx.Exec("UPDATE assignkit_offsets SET next_offset = 5"); err != nil {
			t.Fatal(err)
		}

		// The open transaction has locked the row.
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		m := storeOf(t, db.connect(t), db.dialect, sqlstate.Config{}).Member()
		if err := m.Assigned(ctx, assignment(orders(0))); err == nil || ctx.Err() == nil {
			t.Fatalf("Assigned = %v with the context's error %v, want a failure at the deadline", err, ctx.Err())
		}
		if c, ok := m.Claim(orders(0)); ok {
			t.Errorf("Claim after the failure = %+v, want none", c)
		}

		if err := tx.Commit(); err != nil {
			t.Fatal(err)
		}
		wantStart(t, assign(t, m, orders(0)), 0, fromOffset(5))
	})
}

func TestConcurrentClaimsGetDifferentEpochs(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		store := db.store(t, sqlstate.Config{})
		const members = 8
		results := make(chan error, members)
		epochs := make(chan int64, members)

		for range members {
			go func() {
				m := store.Member()
				err := m.Assigned(t.Context(), assignment(orders(0), orders(1), orders(2)))
				c, _ := m.Claim(orders(1))
				epochs <- c.Epoch
				results <- err
			}()
		}

		seen := map[int64]bool{}
		for range members {
			if err := <-results; err != nil {
				t.Errorf("Assigned = %v, want no error", err)
			}
			seen[<-epochs] = true
		}
		if len(seen) != members {
			t.Errorf("epochs = %v, want %d different ones", seen, members)
		}
	})
}

func TestClaimFailsUntilTheTablesExist(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		m := storeOf(t, db.DB, db.dialect, sqlstate.Config{}).Member()

		err := m.Assigned(t.Context(), assignment(orders(0)))
		if e, ok := errors.AsType[*sqlstate.SchemaError](err); !ok || e.Have != -1 {
			t.Errorf("Assigned without tables = %v, want a SchemaError with Have -1", err)
		}

		db.store(t, sqlstate.Config{})
		assign(t, m, orders(0)) // the schema is checked again
	})
}

func TestMemberRefusesBadArguments(t *testing.T) {
	db := openSQLite(t)
	m := db.store(t, sqlstate.Config{}).Member()
	assign(t, m, orders(0))

	for name, records := range map[string]sqlstate.Records{
		"nil":             nil,
		"reversed span":   span(0, 5, 4),
		"negative offset": span(0, -1, 4),
	} {
		if err := m.Do(t.Context(), records, nothing); err == nil {
			t.Errorf("Do(%s) = nil, want an error", name)
		}
	}

	if err := m.Rewind(t.Context(), orders(0), -1); err == nil {
		t.Error("Rewind(-1) = nil, want an error")
	}
}

func TestNewRefusesBadConfigs(t *testing.T) {
	db := openSQLite(t)
	configs := map[string]sqlstate.Config{
		"no dialect":           {},
		"unknown dialect":      {Dialect: "mysql"},
		"NUL in the table":     {Dialect: sqlstate.SQLite, Table: "a\x00b"},
		"table of 56 bytes":    {Dialect: sqlstate.SQLite, Table: fmt.Sprintf("%056d", 0)},
		"empty list of topics": {Dialect: sqlstate.SQLite, Topics: []string{}},
		"invalid start":        {Dialect: sqlstate.SQLite, Start: callbacks.Start{From: 99}},
	}
	for name, cfg := range configs {
		if _, err := sqlstate.New(db.DB, cfg); err == nil {
			t.Errorf("%s: New(%+v) succeeded, want an error", name, cfg)
		}
	}

	if _, err := sqlstate.New(nil, sqlstate.Config{Dialect: sqlstate.SQLite}); err == nil {
		t.Error("New without a database succeeded, want an error")
	}
}

// The log's end moves on, but a later owner must start where the first did.
func TestFirstClaimPinsAStartAtTheEnd(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		store := db.store(t, sqlstate.Config{Start: callbacks.Start{From: callbacks.FromLatest}})
		for _, end := range []int64{40, 50} {
			a := assignment(orders(0))
			a.ListOffsetsFunc = func(
				context.Context, []strategy.TopicPartition, callbacks.Start,
			) (map[strategy.TopicPartition]int64, error) {
				return map[strategy.TopicPartition]int64{orders(0): end}, nil
			}

			if err := store.Member().Assigned(t.Context(), a); err != nil {
				t.Fatal(err)
			}

			wantStart(t, a.End(), 0, fromOffset(40))
		}
	})
}

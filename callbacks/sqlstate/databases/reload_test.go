package databases

import (
	"context"
	"database/sql"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/internal/offsetstore"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// A scriptedConsumer stands in for a Poll loop's consumer of orders-0.
type scriptedConsumer struct {
	position int64
	seeking  bool // the application has sought to the records in flight
}

func (c *scriptedConsumer) CheckSeek(context.Context, offsetstore.Span) (int64, error) {
	if c.seeking {
		return c.position, callbacks.ErrRepositioned
	}
	return 0, nil
}

func (*scriptedConsumer) WatchPoll(offsetstore.ReleaseCheck) []offsetstore.Span { return nil }

func (*scriptedConsumer) Fail(error) {}

func (c *scriptedConsumer) assign(t *testing.T, m *sqlstate.Member) {
	t.Helper()
	a := assignment(orders(0))
	a.SeekFunc = func(_ strategy.TopicPartition, to callbacks.Start) error {
		c.position = to.Offset
		return nil
	}
	if err := m.Assigned(offsetstore.Attach(t.Context(), a, c), a); err != nil {
		t.Fatal(err)
	}
	c.position = a.End()[orders(0)].Offset
}

// delivered is records as a consumer delivers them, so seeks apply to them.
type delivered struct{ sqlstate.Span }

// Whatever fails, the stored count equals the stored offset.
func TestSeededCounts(t *testing.T) {
	for seed := range uint64(tune.Cases(400)) {
		style := []counterStyle{neverReloads, readsClaim, loadsByCodec, keepsNothing}[seed%4]
		playCounts(t, seed, style)
	}
}

func playCounts(t *testing.T, seed uint64, style counterStyle) {
	random := rand.New(rand.NewPCG(seed, 0))
	db := openSQLite(t)
	defer db.Close()
	db.store(t, sqlstate.Config{})
	db.exec(t, "INSERT INTO assignkit_offsets"+
		" VALUES ('test', 'orders', 0, 1, 0, CAST('0' AS BLOB), 'm', 1, CURRENT_TIMESTAMP, NULL)")
	pool, faults := db.faulty(t)
	defer pool.Close()

	var source scriptedConsumer
	var app *counter
	restart := func() {
		app = &counter{pool: pool, member: storeOf(t, pool, db.dialect, sqlstate.Config{}).Member(), style: style}
		faults.losing.Store(false)
		faults.failing.Store(false)
		source.assign(t, app.member)
		if err := app.reload(); err != nil {
			t.Fatal(err)
		}
	}
	restart()

	for step := range 40 {
		fault := random.IntN(12)
		faults.losing.Store(fault == 0)
		faults.failing.Store(fault == 1)
		source.seeking = fault == 2
		if fault == 3 { // back to the end of an earlier batch
			db.exec(t, "UPDATE assignkit_offsets SET next_offset = next_offset / 6 * 3,"+
				" state = CAST(CAST(next_offset / 6 * 3 AS TEXT) AS BLOB)")
		}

		batch := delivered{span(0, source.position, source.position+3)}
		err := app.add(t.Context(), batch)
		switch {
		case err == nil:
			source.position = batch.Next
		case errors.Is(err, callbacks.ErrMisconfigured) && style == neverReloads:
			restart()
		case errors.Is(err, callbacks.ErrMisconfigured):
			t.Fatalf("seed %d, step %d: got %v, want no exit", seed, step, err)
		}

		count := db.number(t, "SELECT CAST(state AS INTEGER) FROM assignkit_offsets")
		if want := db.number(t, "SELECT next_offset FROM assignkit_offsets"); count != want {
			t.Errorf("seed %d, step %d, %s: the stored count = %d, want %d", seed, step, style, count, want)
			return
		}
	}
}

// A write without state can be the one that notices the fault. It neither
// spares the application the reload, nor counts as one.
func TestWriteWithoutStateIsNoReload(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		app := &counter{pool: db.DB, member: db.store(t, sqlstate.Config{}).Member()}
		assignWithSeek(t, app.member)
		if err := app.store(t.Context(), new(span(0, 0, 10)), 10); err != nil {
			t.Fatal(err)
		}
		db.exec(t, "UPDATE assignkit_offsets SET next_offset = 7")

		withoutState := func(s sqlstate.Span) error {
			return app.member.Do(t.Context(), s, func(*sql.Tx) error { return nil })
		}
		if err := withoutState(span(0, 10, 11)); !errors.Is(err, callbacks.ErrRepositioned) {
			t.Fatalf("Do = %v, want ErrRepositioned", err)
		}
		if err := withoutState(span(0, 7, 8)); err != nil {
			t.Fatal(err)
		}

		for _, done := range []sqlstate.Records{new(span(0, 8, 10)), span(0, 8, 10)} {
			if err := app.store(t.Context(), done, 12); !errors.Is(err, callbacks.ErrMisconfigured) {
				t.Errorf("TxState = %v for a %T, want ErrMisconfigured", err, done)
			}
		}
	})
}

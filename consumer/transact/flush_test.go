package transact

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// A resetFixture is a session that owns two partitions. Its transactions are
// due only after an hour.
type resetFixture struct {
	*gathered
	t     *testing.T
	reset callbacks.ResetFunc
}

func newResetFixture(t *testing.T) *resetFixture {
	t.Helper()
	g := newGathered(&Config{Interval: time.Hour, Records: 100, Bytes: 1 << 20})
	a := &callbacks.Assignment{Added: []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0, 1}}}}
	if err := newGuard(&Session{gathered: g, user: callbacks.Funcs{}}).Assigned(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	if a.Resets() == nil {
		t.Fatal("the session did not call OnReset")
	}
	return &resetFixture{gathered: g, t: t, reset: a.Resets()}
}

// addPart buffers the output of one input record for the partition.
func (f *resetFixture) addPart(partition int32) {
	f.t.Helper()
	at := strategy.TopicPartition{Topic: "t", Partition: partition}
	term, err := f.admit(f.t.Context(), at)
	if err == nil {
		err = f.add(&part{at: at, term: term, next: 5, records: 1})
	}
	if err != nil {
		f.t.Fatal(err)
	}
}

// startReset resets the offset of partition 0 in the background. It returns
// once the reset has finished or is blocked.
func (f *resetFixture) startReset(ctx context.Context) <-chan error {
	done := make(chan error, 1)
	go func() { done <- f.reset(ctx, callbacks.Reset{Partition: strategy.TopicPartition{Topic: "t"}, Next: 2}) }()
	synctest.Wait()
	return done
}

// nextAfter checks how long it takes until the next transaction begins.
func (f *resetFixture) nextAfter(want time.Duration) {
	f.t.Helper()
	began := time.Now()
	f.next(f.t.Context())
	if took := time.Since(began); took != want {
		f.t.Errorf("the transaction began after %v, want %v", took, want)
	}
}

func TestFlushWaitsForCommit(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		f := newResetFixture(t)
		f.addPart(0)
		done := f.startReset(t.Context())
		if len(done) != 0 {
			t.Fatal("flush returned before the transaction began")
		}
		f.nextAfter(0)
		synctest.Wait()
		if len(done) != 0 {
			t.Fatal("flush returned during the transaction")
		}
		f.addPart(1) // flush does not wait for other partitions
		f.advance(nil)
		if err := <-done; err != nil {
			t.Error(err)
		}
		f.nextAfter(time.Hour)
	})
}

func TestFlushWakesCommitter(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		f := newResetFixture(t)
		f.addPart(0)
		go func() {
			f.nextAfter(0)
			f.advance(nil)
		}()
		synctest.Wait()
		if err := <-f.startReset(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestFlushEndsWithContext(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		f := newResetFixture(t)
		f.addPart(0)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := <-f.startReset(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want the context's error", err)
		}
	})
}

func TestFlushEndsWhenSessionFails(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		f := newResetFixture(t)
		f.addPart(0)
		done := f.startReset(t.Context())
		f.fail(io.EOF)
		synctest.Wait()
		if len(done) == 0 {
			t.Error("flush still waits, although nothing will be committed")
		}
	})
}

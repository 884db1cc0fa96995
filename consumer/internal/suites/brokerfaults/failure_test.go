package brokerfaults_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func TestPermanentErrorIsNotRetried(t *testing.T) {
	withPolicy(t, 1, func(w *world, s setup) {
		var calls, dead callLog
		s.config.Failure = consumer.FailurePolicy{
			Retries:    -1,
			DeadLetter: func(_ context.Context, m *consumer.Message, _ error) error { dead.add(m); return nil },
		}
		s.handler = func(_ context.Context, m *consumer.Message) error {
			attempt := calls.add(m)
			if attempt != m.Attempt() {
				w.t.Errorf("call %d is attempt %d", attempt, m.Attempt())
			} else if attempt < 3 {
				return errSink
			}
			return fmt.Errorf("decoding: %w", consumer.Permanent(errPoison))
		}
		w.start(s)
		dead.expect(w, 0)
		calls.expect(w, 0, 0, 0)
		w.expectCommitted(at(0), 1)
	})
	if consumer.Permanent(nil) != nil {
		t.Error("Permanent(nil) is an error")
	}
}

func TestNotBeforeIsNoFailure(t *testing.T) {
	tune.Slow(t)
	withPolicy(t, 4, func(w *world, s setup) {
		var calls callLog
		var done atomic.Int64
		s.handler = func(_ context.Context, m *consumer.Message) error {
			calls.add(m)
			if m.Offset == 0 && m.Attempt() <= 3 {
				return consumer.NotBefore(w.began.Add(time.Duration(m.Attempt()) * 10 * time.Minute))
			}
			done.Store(int64(time.Since(w.began) / time.Minute))
			return nil
		}
		a := w.start(s)
		before, after := []int64{0}, []int64{0, 0, 0, 1, 2, 3}
		if s.config.Workers > 0 {
			before, after = []int64{0, 1, 3}, []int64{0, 0, 0, 2}
		}
		calls.expect(w, before...)
		time.Sleep(29 * time.Minute)
		if a.consumer != nil {
			w.must(a.consumer.Ready())
		}
		calls.expect(w, after...)
		w.expectCommitted(at(0), 4)
		if failed := eventsOf[consumer.HandlerFailed](a); len(failed) > 0 || done.Load() != 30 {
			w.t.Errorf("done after %d minutes, with the failures %v", done.Load(), failed)
		}
	})
}

// Even the default policy, which retries nothing, needs a copy of each record.
func TestNotBeforeDeliversTheUnchangedRecord(t *testing.T) {
	withPolicy(t, 1, func(w *world, s setup) {
		var calls callLog
		values := make(chan string, 2)
		s.handler = func(_ context.Context, m *consumer.Message) error {
			calls.add(m)
			values <- string(m.Value)
			clear(m.Value)
			if m.Attempt() == 1 {
				return consumer.NotBefore(time.Time{})
			}
			return nil
		}
		w.start(s)
		calls.expect(w, 0, 0)
		want, got := <-values, <-values
		if got != want {
			w.t.Errorf("the second call's value = %q, want %q", got, want)
		}
	})
}

func TestNotBeforeDelaysNoRevocation(t *testing.T) {
	withPolicy(t, 4, func(w *world, s setup) {
		s.handler = func(context.Context, *consumer.Message) error {
			return consumer.NotBefore(time.Now().Add(time.Hour))
		}
		a := w.start(s)
		time.Sleep(10 * time.Second)
		began := time.Now()
		a.stop()
		if time.Since(began) > 2*time.Second || w.Committed(group, at(0)).Offset > 0 {
			w.t.Errorf("Close took %v and committed %+v", time.Since(began), w.Committed(group, at(0)))
		}
	})
}

func TestNotBeforeInThePastBacksOff(t *testing.T) {
	withPolicy(t, 1, func(w *world, s setup) {
		var calls atomic.Int64
		s.handler = func(context.Context, *consumer.Message) error {
			calls.Add(1)
			return consumer.NotBefore(time.Time{})
		}
		w.start(s)
		time.Sleep(10 * time.Second)
		if calls.Load() < 10 || calls.Load() > 101 {
			w.t.Errorf("%d calls in 10 s", calls.Load())
		}
	})
}

func TestMisconfigurationEndsRun(t *testing.T) {
	wrong := fmt.Errorf("%w: no such table", callbacks.ErrMisconfigured)
	for _, where := range []string{"handler", "DeadLetter"} {
		withPolicy(t, 6, func(w *world, s setup) {
			s.config.Failure = consumer.FailurePolicy{
				Retries: 2, Then: consumer.ThenSkip,
				DeadLetter: func(context.Context, *consumer.Message, error) error {
					return map[string]error{"DeadLetter": wrong}[where]
				},
			}
			s.handler = func(context.Context, *consumer.Message) error {
				return map[string]error{"handler": wrong, "DeadLetter": errSink}[where]
			}
			w.start(s).expectFailure("no such table")
		})
	}
}

func TestPermanentErrorOfOneRecordSparesTheOthers(t *testing.T) {
	withOrders(t, 1, 6, func(w *world) {
		var dead callLog
		cfg := consumer.Config{Failure: consumer.FailurePolicy{Retries: -1}}
		cfg.Failure.DeadLetter = func(_ context.Context, m *consumer.Message, _ error) error { dead.add(m); return nil }
		handle := func(_ context.Context, b *consumer.Batch) (err error) {
			for _, m := range b.Messages {
				if m.Offset == 1 && m.Attempt() < 4 {
					err = errors.Join(err, &consumer.RecordError{Offset: 1, Err: errSink})
				} else if m.Offset == 4 {
					err = errors.Join(err, &consumer.RecordError{Offset: 4, Err: consumer.Permanent(errPoison)})
				}
			}
			return err
		}
		w.start(setup{api: viaBatch, config: cfg, serve: batches(handle)})
		dead.expect(w, 4)
		w.expectCommitted(at(0), 6)
	})
}

func TestNilPointerAsAnErrorEndsRun(t *testing.T) {
	withPolicy(t, 2, func(w *world, s setup) {
		s.config.Failure.Then = consumer.ThenSkip
		s.handler = func(context.Context, *consumer.Message) error { return (*fs.PathError)(nil) }
		w.start(s).expectFailure("nil *fs.PathError")
	})
}

package callbacks_test

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// wantTimeout checks that call fails with ErrTimeout after exactly limit.
func wantTimeout(t *testing.T, limit time.Duration, call func() error) {
	t.Helper()
	began := time.Now()
	err := call()

	if !errors.Is(err, callbacks.ErrTimeout) {
		t.Errorf("the call returned %v, want ErrTimeout", err)
	}
	if took := time.Since(began); took != limit {
		t.Errorf("the call took %v, want %v", took, limit)
	}
}

func TestTimeoutReturnsErrorsAndPanics(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		var calls journal

		failing := callbacks.Timeout(calls.returning("a", io.EOF), time.Second)
		for method, err := range callEach(t.Context(), failing) {
			if !errors.Is(err, io.EOF) {
				t.Errorf("%s = %v, want the callback's error", method, err)
			}
		}

		panicking := callbacks.Timeout(calls.panicking("b", io.EOF), 0)
		for method, err := range callEach(t.Context(), panicking) {
			if _, ok := errors.AsType[*strategy.PanicError](err); !ok {
				t.Errorf("%s = %v, want a PanicError", method, err)
			}
		}

		calls.wantCalls(t, "a+ a- a! b+ b- b!")
	})
}

func TestTimeoutPassesCommitsAndStarts(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		cb := callbacks.Timeout(callbacks.Funcs{
			OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
				if deadline, ok := ctx.Deadline(); !ok || time.Until(deadline) != time.Second {
					t.Errorf("Deadline() = %v, %t, want a second from now", deadline, ok)
				}
				time.Sleep(time.Second / 2)
				return a.SetStart(order(1), callbacks.Start{From: callbacks.FromLatest})
			},
			OnRevoke: func(ctx context.Context, r *callbacks.Revocation) error {
				return r.Commit(ctx, offsets{order(1): {Offset: r.Positions[order(1)]}, order(2): {}})
			},
		}, time.Second)

		a := assignment(1)
		if err := cb.Assigned(t.Context(), a); err != nil {
			t.Errorf("Assigned = %v, want no error", err)
		}
		if got := a.End()[order(1)].From; got != callbacks.FromLatest {
			t.Errorf("orders-1 starts from %v, want latest", got)
		}

		// The member does not own orders-2, so only that commit fails.
		var sent offsets
		r := revocation(1)
		r.Positions = map[strategy.TopicPartition]int64{order(1): 4}
		r.CommitFunc = func(_ context.Context, o offsets) error {
			sent = o
			return nil
		}
		err := cb.Revoked(t.Context(), r)
		if failure, ok := errors.AsType[*callbacks.CommitError](err); !ok || len(failure.Failed) != 1 {
			t.Errorf("Revoked = %v, want a CommitError of one partition", err)
		}
		if sent[order(1)].Offset != 4 {
			t.Errorf("CommitFunc got %v, want offset 4 for orders-1", sent)
		}
	})
}

func TestTimeoutDiscardsStartsIfTheAssignmentHasEnded(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		original := assignment(1)
		cb := callbacks.Timeout(callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			original.End()
			return a.SetStart(order(1), callbacks.Start{From: callbacks.FromLatest})
		}}, time.Second)

		if err := cb.Assigned(t.Context(), original); err != nil {
			t.Errorf("Assigned = %v, want no error", err)
		}

		if got := original.End(); len(got) != 0 {
			t.Errorf("End() = %v, want no starts", got)
		}
	})
}

// Timeout stops waiting for a stuck callback, and the callback's later actions
// have no effect.
func TestTimeoutAbandonsAStuckCallback(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		var results []error // of SetStart
		cb := callbacks.Timeout(callbacks.Funcs{
			OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
				results = append(results, a.SetStart(order(1), callbacks.Start{From: callbacks.FromLatest}))
				time.Sleep(time.Hour)
				results = append(results, a.SetStart(order(1), callbacks.Start{From: callbacks.FromLatest}))
				return io.EOF
			},
		}, time.Second)
		a := assignment(1)

		wantTimeout(t, time.Second, func() error {
			err := cb.Assigned(t.Context(), a)
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("Assigned = %v, want it to wrap context.DeadlineExceeded", err)
			}
			return err
		})
		time.Sleep(2 * time.Hour)
		synctest.Wait()

		// Not even the start offset that was set in time counts.
		if len(results) != 2 || results[0] != nil || !errors.Is(results[1], callbacks.ErrEnded) {
			t.Errorf("the calls of SetStart returned %v, want nil and ErrEnded", results)
		}
		if got := a.End(); len(got) != 0 {
			t.Errorf("End() = %v, want no starts", got)
		}
	})
}

func TestTimeoutRefusesLateCommits(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		var late error
		cb := callbacks.Timeout(callbacks.Funcs{
			OnRevoke: func(ctx context.Context, r *callbacks.Revocation) error {
				time.Sleep(time.Minute)
				late = r.Commit(context.WithoutCancel(ctx), offsets{order(1): {Offset: 3}})
				return nil
			},
		}, time.Second)
		r := revocation(1)
		r.CommitFunc = func(context.Context, offsets) error {
			t.Error("CommitFunc was called after the timeout, want no call")
			return nil
		}

		wantTimeout(t, time.Second, func() error { return cb.Revoked(t.Context(), r) })
		time.Sleep(time.Hour)
		synctest.Wait()

		if !errors.Is(late, callbacks.ErrEnded) {
			t.Errorf("Commit after the timeout = %v, want ErrEnded", late)
		}
	})
}

func TestTimeoutEndsWithTheContext(t *testing.T) {
	stuck := callbacks.Funcs{OnLost: func(context.Context, *callbacks.Loss) error {
		time.Sleep(time.Hour)
		return nil
	}}
	for name, limit := range map[string]time.Duration{"no limit": 0, "longer limit": time.Minute} {
		t.Run("deadline, "+name, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()

				wantTimeout(t, time.Second, func() error { return callbacks.Timeout(stuck, limit).Lost(ctx, loss(1)) })

				time.Sleep(2 * time.Hour) // lets the abandoned call return
			})
		})

		t.Run("cancelled, "+name, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				ctx, cancel := context.WithCancelCause(t.Context())
				time.AfterFunc(time.Second, func() { cancel(io.ErrClosedPipe) })

				wantTimeout(t, time.Second, func() error {
					err := callbacks.Timeout(stuck, limit).Lost(ctx, loss(1))
					if !errors.Is(err, io.ErrClosedPipe) {
						t.Errorf("Lost = %v, want it to wrap the context's cause", err)
					}
					return err
				})

				time.Sleep(2 * time.Hour)
			})
		})
	}
}

func TestTimeoutReturnsGoexitAsAnError(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		cb := callbacks.Timeout(callbacks.Funcs{OnLost: exits[*callbacks.Loss]}, time.Second)

		// The second call would time out if the first still blocked the queue.
		for range 2 {
			err := cb.Lost(t.Context(), loss(1))
			wantErrorText(t, "Lost", err, "callback exited its goroutine without returning")
		}
	})
}

// slowToAssign returns callbacks whose OnAssign ignores its context and sleeps.
// They record each call, with "(ended)" if its context had ended. Calls that
// overlap fail the test.
func slowToAssign(t *testing.T, calls *journal, delay time.Duration) callbacks.Callbacks {
	var running atomic.Int32
	enter := func(ctx context.Context, call string) (leave func()) {
		if n := running.Add(1); n != 1 {
			t.Errorf("%d calls run at once, want 1", n)
		}
		if ctx.Err() != nil {
			call += "(ended)"
		}
		calls.add(call)
		return func() { running.Add(-1) }
	}

	return callbacks.Funcs{
		OnAssign: func(ctx context.Context, _ *callbacks.Assignment) error {
			defer enter(ctx, "assigned")()
			time.Sleep(delay)
			return nil
		},
		OnRevoke: func(ctx context.Context, _ *callbacks.Revocation) error {
			defer enter(ctx, "revoked")()
			return nil
		},
		OnLost: func(ctx context.Context, l *callbacks.Loss) error {
			defer enter(ctx, "lost:"+string(l.Reason))()
			return nil
		},
	}
}

func TestTimeoutWaitsForTheAbandonedCall(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		var calls journal
		cb := callbacks.Timeout(slowToAssign(t, &calls, 1500*time.Millisecond), time.Second)
		wantTimeout(t, time.Second, func() error { return cb.Assigned(t.Context(), assignment(1)) })

		began := time.Now()
		err := cb.Revoked(t.Context(), revocation(1))

		if took := time.Since(began); err != nil || took != time.Second/2 {
			t.Errorf("Revoked = %v after %v, want nil after the 500ms that OnAssign still needed", err, took)
		}
		calls.wantCalls(t, "assigned revoked")
	})
}

func TestTimeoutDeliversLateEventsInOrder(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		var calls journal
		cb := callbacks.Timeout(slowToAssign(t, &calls, 10*time.Second), time.Second)

		// The last three calls time out while they wait for the first.
		wantTimeout(t, time.Second, func() error { return cb.Assigned(t.Context(), assignment(1)) })
		wantTimeout(t, time.Second, func() error { return cb.Revoked(t.Context(), revocation(1)) })
		wantTimeout(t, time.Second, func() error { return cb.Assigned(t.Context(), assignment(1)) })
		wantTimeout(t, time.Second, func() error { return cb.Lost(t.Context(), loss(1)) })

		time.Sleep(time.Minute)
		if err := cb.Revoked(t.Context(), revocation(1)); err != nil {
			t.Errorf("Revoked after the queue has drained = %v, want no error", err)
		}

		// The late revocation arrived as a loss.
		calls.wantCalls(t, "assigned lost:late(ended) assigned(ended) lost:expired(ended) revoked")
	})
}

// A slowContext delays whoever asks for its channel until the other goroutines
// have blocked or returned, as a busy scheduler may.
type slowContext struct{ context.Context }

func (c slowContext) Done() <-chan struct{} {
	synctest.Wait()
	return c.Context.Done()
}

func TestTimeoutPrefersAResultToAnEndedContext(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		// Timeout finds both at once, and a select chooses at random.
		for range 32 {
			ctx, cancel := context.WithCancel(t.Context())
			cb := callbacks.Timeout(callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
				defer cancel()
				return a.SetStart(order(1), callbacks.Start{From: callbacks.FromLatest})
			}}, 0)
			a := assignment(1)

			err := cb.Assigned(slowContext{ctx}, a)

			if got := a.End()[order(1)].From; err != nil || got != callbacks.FromLatest {
				t.Fatalf("Assigned = %v with the start from %v, want nil and latest", err, got)
			}
		}
	})
}

package callbacks_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

var (
	incoming    = strategy.TopicPartition{Topic: "orders", Partition: 1}
	preparation = &callbacks.Preparation{Partition: incoming}
)

func assignIncoming(ctx context.Context, cb callbacks.Callbacks) error {
	return cb.Assigned(ctx, &callbacks.Assignment{Added: strategy.ByTopic([]strategy.TopicPartition{incoming})})
}

// ownPreparer has its own Preparing and Discarded methods. They must be used
// even though the embedded Funcs has a nil OnPrepare.
type ownPreparer struct{ callbacks.Funcs }

func (ownPreparer) Preparing(context.Context, *callbacks.Preparation) error { return errors.New("own") }
func (ownPreparer) Discarded(context.Context, *callbacks.Preparation) error { return nil }

func TestPreparerOfLooksInsideWrappers(t *testing.T) {
	wrap := func(cb callbacks.Callbacks) callbacks.Callbacks {
		chain := callbacks.Chain(callbacks.Funcs{}, callbacks.Timeout(cb, 0))
		return callbacks.Log(chain, slog.New(slog.DiscardHandler))
	}

	for _, cb := range []callbacks.Callbacks{callbacks.Funcs{}, &callbacks.Funcs{}, &callbacks.PartitionState[int]{}} {
		if got := callbacks.PreparerOf(wrap(cb)); got != nil {
			t.Errorf("PreparerOf(a wrapped %T) = %v, want nil", cb, got)
		}
	}

	err := callbacks.PreparerOf(wrap(ownPreparer{})).Preparing(t.Context(), preparation)
	wantErrorText(t, "Preparing", err, "callback 2 of 2: own")
}

func TestChainAndLogPassOnPreparations(t *testing.T) {
	var calls journal
	named := func(name string) callbacks.Funcs {
		return callbacks.Funcs{
			OnPrepare: func(context.Context, *callbacks.Preparation) error {
				calls.add("prepare:" + name)
				panic(name)
			},
			OnDiscard: func(context.Context, *callbacks.Preparation) error {
				calls.add("discard:" + name)
				return nil
			},
		}
	}
	var log strings.Builder
	cb := callbacks.Log(callbacks.Chain(named("a"), named("b")), slog.New(slog.NewTextHandler(&log, nil)))
	preparer := callbacks.PreparerOf(cb)

	if err := preparer.Preparing(t.Context(), preparation); err == nil {
		t.Error("Preparing = nil, want the panics as an error")
	}
	if err := preparer.Discarded(t.Context(), preparation); err != nil {
		t.Errorf("Discarded = %v, want no error", err)
	}

	calls.wantCalls(t, "prepare:a prepare:b discard:b discard:a")
	for _, want := range []string{
		`ERROR msg="preparing a partition failed"`, `INFO msg="prepared partition discarded"`, "orders[1]",
	} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("log = %q, want it to contain %q", log.String(), want)
		}
	}
}

func TestTimeoutWaitsUpToASecondForPrepareBeforeAssign(t *testing.T) {
	tests := map[string]struct{ overrun, wantWait time.Duration }{
		"OnPrepare returns soon": {overrun: time.Millisecond, wantWait: time.Millisecond},
		"OnPrepare hangs":        {overrun: time.Hour, wantWait: time.Second},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				cb := callbacks.Timeout(callbacks.Funcs{OnPrepare: func(context.Context, *callbacks.Preparation) error {
					time.Sleep(time.Minute + test.overrun)
					return nil
				}}, time.Minute)
				err := callbacks.PreparerOf(cb).Preparing(t.Context(), preparation)
				if !errors.Is(err, callbacks.ErrTimeout) {
					t.Errorf("Preparing = %v, want ErrTimeout", err)
				}

				began := time.Now()
				if err := assignIncoming(t.Context(), cb); err != nil || time.Since(began) != test.wantWait {
					t.Errorf("Assigned = %v after %v, want nil after %v", err, time.Since(began), test.wantWait)
				}

				began = time.Now()
				if err := assignIncoming(t.Context(), cb); err != nil || time.Since(began) != 0 {
					t.Errorf("the next Assigned = %v after %v, want nil at once", err, time.Since(began))
				}

				time.Sleep(test.overrun) // lets the abandoned call return
			})
		})
	}
}

func TestAbandonedPrepareLeavesAssignItsLimit(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		release := make(chan struct{})
		defer close(release)
		cb := callbacks.Timeout(callbacks.Funcs{
			OnPrepare: func(context.Context, *callbacks.Preparation) error {
				<-release
				return nil
			},
			OnAssign: func(ctx context.Context, _ *callbacks.Assignment) error { return ctx.Err() },
		}, time.Second/2)
		_ = callbacks.PreparerOf(cb).Preparing(t.Context(), preparation) // this call times out

		// Assigned waits a second for that call, which is twice its own limit.
		if err := assignIncoming(t.Context(), cb); err != nil {
			t.Errorf("Assigned = %v, want no error", err)
		}
	})
}

func TestPartitionStatePrepares(t *testing.T) {
	broken := errors.New("broken")
	tests := map[string]struct {
		prepareErr, catchUpErr error
		late                   bool // the partition is assigned while Prepare runs
		discard                bool
		wantValue              string
		wantDropped            []string
	}{
		"caught up":       {wantValue: "prepared, caught up"},
		"Prepare fails":   {prepareErr: broken, wantValue: "loaded"},
		"CatchUp fails":   {catchUpErr: broken, wantDropped: []string{"prepared"}},
		"discarded":       {discard: true, wantValue: "loaded", wantDropped: []string{"prepared"}},
		"Prepare is late": {late: true, wantValue: "loaded", wantDropped: []string{"prepared"}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				var dropped []string
				state := &callbacks.PartitionState[string]{
					Prepare: func(context.Context, *callbacks.Preparation) (string, error) {
						time.Sleep(time.Second)
						return "prepared", test.prepareErr
					},
					CatchUp: func(
						_ context.Context, _ *callbacks.Assignment, _ strategy.TopicPartition, s string,
					) (string, error) {
						return s + ", caught up", test.catchUpErr
					},
					Load: func(context.Context, *callbacks.Assignment, strategy.TopicPartition) (string, error) {
						return "loaded", nil
					},
					Drop: func(_ strategy.TopicPartition, s string) { dropped = append(dropped, s) },
				}

				var preparing sync.WaitGroup
				preparing.Go(func() {
					err := callbacks.PreparerOf(state).Preparing(t.Context(), preparation)
					if !errors.Is(err, test.prepareErr) {
						t.Errorf("Preparing = %v, want %v", err, test.prepareErr)
					}
				})
				synctest.Wait()
				if !test.late {
					preparing.Wait()
				}
				if got, ok := state.Get(incoming); ok {
					t.Errorf("Get before the assignment = %q, want no value", got)
				}

				if test.discard {
					_ = callbacks.PreparerOf(state).Discarded(t.Context(), preparation)
				}
				err := assignIncoming(t.Context(), state)
				preparing.Wait()

				if !errors.Is(err, test.catchUpErr) {
					t.Errorf("Assigned = %v, want %v", err, test.catchUpErr)
				}
				if got, _ := state.Get(incoming); got != test.wantValue {
					t.Errorf("Get = %q, want %q", got, test.wantValue)
				}
				if !slices.Equal(dropped, test.wantDropped) {
					t.Errorf("dropped %q, want %q", dropped, test.wantDropped)
				}
			})
		})
	}
}

// In a Chain, the call of Prepare may be reached only after the partition was
// assigned. Prepare must then be skipped, or a later assignment would use its
// outdated value.
func TestPartitionStateSkipsPrepare(t *testing.T) {
	state := &callbacks.PartitionState[int]{Prepare: func(context.Context, *callbacks.Preparation) (int, error) {
		t.Error("Prepare was called, want no call")
		return 1, nil
	}}

	err := callbacks.PreparerOf(state).Preparing(t.Context(), preparation)
	if !strings.Contains(fmt.Sprint(err), "CatchUp") {
		t.Errorf("Preparing without CatchUp = %v, want an error that names it", err)
	}

	// A slot is free and the context has ended. A select would choose between
	// the two at random, so one try is not enough.
	state.CatchUp = func(context.Context, *callbacks.Assignment, strategy.TopicPartition, int) (int, error) {
		return 2, nil
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for range 20 {
		if err := callbacks.PreparerOf(state).Preparing(ended, preparation); !errors.Is(err, context.Canceled) {
			t.Errorf("Preparing with an ended context = %v, want context.Canceled", err)
		}
	}
}

// queuedPreparer allows one call of Prepare at a time, for a minute each.
// Prepare ignores its context. It takes an hour for orders-0, and otherwise 40
// seconds.
func queuedPreparer() callbacks.OnPrepare {
	state := &callbacks.PartitionState[int]{Concurrency: 1}
	state.Prepare = func(_ context.Context, p *callbacks.Preparation) (int, error) {
		if p.Partition == order(0) {
			time.Sleep(time.Hour)
		} else {
			time.Sleep(40 * time.Second)
		}
		return 0, nil
	}
	state.CatchUp = func(context.Context, *callbacks.Assignment, strategy.TopicPartition, int) (int, error) {
		return 0, nil
	}
	return callbacks.PreparerOf(callbacks.Timeout(state, time.Minute))
}

func TestQueuedPrepareTimesOutOnlyBehindAHungOne(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		preparer := queuedPreparer()
		prepare := func(partition int32) error {
			return preparer.Preparing(t.Context(), &callbacks.Preparation{Partition: order(partition)})
		}

		// The queued call's minute begins a second after the hung call's ends.
		go func() { _ = prepare(0) }()
		synctest.Wait()
		began := time.Now()
		err := prepare(1)
		if took := time.Since(began); !errors.Is(err, context.DeadlineExceeded) || took != 2*time.Minute+time.Second {
			t.Errorf("Preparing(orders-1) = %v after %v, want context.DeadlineExceeded after 2m1s", err, took)
		}

		// Once that call has returned, waiting is free again. The last of three
		// calls waits for 80 seconds, which is more than its limit.
		time.Sleep(time.Hour)
		var running sync.WaitGroup
		for _, partition := range []int32{2, 3, 4} {
			running.Go(func() {
				if err := prepare(partition); err != nil {
					t.Errorf("Preparing(orders-%d) = %v, want no error", partition, err)
				}
			})
		}
		running.Wait()
	})
}

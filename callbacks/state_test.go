package callbacks_test

import (
	"context"
	"errors"
	"runtime"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// drop records "dropped-PARTITION". It is the Drop of a PartitionState.
func (j *journal) drop(p strategy.TopicPartition, _ int) {
	j.add("dropped-" + strconv.Itoa(int(p.Partition)))
}

func TestZeroPartitionStateHoldsZeroValues(t *testing.T) {
	var state callbacks.PartitionState[int]

	if err := state.Assigned(t.Context(), assignment(1)); err != nil {
		t.Errorf("Assigned = %v, want no error", err)
	}
	if got, ok := state.Get(order(1)); got != 0 || !ok {
		t.Errorf("Get = %d, %t, want 0, true", got, ok)
	}

	if err := state.Assigned(t.Context(), assignment(1)); !errors.Is(err, callbacks.ErrHeld) {
		t.Errorf("a second Assigned = %v, want ErrHeld", err)
	}

	if err := state.Revoked(t.Context(), revocation(1)); err != nil {
		t.Errorf("Revoked = %v, want no error", err)
	}
	if got, ok := state.Get(order(1)); ok {
		t.Errorf("Get after Revoked = %d, want no value", got)
	}
}

func TestPartitionStateLimitsConcurrentLoads(t *testing.T) {
	// There are 20 partitions, and each load takes a second.
	var partitions []int32
	for p := range int32(20) {
		partitions = append(partitions, p)
	}

	tests := map[string]struct {
		concurrency int
		wantPeak    int32
		wantTime    time.Duration
	}{
		"default":                  {wantPeak: 8, wantTime: 3 * time.Second},
		"one":                      {concurrency: 1, wantPeak: 1, wantTime: 20 * time.Second},
		"three":                    {concurrency: 3, wantPeak: 3, wantTime: 7 * time.Second},
		"more than the partitions": {concurrency: 100, wantPeak: 20, wantTime: time.Second},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				var running, peak atomic.Int32
				state := &callbacks.PartitionState[int]{Concurrency: test.concurrency}
				state.Load = func(context.Context, *callbacks.Assignment, strategy.TopicPartition) (int, error) {
					n := running.Add(1)
					for old := peak.Load(); n > old; old = peak.Load() {
						peak.CompareAndSwap(old, n)
					}
					time.Sleep(time.Second)
					running.Add(-1)
					return 1, nil
				}

				began := time.Now()
				if err := state.Assigned(t.Context(), assignment(partitions...)); err != nil {
					t.Errorf("Assigned = %v, want no error", err)
				}

				if took := time.Since(began); took != test.wantTime {
					t.Errorf("Assigned took %v, want %v", took, test.wantTime)
				}
				if got := peak.Load(); got != test.wantPeak {
					t.Errorf("%d loads ran at a time, want %d", got, test.wantPeak)
				}
			})
		})
	}
}

// The deadline passes during the second load, which still counts.
func TestPartitionStateStartsNoLoadAfterTheDeadline(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		state := &callbacks.PartitionState[int]{Concurrency: 1}
		state.Load = func(context.Context, *callbacks.Assignment, strategy.TopicPartition) (int, error) {
			time.Sleep(time.Second)
			return 1, nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
		defer cancel()

		err := state.Assigned(ctx, assignment(1, 2, 3))

		wantErrorText(t, "Assigned", err, "load orders-3: context deadline exceeded")
		if _, ok := state.Get(order(2)); !ok {
			t.Error("Get(orders-2) finds nothing, want the loaded value")
		}
	})
}

func TestGoexitInLoadFailsOnlyItsPartition(t *testing.T) {
	state := &callbacks.PartitionState[int]{}
	state.Load = func(_ context.Context, _ *callbacks.Assignment, p strategy.TopicPartition) (int, error) {
		if p.Partition == 1 {
			runtime.Goexit()
		}
		return 5, nil
	}

	err := state.Assigned(t.Context(), assignment(1, 2))

	wantErrorText(t, "Assigned", err, "load orders-1: callback exited its goroutine without returning")
	if got, _ := state.Get(order(2)); got != 5 {
		t.Errorf("Get(orders-2) = %d, want 5", got)
	}
}

func TestPartitionStateWithoutSaveDropsRevokedValues(t *testing.T) {
	var calls journal
	state := &callbacks.PartitionState[int]{Drop: calls.drop}
	if err := state.Assigned(t.Context(), assignment(1, 2)); err != nil {
		t.Fatal(err)
	}

	if err := state.Revoked(t.Context(), revocation(1)); err != nil {
		t.Errorf("Revoked = %v, want no error", err)
	}

	calls.wantCalls(t, "dropped-1")
}

func TestPartitionStateReturnsAPanicInDrop(t *testing.T) {
	state := &callbacks.PartitionState[int]{Drop: func(strategy.TopicPartition, int) { panic("x") }}
	if err := state.Assigned(t.Context(), assignment(1)); err != nil {
		t.Fatal(err)
	}

	err := state.Lost(t.Context(), loss(1))

	wantErrorText(t, "Lost", err, "drop orders-1: panic: x")
}

// A stuck Save is abandoned. Remaining values are not saved, as another member
// may own their partitions by then.
func TestPartitionStateDropsTheRestAfterASaveTimesOut(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		var calls journal
		state := &callbacks.PartitionState[int]{Concurrency: 1, Drop: calls.drop}
		state.Save = func(context.Context, *callbacks.Revocation, strategy.TopicPartition, int) error {
			time.Sleep(time.Minute)
			calls.add("saved")
			return nil
		}
		cb := callbacks.Timeout(state, time.Second)
		if err := cb.Assigned(t.Context(), assignment(1, 2, 3)); err != nil {
			t.Fatal(err)
		}

		wantTimeout(t, time.Second, func() error { return cb.Revoked(t.Context(), revocation(1, 2)) })
		wantTimeout(t, time.Second, func() error { return cb.Revoked(t.Context(), revocation(3)) })
		time.Sleep(time.Hour)
		synctest.Wait()

		calls.wantCalls(t, "saved dropped-2 dropped-3")
	})
}

package callbacks_test

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// exits is a callback that ends its goroutine, as testing.T.FailNow does.
func exits[A any](context.Context, A) error {
	runtime.Goexit()
	return nil
}

// survives returns f's error, and fails the test if f exits its goroutine.
func survives(t *testing.T, f func() error) error {
	t.Helper()
	result := make(chan error, 1)
	go func() {
		defer close(result)
		result <- f()
	}()

	err, returned := <-result
	if !returned {
		t.Error("the caller's goroutine exited, want the call to return")
	}
	return err
}

func TestGoexitInChainSkipsNoCallback(t *testing.T) {
	ctx := t.Context()
	failure := errors.New("the other callback's error")
	other := callbacks.Funcs{
		OnAssign:  func(context.Context, *callbacks.Assignment) error { return failure },
		OnRevoke:  func(context.Context, *callbacks.Revocation) error { return failure },
		OnLost:    func(context.Context, *callbacks.Loss) error { return failure },
		OnPrepare: func(context.Context, *callbacks.Preparation) error { return failure },
		OnDiscard: func(context.Context, *callbacks.Preparation) error { return failure },
	}
	exiting := callbacks.Funcs{
		OnAssign:  exits[*callbacks.Assignment],
		OnRevoke:  exits[*callbacks.Revocation],
		OnLost:    exits[*callbacks.Loss],
		OnPrepare: exits[*callbacks.Preparation],
		OnDiscard: exits[*callbacks.Preparation],
	}
	var log strings.Builder
	chain := callbacks.Chain(exiting, other, callbacks.Log(exiting, slog.New(slog.NewTextHandler(&log, nil))))

	for method, call := range map[string]func() error{
		"Assigned":  func() error { return chain.Assigned(ctx, &callbacks.Assignment{}) },
		"Revoked":   func() error { return chain.Revoked(ctx, &callbacks.Revocation{}) },
		"Lost":      func() error { return chain.Lost(ctx, &callbacks.Loss{}) },
		"Preparing": func() error { return callbacks.PreparerOf(chain).Preparing(ctx, &callbacks.Preparation{}) },
		"Discarded": func() error { return callbacks.PreparerOf(chain).Discarded(ctx, &callbacks.Preparation{}) },
	} {
		if err := survives(t, call); !errors.Is(err, failure) || strings.Count(err.Error(), "exited") != 2 {
			t.Errorf("%s = %v, want the other callback's error and two exits", method, err)
		}
	}

	if n := strings.Count(log.String(), "level=ERROR"); n != 5 {
		t.Errorf("Log reported %d failures, want 5", n)
	}
}

func TestGoexitInCatchUpDropsPreparedValue(t *testing.T) {
	dropped := 0
	state := &callbacks.PartitionState[int]{
		Prepare: func(context.Context, *callbacks.Preparation) (int, error) { return 1, nil },
		CatchUp: func(ctx context.Context, _ *callbacks.Assignment, _ strategy.TopicPartition, _ int) (int, error) {
			return 0, exits(ctx, 0)
		},
		Drop: func(strategy.TopicPartition, int) { dropped++ },
	}
	p := &callbacks.Preparation{Partition: order(0)}
	if err := callbacks.PreparerOf(state).Preparing(t.Context(), p); err != nil {
		t.Fatal(err)
	}

	err := state.Assigned(t.Context(), &callbacks.Assignment{Added: orders(0)})

	if err == nil {
		t.Error("Assigned = nil, want an error")
	}
	if dropped != 1 {
		t.Errorf("dropped %d values, want 1", dropped)
	}
}

func TestCallbackCannotChangeAnotherOnesArgument(t *testing.T) {
	overwriting := callbacks.Funcs{
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			a.Added[0].Partitions[0] = 9
			a.Current[0].Partitions[0] = 9
			clear(a.Committed)
			return nil
		},
		OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
			r.Removed[0].Partitions[0] = 9
			r.Positions[order(0)] = 9
			return nil
		},
		OnLost: func(_ context.Context, l *callbacks.Loss) error {
			l.Removed[0].Partitions[0] = 9
			return nil
		},
	}
	for name, cb := range map[string]callbacks.Callbacks{
		"Chain":   callbacks.Chain(overwriting),
		"Timeout": callbacks.Timeout(overwriting, 0),
	} {
		t.Run(name, func(t *testing.T) {
			a, r := assignment(0), revocation(0)
			a.Committed = offsets{order(0): {Offset: 3}}
			r.Positions = map[strategy.TopicPartition]int64{order(0): 3}
			l := loss(0)

			err := errors.Join(cb.Assigned(t.Context(), a), cb.Revoked(t.Context(), r), cb.Lost(t.Context(), l))
			if err != nil {
				t.Fatal(err)
			}

			for field, list := range map[string][]strategy.TopicPartitions{
				"Assignment.Added":   a.Added,
				"Assignment.Current": a.Current,
				"Revocation.Removed": r.Removed,
				"Loss.Removed":       l.Removed,
			} {
				if list[0].Partitions[0] != 0 {
					t.Errorf("%s = %v, want orders-0 still", field, list)
				}
			}
			if a.Committed[order(0)].Offset != 3 {
				t.Errorf("Committed = %v, want offset 3 still", a.Committed)
			}
			if r.Positions[order(0)] != 3 {
				t.Errorf("Positions = %v, want offset 3 still", r.Positions)
			}
		})
	}
}

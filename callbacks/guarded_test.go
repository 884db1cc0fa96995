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

func oneOrder() []strategy.TopicPartitions {
	return []strategy.TopicPartitions{{Topic: "orders", Partitions: []int32{0}}}
}

func exits[A any](context.Context, A) error { runtime.Goexit(); return nil }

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
		t.Error("the caller's goroutine exited")
	}
	return err
}

func TestGoexitInChainSkipsNoCallback(t *testing.T) {
	var log strings.Builder
	ctx, failure := t.Context(), errors.New("the other callback's error")
	other := callbacks.Funcs{
		OnAssign:  func(context.Context, *callbacks.Assignment) error { return failure },
		OnRevoke:  func(context.Context, *callbacks.Revocation) error { return failure },
		OnLost:    func(context.Context, *callbacks.Loss) error { return failure },
		OnPrepare: func(context.Context, *callbacks.Preparation) error { return failure },
		OnDiscard: func(context.Context, *callbacks.Preparation) error { return failure },
	}
	exiting := callbacks.Funcs{
		OnAssign: exits[*callbacks.Assignment], OnRevoke: exits[*callbacks.Revocation], OnLost: exits[*callbacks.Loss],
		OnPrepare: exits[*callbacks.Preparation], OnDiscard: exits[*callbacks.Preparation],
	}
	c := callbacks.Chain(exiting, other, callbacks.Log(exiting, slog.New(slog.NewTextHandler(&log, nil))))
	for name, call := range map[string]func() error{
		"assign":  func() error { return c.Assigned(ctx, &callbacks.Assignment{}) },
		"revoke":  func() error { return c.Revoked(ctx, &callbacks.Revocation{}) },
		"lost":    func() error { return c.Lost(ctx, &callbacks.Loss{}) },
		"prepare": func() error { return callbacks.PreparerOf(c).Preparing(ctx, &callbacks.Preparation{}) },
		"discard": func() error { return callbacks.PreparerOf(c).Discarded(ctx, &callbacks.Preparation{}) },
	} {
		if err := survives(t, call); !errors.Is(err, failure) || strings.Count(err.Error(), "exited") != 2 {
			t.Errorf("%s: %v", name, err)
		}
	}
	if n := strings.Count(log.String(), "level=ERROR"); n != 5 {
		t.Errorf("Log reported %d of 5 failures", n)
	}
}

func TestGoexitInCatchUpDropsPreparedValue(t *testing.T) {
	dropped := 0
	s := &callbacks.PartitionState[int]{
		Prepare: func(context.Context, *callbacks.Preparation) (int, error) { return 1, nil },
		CatchUp: func(ctx context.Context, _ *callbacks.Assignment, _ strategy.TopicPartition, _ int) (int, error) {
			return 0, exits(ctx, 0)
		},
		Drop: func(strategy.TopicPartition, int) { dropped++ },
	}
	p := &callbacks.Preparation{Partition: strategy.TopicPartition{Topic: "orders"}}
	if err := callbacks.PreparerOf(s).Preparing(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	if err := s.Assigned(t.Context(), &callbacks.Assignment{Added: oneOrder()}); err == nil || dropped != 1 {
		t.Errorf("Assigned returned %v, and dropped %d values", err, dropped)
	}
}

func TestCallbackCannotChangeAnotherOnesArgument(t *testing.T) {
	at := strategy.TopicPartition{Topic: "orders"}
	meddler := callbacks.Funcs{
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			a.Added[0].Partitions[0], a.Current[0].Partitions[0] = 9, 9
			clear(a.Committed)
			return nil
		},
		OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
			r.Removed[0].Partitions[0], r.Positions[at] = 9, 9
			return nil
		},
		OnLost: func(_ context.Context, l *callbacks.Loss) error { l.Removed[0].Partitions[0] = 9; return nil },
	}
	for _, cb := range []callbacks.Callbacks{callbacks.Chain(meddler), callbacks.Timeout(meddler, 0)} {
		a := &callbacks.Assignment{
			Event: callbacks.Event{Current: oneOrder()}, Added: oneOrder(),
			Committed: map[strategy.TopicPartition]callbacks.Offset{at: {Offset: 3}},
		}
		r := &callbacks.Revocation{Removed: oneOrder(), Positions: map[strategy.TopicPartition]int64{at: 3}}
		l := &callbacks.Loss{Removed: oneOrder()}
		err := errors.Join(cb.Assigned(t.Context(), a), cb.Revoked(t.Context(), r), cb.Lost(t.Context(), l))
		for _, list := range [][]strategy.TopicPartitions{a.Added, a.Current, r.Removed, l.Removed} {
			if err != nil || list[0].Partitions[0] != 0 || a.Committed[at].Offset != 3 || r.Positions[at] != 3 {
				t.Errorf("%T: %v, %v, %v, %v", cb, err, list, a.Committed, r.Positions)
			}
		}
	}
}

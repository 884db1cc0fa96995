package callbacks_test

import (
	"context"
	"log/slog"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/callbacktest"
	"github.com/assignkit/assignkit/strategy"
)

func TestWrappersPassEveryField(t *testing.T) {
	logger := slog.New(slog.DiscardHandler)
	for name, wrap := range map[string]func(callbacks.Callbacks) callbacks.Callbacks{
		"Timeout": func(cb callbacks.Callbacks) callbacks.Callbacks { return callbacks.Timeout(cb, 0) },
		"Chain":   func(cb callbacks.Callbacks) callbacks.Callbacks { return callbacks.Chain(cb) },
		"Log":     func(cb callbacks.Callbacks) callbacks.Callbacks { return callbacks.Log(cb, logger) },
	} {
		app := callbacktest.Expect()
		callbacktest.CallAll(t.Context(), t, wrap(app))
		app.Check(t, "the type's method child or clone, for "+name)
	}
}

func TestLateRevocationSetsEveryField(t *testing.T) {
	app := callbacktest.Expect("OnLost")
	cb := callbacks.Timeout(app, 0)
	ended, cancel := context.WithCancel(t.Context())
	cancel()

	// A revocation whose context has ended arrives as a loss.
	_ = cb.Revoked(ended, callbacktest.Filled[callbacks.Revocation]())
	_ = cb.Assigned(t.Context(), assignment(1)) // waits for the late call

	app.Check(t, "Revocation.asLateLoss")
}

func TestPartitionStatePassesEveryField(t *testing.T) {
	app := callbacktest.Expect("OnAssign", "OnRevoke", "OnPrepare")
	state := &callbacks.PartitionState[int]{
		Prepare: func(ctx context.Context, p *callbacks.Preparation) (int, error) { return 0, app.OnPrepare(ctx, p) },
		CatchUp: func(context.Context, *callbacks.Assignment, strategy.TopicPartition, int) (int, error) {
			return 0, nil
		},
		Load: func(ctx context.Context, a *callbacks.Assignment, _ strategy.TopicPartition) (int, error) {
			return 0, app.OnAssign(ctx, a)
		},
		Save: func(ctx context.Context, r *callbacks.Revocation, _ strategy.TopicPartition, _ int) error {
			return app.OnRevoke(ctx, r)
		},
	}

	callbacktest.CallAll(t.Context(), t, state)

	app.Check(t, "PartitionState")
}

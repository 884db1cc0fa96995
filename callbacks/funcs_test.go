package callbacks_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

func TestLossGoesToOnRevokeWithAnEndedContext(t *testing.T) {
	loss := &callbacks.Loss{
		Group: "billing", Removed: orders(1), Reason: callbacks.LossExpired, Err: io.EOF,
	}
	var got *callbacks.Revocation
	var cause, commitErr error
	cb := callbacks.Funcs{OnRevoke: func(ctx context.Context, r *callbacks.Revocation) error {
		got = r
		cause = context.Cause(ctx)
		commitErr = r.Commit(context.WithoutCancel(ctx), map[strategy.TopicPartition]callbacks.Offset{order(1): {}})
		return nil
	}}

	if err := cb.Lost(t.Context(), loss); err != nil {
		t.Fatalf("Lost() = %v, want nil", err)
	}

	if got == nil || got.Group != "billing" || !reflect.DeepEqual(got.Removed, orders(1)) {
		t.Fatalf("OnRevoke got %+v, want the loss's event and partitions", got)
	}
	if !errors.Is(cause, callbacks.ErrNotOwned) || !errors.Is(cause, io.EOF) ||
		!strings.Contains(cause.Error(), "expired") {
		t.Errorf("context.Cause() = %v, want ErrNotOwned with the loss's reason and error", cause)
	}
	if !errors.Is(commitErr, callbacks.ErrNotOwned) {
		t.Errorf("Commit() = %v, want ErrNotOwned", commitErr)
	}
}

// Positions is empty after a loss, and OnRevoke may save once it has committed
// those.
func TestLossFailsAnEmptyCommit(t *testing.T) {
	var got error
	inner := callbacks.Funcs{OnRevoke: func(ctx context.Context, r *callbacks.Revocation) error {
		got = r.Commit(ctx, nil)
		return got
	}}
	cb := callbacks.Funcs{OnRevoke: callbacks.Chain(inner).Revoked}

	err := cb.Lost(t.Context(), &callbacks.Loss{Removed: orders(1)})

	if !errors.Is(got, callbacks.ErrNotOwned) || err != nil {
		t.Errorf("Commit() = %v and Lost() = %v, want ErrNotOwned and nil", got, err)
	}
}

func TestLossReportsOnlyUnexpectedErrorsOfOnRevoke(t *testing.T) {
	for name, tc := range map[string]struct {
		fail func(context.Context) error
		want error
	}{
		"the context's error": {fail: func(ctx context.Context) error { return fmt.Errorf("save: %w", ctx.Err()) }},
		"its cause":           {fail: context.Cause},
		"another error":       {fail: func(context.Context) error { return io.EOF }, want: io.EOF},
	} {
		t.Run(name, func(t *testing.T) {
			cb := callbacks.Funcs{OnRevoke: func(ctx context.Context, _ *callbacks.Revocation) error {
				return tc.fail(ctx)
			}}

			if err := cb.Lost(t.Context(), &callbacks.Loss{Removed: orders(1)}); !errors.Is(err, tc.want) {
				t.Errorf("Lost() = %v, want %v", err, tc.want)
			}
		})
	}
}

func TestOnLostKeepsALossFromOnRevoke(t *testing.T) {
	cb := callbacks.Funcs{
		OnRevoke: func(context.Context, *callbacks.Revocation) error {
			t.Error("OnRevoke was called, want only OnLost")
			return nil
		},
		OnLost: func(context.Context, *callbacks.Loss) error { return io.EOF },
	}

	if err := cb.Lost(t.Context(), &callbacks.Loss{Removed: orders(1)}); !errors.Is(err, io.EOF) {
		t.Errorf("Lost() = %v, want OnLost's error", err)
	}
}

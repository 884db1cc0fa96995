package callbacks_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

func TestZeroFuncsIgnoresEveryEvent(t *testing.T) {
	for method, err := range callEach(t.Context(), callbacks.Funcs{}) {
		if err != nil {
			t.Errorf("%s = %v, want no error", method, err)
		}
	}
}

func TestChainCleansUpInReverseOrder(t *testing.T) {
	var calls journal
	chain := callbacks.Chain(calls.returning("a", nil), nil, calls.returning("b", nil), calls.returning("c", nil))

	results := callEach(t.Context(), chain)

	for method, err := range results {
		if err != nil {
			t.Errorf("%s = %v, want no error", method, err)
		}
	}
	calls.wantCalls(t, "a+ b+ c+ c- b- a- c! b! a!")
}

func TestChainContinuesAfterErrorsAndPanics(t *testing.T) {
	var calls journal
	errA, errB := errors.New("a failed"), errors.New("b gave way")
	chain := callbacks.Chain(calls.returning("a", errA), calls.panicking("b", errB), calls.returning("c", nil))

	results := callEach(t.Context(), chain)

	want := map[string]string{
		"Assigned": "callback 1 of 3: a failed\ncallback 2 of 3: panic: b gave way",
		"Revoked":  "callback 2 of 3: panic: b gave way\ncallback 1 of 3: a failed",
		"Lost":     "callback 2 of 3: panic: b gave way\ncallback 1 of 3: a failed",
	}
	for method, err := range results {
		wantErrorText(t, method, err, want[method])
		if !errors.Is(err, errA) || !errors.Is(err, errB) {
			t.Errorf("%s = %v, want it to wrap both causes", method, err)
		}

		panicked, ok := errors.AsType[*strategy.PanicError](err)
		if !ok {
			t.Fatalf("%s = %v, want a PanicError", method, err)
		}
		if !strings.Contains(string(panicked.Stack), "helpers_test.go") {
			t.Errorf("%s: stack = %s, want it to lead to the panic in helpers_test.go", method, panicked.Stack)
		}
	}
	calls.wantCalls(t, "a+ b+ c+ c- b- a- c! b! a!")
}

func TestChainKeepsTheLastStart(t *testing.T) {
	startAt := func(offset int64) callbacks.Callbacks {
		return callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			return a.SetStart(order(1), callbacks.Start{From: callbacks.FromOffset, Offset: offset})
		}}
	}
	chain := callbacks.Chain(startAt(3), callbacks.Timeout(startAt(2), time.Minute), callbacks.Funcs{})
	a := assignment(1)

	if err := chain.Assigned(t.Context(), a); err != nil {
		t.Fatal(err)
	}

	if got := a.End()[order(1)].Offset; got != 2 {
		t.Errorf("start offset = %d, want 2, which was set last", got)
	}
}

// All wrappers recover from panics in the same way, so Log stands for them.
func TestWrappersReturnPanicsAsErrors(t *testing.T) {
	wrap := func(cb callbacks.Callbacks) callbacks.Callbacks {
		return callbacks.Log(cb, slog.New(slog.DiscardHandler))
	}
	var calls journal

	t.Run("panic with an error", func(t *testing.T) {
		for method, err := range callEach(t.Context(), wrap(calls.panicking("a", io.ErrUnexpectedEOF))) {
			panicked, ok := errors.AsType[*strategy.PanicError](err)
			if !ok {
				t.Fatalf("%s = %v, want a PanicError", method, err)
			}

			if got := fmt.Sprint(panicked.Value); got != "unexpected EOF" {
				t.Errorf("%s: Value = %s, want unexpected EOF", method, got)
			}
			if len(panicked.Stack) == 0 {
				t.Errorf("%s: Stack is empty, want the panic's", method)
			}
			if !errors.Is(err, io.ErrUnexpectedEOF) {
				t.Errorf("%s = %v, want it to wrap the panic's value", method, err)
			}
		}
	})

	t.Run("error without a panic", func(t *testing.T) {
		for method, err := range callEach(t.Context(), wrap(calls.returning("a", io.EOF))) {
			if !errors.Is(err, io.EOF) {
				t.Errorf("%s = %v, want the callback's error", method, err)
			}
		}
	})

	t.Run("index out of range", func(t *testing.T) {
		cb := wrap(callbacks.Funcs{OnLost: func(_ context.Context, l *callbacks.Loss) error {
			return fmt.Errorf("%d", []int{}[len(l.Removed)])
		}})

		err := cb.Lost(t.Context(), loss(1))

		if _, ok := errors.AsType[runtime.Error](err); !ok {
			t.Errorf("Lost = %v, want a runtime.Error", err)
		}
	})

	t.Run("panic with a string", func(t *testing.T) {
		cb := wrap(callbacks.Funcs{OnLost: func(context.Context, *callbacks.Loss) error { panic("words") }})

		err := cb.Lost(t.Context(), loss(1))

		wantErrorText(t, "Lost", err, "panic: words")
		if cause := errors.Unwrap(err); cause != nil {
			t.Errorf("Unwrap(%v) = %v, want nil", err, cause)
		}
	})
}

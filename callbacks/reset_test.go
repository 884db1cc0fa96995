package callbacks_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// reset returns a function that writes "NAME:PARTITION@NEXT" into the journal
// and returns err.
func (j *journal) reset(name string, err error) callbacks.ResetFunc {
	return func(_ context.Context, r callbacks.Reset) error {
		j.add(fmt.Sprintf("%s:%d@%d", name, r.Partition.Partition, r.Next))
		return err
	}
}

// registering returns callbacks that pass f to OnReset.
func registering(f callbacks.ResetFunc) callbacks.Callbacks {
	return callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error { return a.OnReset(f) }}
}

func TestResetsRunInOrderUntilOneFails(t *testing.T) {
	tests := map[string]struct {
		secondErr error
		want      string
	}{
		"all succeed":  {want: "a:1@7 b:1@7 c:1@7"},
		"second fails": {secondErr: io.EOF, want: "a:1@7 b:1@7"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var calls journal
			a := assignment(1)
			for _, f := range []callbacks.ResetFunc{
				calls.reset("a", nil), nil, calls.reset("b", test.secondErr), calls.reset("c", nil),
			} {
				if err := a.OnReset(f); err != nil {
					t.Fatal(err)
				}
			}
			a.End()

			err := a.Resets()(t.Context(), callbacks.Reset{Partition: order(1), Next: 7})

			if !errors.Is(err, test.secondErr) {
				t.Errorf("the function from Resets returned %v, want %v", err, test.secondErr)
			}
			calls.wantCalls(t, test.want)
		})
	}
}

func TestResetsIsNilWithoutFunctions(t *testing.T) {
	for name, cb := range map[string]callbacks.Callbacks{
		"no call":        callbacks.Funcs{},
		"nil function":   registering(nil),
		"inside Timeout": callbacks.Timeout(callbacks.Funcs{}, 0),
	} {
		a := assignment(1)
		if err := cb.Assigned(t.Context(), a); err != nil {
			t.Errorf("%s: Assigned = %v, want no error", name, err)
		}

		if a.Resets() != nil {
			t.Errorf("%s: Resets() is a function, want nil", name)
		}
	}
}

func TestOnResetFailsAfterEnd(t *testing.T) {
	var calls journal
	a := assignment(1)
	a.End()

	err := a.OnReset(calls.reset("late", nil))

	if !errors.Is(err, callbacks.ErrEnded) {
		t.Errorf("OnReset = %v, want ErrEnded", err)
	}
	if a.Resets() != nil {
		t.Error("Resets() has the rejected function, want nil")
	}
}

func TestWrappersKeepResets(t *testing.T) {
	var calls journal
	state := &callbacks.PartitionState[int]{
		Load: func(_ context.Context, a *callbacks.Assignment, _ strategy.TopicPartition) (int, error) {
			return 0, a.OnReset(calls.reset("state", nil))
		},
	}
	cb := callbacks.Chain(
		registering(calls.reset("first", nil)),
		callbacks.Timeout(registering(calls.reset("timeout", nil)), 0),
		callbacks.Log(registering(calls.reset("log", nil)), slog.New(slog.DiscardHandler)),
		state,
		callbacks.Timeout(callbacks.Chain(
			callbacks.Timeout(registering(calls.reset("nested", nil)), 0),
			registering(calls.reset("last", io.EOF)),
		), 0),
	)
	a := assignment(1)
	if err := cb.Assigned(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	a.End()

	err := a.Resets()(t.Context(), callbacks.Reset{Partition: order(1), Next: 7})

	if !errors.Is(err, io.EOF) {
		t.Errorf("the function from Resets returned %v, want the last function's error", err)
	}
	calls.wantCalls(t, "first:1@7 timeout:1@7 log:1@7 state:1@7 nested:1@7 last:1@7")
}

func TestTimeoutDropsResetsOfLateCallback(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		var calls journal
		release, late := make(chan struct{}), make(chan error)
		cb := callbacks.Timeout(callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			if err := a.OnReset(calls.reset("early", nil)); err != nil {
				t.Error(err)
			}
			<-release
			late <- a.OnReset(calls.reset("late", nil))
			return nil
		}}, time.Second)
		a := assignment(1)

		wantTimeout(t, time.Second, func() error { return cb.Assigned(t.Context(), a) })
		close(release)

		if err := <-late; !errors.Is(err, callbacks.ErrEnded) {
			t.Errorf("OnReset after the timeout = %v, want ErrEnded", err)
		}
		if a.Resets() != nil {
			t.Error("Resets() has a function of the callback that timed out, want nil")
		}
	})
}

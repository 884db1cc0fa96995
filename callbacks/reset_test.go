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
	for _, test := range []struct {
		name string
		err  error // the error that the second function returns
		want string
	}{
		{"all succeed", nil, "a:1@7 b:1@7 c:1@7"},
		{"second fails", io.EOF, "a:1@7 b:1@7"},
	} {
		t.Run(test.name, func(t *testing.T) {
			var j journal
			a := assignment(1)
			for _, f := range []callbacks.ResetFunc{j.reset("a", nil), nil, j.reset("b", test.err), j.reset("c", nil)} {
				if err := a.OnReset(f); err != nil {
					t.Fatal(err)
				}
			}
			a.End()
			if err := a.Resets()(t.Context(), callbacks.Reset{Partition: order(1), Next: 7}); !errors.Is(err,
				test.err) {
				t.Errorf("got error %v, want %v", err, test.err)
			}
			if got := j.String(); got != test.want {
				t.Errorf("got %s, want %s", got, test.want)
			}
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
			t.Errorf("%s: %v", name, err)
		}
		if a.Resets() != nil {
			t.Errorf("%s: Resets is not nil", name)
		}
	}
}

func TestOnResetAfterEnd(t *testing.T) {
	var j journal
	a := assignment(1)
	a.End()
	if err := a.OnReset(j.reset("late", nil)); !errors.Is(err, callbacks.ErrEnded) {
		t.Errorf("got %v, want ErrEnded", err)
	}
	if a.Resets() != nil {
		t.Error("the rejected function was registered")
	}
}

func TestWrappersKeepResets(t *testing.T) {
	var j journal
	state := &callbacks.PartitionState[int]{
		Load: func(_ context.Context, a *callbacks.Assignment, _ strategy.TopicPartition) (int, error) {
			return 0, a.OnReset(j.reset("state", nil))
		},
	}
	cb := callbacks.Chain(
		registering(j.reset("first", nil)),
		callbacks.Timeout(registering(j.reset("timeout", nil)), 0),
		callbacks.Log(registering(j.reset("log", nil)), slog.New(slog.DiscardHandler)),
		state,
		callbacks.Timeout(callbacks.Chain(
			callbacks.Timeout(registering(j.reset("nested", nil)), 0),
			registering(j.reset("last", io.EOF)),
		), 0),
	)
	a := assignment(1)
	if err := cb.Assigned(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	a.End()
	if err := a.Resets()(t.Context(), callbacks.Reset{Partition: order(1), Next: 7}); !errors.Is(err, io.EOF) {
		t.Errorf("got %v, want the last function's error", err)
	}
	if got, want := j.String(), "first:1@7 timeout:1@7 log:1@7 state:1@7 nested:1@7 last:1@7"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestTimeoutDropsResetsOfLateCallback(t *testing.T) {
	bubble(t, func(t *testing.T) {
		var j journal
		release, late := make(chan struct{}), make(chan error)
		cb := callbacks.Timeout(callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			if err := a.OnReset(j.reset("early", nil)); err != nil {
				t.Error(err)
			}
			<-release
			late <- a.OnReset(j.reset("late", nil))
			return nil
		}}, time.Second)
		a := assignment(1)
		wantTimeout(t, time.Second, func() error { return cb.Assigned(t.Context(), a) })
		close(release)
		if err := <-late; !errors.Is(err, callbacks.ErrEnded) {
			t.Errorf("OnReset after the timeout: got %v, want ErrEnded", err)
		}
		if a.Resets() != nil {
			t.Error("a function of the callback that timed out was registered")
		}
	})
}

package callbacks_test

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
)

func billing(current ...int32) callbacks.Event {
	return callbacks.Event{Group: "billing", Member: "billing-1", Generation: 7, Current: orders(current...)}
}

func assignment(added ...int32) *callbacks.Assignment {
	return &callbacks.Assignment{Event: billing(added...), Added: orders(added...)}
}

func revocation(removed ...int32) *callbacks.Revocation {
	return &callbacks.Revocation{Event: billing(), Removed: orders(removed...)}
}

func loss(removed ...int32) *callbacks.Loss {
	return &callbacks.Loss{Event: billing(), Removed: orders(removed...), Reason: callbacks.LossExpired}
}

// A journal records events in order.
type journal struct {
	mu    sync.Mutex
	lines []string
}

func (j *journal) add(line string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, line)
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return strings.Join(j.lines, " ")
}

// returning returns callbacks that record "NAME+" on assignment, "NAME-" on
// revocation and "NAME!" on loss. Each callback then returns err.
func (j *journal) returning(name string, err error) callbacks.Callbacks {
	return j.recording(name, func() error { return err })
}

// panicking is like returning, but each callback panics with err.
func (j *journal) panicking(name string, err error) callbacks.Callbacks {
	return j.recording(name, func() error { panic(err) })
}

func (j *journal) recording(name string, finish func() error) callbacks.Callbacks {
	record := func(sign string) error {
		j.add(name + sign)
		return finish()
	}
	return callbacks.Funcs{
		OnAssign: func(context.Context, *callbacks.Assignment) error { return record("+") },
		OnRevoke: func(context.Context, *callbacks.Revocation) error { return record("-") },
		OnLost:   func(context.Context, *callbacks.Loss) error { return record("!") },
	}
}

// wantCalls checks all that the journal has recorded.
func (j *journal) wantCalls(t *testing.T, want string) {
	t.Helper()
	if got := j.String(); got != want {
		t.Errorf("calls = %q, want %q", got, want)
	}
}

// callEach assigns, revokes and loses orders-1, in this order. It returns the
// results by the name of the method.
func callEach(ctx context.Context, cb callbacks.Callbacks) map[string]error {
	results := map[string]error{}
	results["Assigned"] = cb.Assigned(ctx, assignment(1))
	results["Revoked"] = cb.Revoked(ctx, revocation(1))
	results["Lost"] = cb.Lost(ctx, loss(1))
	return results
}

// wantErrorText checks the whole text of a call's error. If want is empty, the
// call must have succeeded.
func wantErrorText(t *testing.T, call string, err error, want string) {
	t.Helper()
	switch {
	case want == "" && err != nil:
		t.Errorf("%s = %v, want no error", call, err)
	case want != "" && (err == nil || err.Error() != want):
		t.Errorf("%s = %v, want the error %q", call, err, want)
	}
}

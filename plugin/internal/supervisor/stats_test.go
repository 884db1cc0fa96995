package supervisor

import (
	"errors"
	"fmt"
	"testing"

	"github.com/assignkit/assignkit/internal/pluginerr"
)

// A failed start is counted under its most specific cause.
func TestFailuresAreCountedByCause(t *testing.T) {
	tests := []struct {
		err  error
		want Causes
	}{
		{err: fmt.Errorf("%w: no such file", pluginerr.ErrNotFound), want: Causes{Refused: 1}},
		{err: newFailure("p", "start", pluginerr.ErrNotLocked, ""), want: Causes{Refused: 1}},
		{err: fmt.Errorf("%w: its sha256 is another", pluginerr.ErrChanged), want: Causes{Refused: 1}},
		{err: pluginerr.ErrUnsafe, want: Causes{Refused: 1}},
		{err: fmt.Errorf("%w: %w", pluginerr.ErrStart, pluginerr.ErrCrashed), want: Causes{Start: 1}},
		{err: fmt.Errorf("%w: signal: killed", pluginerr.ErrCrashed), want: Causes{Crash: 1}},
		{err: pluginerr.ErrUnresponsive, want: Causes{Unresponsive: 1}},
		{err: pluginerr.ErrTooLarge, want: Causes{Answer: 1}},
		{err: errors.New("something else"), want: Causes{Other: 1}},
	}

	for _, c := range tests {
		var got Causes
		got.count(c.err)
		if got != c.want {
			t.Errorf("count(%v) = %+v, want %+v", c.err, got, c.want)
		}
	}
}

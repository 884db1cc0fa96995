package plugin

import (
	"errors"
	"fmt"
	"testing"
)

// A failed start is counted under its most specific cause.
func TestFailuresAreCountedByCause(t *testing.T) {
	tests := []struct {
		err  error
		want Causes
	}{
		{err: fmt.Errorf("%w: no such file", ErrNotFound), want: Causes{Refused: 1}},
		{err: &Error{Plugin: "p", Op: "start", Err: ErrNotLocked}, want: Causes{Refused: 1}},
		{err: fmt.Errorf("%w: its sha256 is another", ErrChanged), want: Causes{Refused: 1}},
		{err: ErrUnsafe, want: Causes{Refused: 1}},
		{err: fmt.Errorf("%w: %w", ErrStart, ErrCrashed), want: Causes{Start: 1}},
		{err: fmt.Errorf("%w: signal: killed", ErrCrashed), want: Causes{Crash: 1}},
		{err: ErrUnresponsive, want: Causes{Unresponsive: 1}},
		{err: ErrTooLarge, want: Causes{Answer: 1}},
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

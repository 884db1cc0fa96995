package callbacks

import "github.com/assignkit/assignkit/internal/guard"

// protect returns f's error, panic or runtime.Goexit as an error.
func protect(f func() error) error {
	err := guard.Call(func() error { return enter(f) })
	if err == guard.ErrExited { //nolint:errorlint // a wrapped ErrExited is an ordinary error that f returned
		return errExited
	}
	return err
}

// enter calls f, and serves as a marker on the call stack. The consumer's Close
// looks for this marker, so that a callback that calls Close does not wait for
// itself.
func enter(f func() error) error { return f() }

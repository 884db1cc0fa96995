package callbacks

import "github.com/assignkit/assignkit/internal/guard"

// protect returns f's error, panic or runtime.Goexit as an error.
func protect(f func() error) error {
	err := guard.Call(func() error { return enter(f) })
	if err == guard.ErrExited { //nolint:errorlint // a wrapped one was returned
		return errExited
	}
	return err
}

// enter calls f. The consumer's Close looks for enter on the call stack, so
// that a callback that calls Close does not wait for itself.
func enter(f func() error) error { return f() }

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

// enter calls f. The consumer's Close looks for this function on its stack, so
// that it does not wait for a callback that calls it.
func enter(f func() error) error { return f() }

// Package cmdutil has what all commands share: checks of their arguments, and
// the errors from which package cli chooses an exit code.
package cmdutil

import "fmt"

// A UsageError says that the command line itself is wrong, whatever the files it names contain.
type UsageError struct{ Err error }

func (e *UsageError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *UsageError) Unwrap() error { return e.Err }

// Usage makes a [*UsageError] from a format.
func Usage(format string, args ...any) error {
	return &UsageError{Err: fmt.Errorf(format, args...)}
}

// An AssertionError reports that a check requested by the user failed.
type AssertionError struct{ Text string }

func (e *AssertionError) Error() string { return e.Text }

// Assertion makes an [*AssertionError] from a format.
func Assertion(format string, args ...any) error {
	return &AssertionError{Text: fmt.Sprintf(format, args...)}
}

// Package cmdutil provides the argument checks that commands share, and the
// error types from which package cli chooses an exit code.
package cmdutil

import "fmt"

// A UsageError reports an invalid command line, as opposed to invalid file
// contents.
type UsageError struct{ Err error }

func (e *UsageError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *UsageError) Unwrap() error { return e.Err }

// Usage returns a [*UsageError] with a formatted message.
func Usage(format string, args ...any) error {
	return &UsageError{Err: fmt.Errorf(format, args...)}
}

// An AssertionError reports that a check requested by the user failed.
type AssertionError struct{ Text string }

func (e *AssertionError) Error() string { return e.Text }

// Assertion returns an [*AssertionError] with a formatted message.
func Assertion(format string, args ...any) error {
	return &AssertionError{Text: fmt.Sprintf(format, args...)}
}

// An ExitError passes on a child process's exit code, without a message.
type ExitError struct{ Code int }

func (e *ExitError) Error() string { return fmt.Sprintf("exit status %d", e.Code) }

package cmdutil

import "fmt"

// An ExitError passes on a child process's exit code, without a message.
type ExitError struct{ Code int }

func (e *ExitError) Error() string { return fmt.Sprintf("exit status %d", e.Code) }

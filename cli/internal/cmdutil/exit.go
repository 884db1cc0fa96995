package cmdutil

import "fmt"

// An ExitError says that the program is to end with the exit code of another one, which has said itself what there was to say.
type ExitError struct{ Code int }

func (e *ExitError) Error() string { return fmt.Sprintf("exit status %d", e.Code) }

//go:build !windows

package cli

import (
	"io"
	"syscall"
)

// closedPipe lists the errors from writing to a pipe without a reader. On
// standard output, such a write kills the process with SIGPIPE instead. A shell
// reports exit code 141 in both cases.
var closedPipe = []error{syscall.EPIPE, io.ErrClosedPipe}

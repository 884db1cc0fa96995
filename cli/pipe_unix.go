//go:build !windows

package cli

import (
	"io"
	"syscall"
)

// closedPipe lists the errors from writing to a pipe without a reader.
var closedPipe = []error{syscall.EPIPE, io.ErrClosedPipe}

package cli

import (
	"io"
	"syscall"
)

// closedPipe lists the errors from writing to a pipe without a reader. The
// numbers are ERROR_BROKEN_PIPE and ERROR_NO_DATA.
var closedPipe = []error{syscall.EPIPE, syscall.Errno(109), syscall.Errno(232), io.ErrClosedPipe}

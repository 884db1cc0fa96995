package cli

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
)

// A pipeWatcher is an output stream that interrupts the command if it finds its
// pipe closed. Commands ignore many write errors, and would otherwise run on.
type pipeWatcher struct {
	ctx   context.Context
	abort context.CancelCauseFunc // of ctx
	out   io.Writer
}

// Write implements [io.Writer]. After the interrupt it writes nothing, so that
// the command does not report its end on the other stream.
func (w pipeWatcher) Write(p []byte) (int, error) {
	if cause := context.Cause(w.ctx); isClosedPipe(cause) {
		return 0, cause
	}

	n, err := w.out.Write(p)
	if failure := (&iostreams.WriteError{Err: err}); isClosedPipe(failure) {
		w.abort(failure)
	}
	return n, err
}

// isClosedPipe says whether the output failed because nobody reads it any more.
func isClosedPipe(err error) bool {
	write, ok := errors.AsType[*iostreams.WriteError](err)
	return ok && slices.ContainsFunc(closedPipe, func(closed error) bool { return errors.Is(write.Err, closed) })
}

package process

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/plugin/internal/logs"
)

// A Verdict classifies the state of a plugin process after a failed call.
type Verdict int

// The states of a process.
const (
	Answered  Verdict = iota // the process responded and is healthy
	Abandoned                // the caller cancelled, and the process may still be busy
	Useless                  // the process crashed, hung or sent an invalid response
)

// ClassifyFailure returns the state in which a failed call leaves the process,
// and the error to report.
func (p *Process) ClassifyFailure(ctx context.Context, err error) (Verdict, error) {
	cleaned := cleanStatus(err)
	deadline, bounded := ctx.Deadline()
	switch code := status.Code(err); {
	case errors.Is(ctx.Err(), context.Canceled):
		return Abandoned, ctx.Err()
	case ctx.Err() != nil:
		return Useless, fmt.Errorf("%w: %w", pluginerr.ErrUnresponsive, ctx.Err())

	// The plugin can end the call at its deadline before ctx's timer has run.
	case (code == codes.DeadlineExceeded || code == codes.Canceled) && bounded && !time.Now().Before(deadline):
		return Useless, fmt.Errorf("%w: %w", pluginerr.ErrUnresponsive, context.DeadlineExceeded)

	// Canceled means that the application closed a dead process's connection.
	case code == codes.Unavailable, code == codes.Canceled && fromGRPCClient(cleaned.Error()):
		if exit := p.runner.awaitExitStatus(ctx); exit != "" {
			return Useless, fmt.Errorf("%w: %s", pluginerr.ErrCrashed, exit)
		}
		return Useless, fmt.Errorf("%w: the connection broke: %w", pluginerr.ErrCrashed, cleaned)

	// The call timed out in the plugin before it did in the application. The
	// plugin's assignor may still be running. The last error is only for
	// errors.Is.
	case code == codes.DeadlineExceeded, code == codes.Canceled:
		return Useless, fmt.Errorf("%w: %w%.0w", pluginerr.ErrUnresponsive, cleaned, context.DeadlineExceeded)

	case code == codes.ResourceExhausted:
		return Useless, fmt.Errorf("%w: %w", pluginerr.ErrTooLarge, cleaned)
	case code == codes.Internal && fromGRPCClient(cleaned.Error()):
		// The application could not read the response. The same code from the
		// plugin, as for a recovered panic, is an ordinary error response.
		return Useless, fmt.Errorf("%w: %w", pluginerr.ErrAnswer, cleaned)
	case errors.Is(err, pluginerr.ErrAnswer):
		return Useless, err
	}

	// Python survives a failed allocation, and reports it as an error.
	return Answered, fmt.Errorf("%w%s", cleaned, p.runner.memoryHint(cleaned.Error()))
}

// fromGRPCClient reports whether the application's gRPC client, not the plugin,
// created an error.
func fromGRPCClient(text string) bool {
	return strings.HasPrefix(text, "grpc: ") || strings.HasPrefix(text, "cardinality violation") ||
		text == io.ErrUnexpectedEOF.Error()
}

// cleanStatus strips the gRPC prefix from an error.
func cleanStatus(err error) error {
	if st, ok := status.FromError(err); ok {
		return errors.New(logs.Printable(st.Message(), logs.MessageSize))
	}
	return err
}

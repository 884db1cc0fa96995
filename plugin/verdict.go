package plugin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// A verdict classifies the state of a plugin process after a failed call.
type verdict int

const (
	verdictAnswered  verdict = iota // the process responded and is healthy
	verdictAbandoned                // the caller cancelled, and the process may still be busy
	verdictUseless                  // the process crashed, hung or sent an invalid response
)

// classifyFailure returns the state in which a failed call leaves the process,
// and the error to report.
func classifyFailure(ctx context.Context, proc *process, err error) (verdict, error) {
	cleaned := cleanStatus(err)
	deadline, bounded := ctx.Deadline()
	switch code := status.Code(err); {
	case errors.Is(ctx.Err(), context.Canceled):
		return verdictAbandoned, ctx.Err()
	case ctx.Err() != nil:
		return verdictUseless, fmt.Errorf("%w: %w", ErrUnresponsive, ctx.Err())

	// The plugin can end the call at its deadline before ctx's timer has run.
	case (code == codes.DeadlineExceeded || code == codes.Canceled) && bounded && !time.Now().Before(deadline):
		return verdictUseless, fmt.Errorf("%w: %w", ErrUnresponsive, context.DeadlineExceeded)

	// Canceled means that the host closed a dead process's connection.
	case code == codes.Unavailable, code == codes.Canceled && fromGRPCClient(cleaned.Error()):
		if exit := proc.runner.awaitExitStatus(ctx); exit != "" {
			return verdictUseless, fmt.Errorf("%w: %s", ErrCrashed, exit)
		}
		return verdictUseless, fmt.Errorf("%w: the connection broke: %w", ErrCrashed, cleaned)

	// The call timed out in the plugin before it did in the host. The plugin's
	// assignor may still be running. The last error is only for errors.Is.
	case code == codes.DeadlineExceeded, code == codes.Canceled:
		return verdictUseless, fmt.Errorf("%w: %w%.0w", ErrUnresponsive, cleaned, context.DeadlineExceeded)

	case code == codes.ResourceExhausted:
		return verdictUseless, fmt.Errorf("%w: %w", ErrTooLarge, cleaned)
	case code == codes.Internal && fromGRPCClient(cleaned.Error()):
		// The host could not read the response. The same code from the plugin,
		// as for a recovered panic, is an ordinary error response.
		return verdictUseless, fmt.Errorf("%w: %w", ErrAnswer, cleaned)
	case errors.Is(err, ErrAnswer):
		return verdictUseless, err
	}
	return verdictAnswered, cleaned
}

// fromGRPCClient reports whether the host's gRPC client, not the plugin,
// created an error.
func fromGRPCClient(text string) bool {
	return strings.HasPrefix(text, "grpc: ") || strings.HasPrefix(text, "cardinality violation") ||
		text == io.ErrUnexpectedEOF.Error()
}

// messageSize is the length to which a plugin's error messages are truncated.
const messageSize = 1 << 10

// cleanStatus strips the gRPC prefix from an error.
func cleanStatus(err error) error {
	if st, ok := status.FromError(err); ok {
		return errors.New(printable(st.Message(), messageSize))
	}
	return err
}

package plugin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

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

func judge(ctx context.Context, p *process, err error) (verdict, error) {
	text := cleanStatus(err)
	switch code := status.Code(err); {
	case errors.Is(ctx.Err(), context.Canceled):
		return verdictAbandoned, ctx.Err()
	case ctx.Err() != nil:
		return verdictUseless, fmt.Errorf("%w: %w", ErrUnresponsive, ctx.Err())
	// Canceled means that the host closed a dead process's connection.
	case code == codes.Unavailable, code == codes.Canceled && isOurs(text.Error()):
		if how := p.runner.ending(ctx); how != "" {
			return verdictUseless, fmt.Errorf("%w: %s", ErrCrashed, how)
		}
		return verdictUseless, fmt.Errorf("%w: the connection broke: %w", ErrCrashed, text)
	// The call timed out in the plugin before it did in the host. The plugin's
	// assignor may still be running.
	case code == codes.DeadlineExceeded, code == codes.Canceled:
		return verdictUseless, fmt.Errorf("%w: %w", ErrUnresponsive, text)
	case code == codes.ResourceExhausted:
		return verdictUseless, fmt.Errorf("%w: %w", ErrTooLarge, text)
	case code == codes.Internal && isOurs(text.Error()):
		return verdictUseless, fmt.Errorf("%w: %w", ErrAnswer, text)
	case errors.Is(err, ErrAnswer):
		return verdictUseless, err
	}
	return verdictAnswered, text
}

// isOurs reports whether the host's gRPC client, not the plugin, created an
// error.
func isOurs(text string) bool {
	return strings.HasPrefix(text, "grpc: ") || strings.HasPrefix(text, "cardinality violation") || text == io.ErrUnexpectedEOF.Error()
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

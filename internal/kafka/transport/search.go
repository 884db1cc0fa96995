package transport

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// A search is a lookup by time. It may have to read tiered storage.
const (
	// searchTime is how long the broker may search. It is Kafka's default of
	// remote.list.offsets.request.timeout.ms, which the request overrides.
	searchTime = 30 * time.Second
	// SearchTimeout is how long to wait for the response to a search.
	SearchTimeout = searchTime + 2*time.Second
)

// HasSearch reports whether any query is a lookup by time.
func HasSearch(queries []OffsetQuery) bool {
	return slices.ContainsFunc(queries, func(q OffsetQuery) bool { return q.Timestamp >= 0 })
}

// search is like [Do]. A slow search looks like a dead connection, so after the
// timeout it retries once on a new connection, but keeps waiting on c too. A
// response on c always counts. A [conclusive] retry counts too, and closes c.
func search(
	ctx context.Context, c *Conn, request kmsg.Request, timeout time.Duration,
) (*kmsg.ListOffsetsResponse, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	// The retry's results may be read only after receiving from counts. Its
	// timer allows for the throttle time, which Do waits out before it sends.
	var retried *kmsg.ListOffsetsResponse
	var retryErr error
	counts := make(chan bool, 1)
	overdue := time.AfterFunc(timeout+max(0, time.Until(c.mutedUntil)), func() {
		retried, retryErr = searchAgain(ctx, c, request, timeout)
		ok := conclusive(retried, retryErr)
		if ok {
			cancel()
		}
		counts <- ok
	})

	response, err := Do[*kmsg.ListOffsetsResponse](ctx, c, request, max(timeout, SearchTimeout))
	if overdue.Stop() {
		return response, err
	}

	// The retry outlives a broken connection, but not the search's time limit.
	if err == nil || errors.Is(err, conn.ErrSilent) {
		cancel()
	}
	retryCounts := <-counts
	if retryCounts && err != nil {
		return retried, retryErr
	}
	return response, err
}

// conclusive reports whether a retry's outcome makes it useless to wait for the
// first search: it has the offsets, the broker is unreachable, or an error such
// as a moved leader holds for both. A closed connection, a timeout or an
// unknown error may be the retry's alone, as when the first has filled the
// broker's queue.
func conclusive(response *kmsg.ListOffsetsResponse, err error) bool {
	if err != nil {
		_, unreachable := errors.AsType[dialError](err)
		return unreachable || errors.Is(err, conn.ErrSilent)
	}

	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			if code := sarama.KError(p.ErrorCode); code == sarama.ErrUnknown || code == sarama.ErrRequestTimedOut {
				return false
			}
		}
	}
	return true
}

// A dialError says that the broker's host has not accepted a connection.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

// searchAgain sends the request to c's broker, on a connection of its own.
func searchAgain(
	ctx context.Context, c *Conn, request kmsg.Request, timeout time.Duration,
) (*kmsg.ListOffsetsResponse, error) {
	fresh, err := redial(ctx, c, timeout)
	if err != nil {
		return nil, err
	}
	defer fresh.Close()

	return Do[*kmsg.ListOffsetsResponse](ctx, fresh, request, SearchTimeout)
}

// redial opens another connection to c's broker. The host must accept it within
// the timeout. The login may take as long as a search, because a slow login
// does not show that the first search is lost.
func redial(ctx context.Context, c *Conn, timeout time.Duration) (*Conn, error) {
	// A token provider has no time limit of its own.
	limit := max(timeout, SearchTimeout)
	limited, stop := context.WithTimeoutCause(ctx, limit, conn.Silence(limit))
	defer stop()

	dialing, cancel := context.WithCancelCause(limited)
	defer cancel(nil)
	unanswered := time.AfterFunc(timeout, func() { cancel(conn.Silence(timeout)) })
	defer unanswered.Stop()

	accepted := false
	fresh, err := DialNotify(dialing, c.conf, c.addr, timeout, func() { accepted = unanswered.Stop() })
	if err != nil && !accepted && ctx.Err() == nil {
		return nil, dialError{err}
	}
	return fresh, err
}

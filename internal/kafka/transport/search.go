package transport

import (
	"context"
	"slices"
	"sync"
	"time"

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
// timeout it retries once on a new connection, but keeps waiting on c too. The
// first outcome counts. If that is the retry's, c is closed.
func search(
	ctx context.Context, c *Conn, request kmsg.Request, timeout time.Duration,
) (response *kmsg.ListOffsetsResponse, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var first sync.Once
	finish := func(r *kmsg.ListOffsetsResponse, failure error) {
		first.Do(func() { response, err = r, failure })
		cancel()
	}
	overdue := time.After(timeout + max(0, time.Until(c.mutedUntil)))
	var retrying sync.WaitGroup
	retrying.Go(func() {
		select {
		case <-overdue:
			finish(searchAgain(ctx, c, request, timeout))
		case <-ctx.Done():
		}
	})
	finish(Do[*kmsg.ListOffsetsResponse](ctx, c, request, max(timeout, SearchTimeout)))
	retrying.Wait()
	return response, err
}

// searchAgain sends the request to c's broker, on a connection of its own.
func searchAgain(
	ctx context.Context, c *Conn, request kmsg.Request, timeout time.Duration,
) (*kmsg.ListOffsetsResponse, error) {
	dialing, cancel := context.WithTimeoutCause(ctx, timeout, conn.Silence(timeout))
	defer cancel()
	fresh, err := Dial(dialing, c.conf, c.addr, timeout)
	if err != nil {
		return nil, err
	}
	defer fresh.Close()
	return Do[*kmsg.ListOffsetsResponse](ctx, fresh, request, SearchTimeout)
}

package fetch

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/transport"
)

// closeTimeout limits how long Close waits to end a fetch session. It is short,
// because that only frees a slot in the broker's cache.
const closeTimeout = 250 * time.Millisecond

// A sessionCloser removes a fetch session from a broker's cache, where it would
// stay until evicted. It needs a connection of its own, because cancelling the
// long poll breaks that of the poll loop.
type sessionCloser struct {
	id     chan int32 // receives the session's id, once no fetch uses it
	cancel context.CancelFunc
	done   chan struct{}
}

// PrepareClose opens the connections that [Fetcher.Close] needs, so that it
// does not wait for their handshakes. It does not block, and fetching goes on.
func (f *Fetcher) PrepareClose() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return
	}
	// Close does not wait for a broker that is down, so such a broker needs no
	// connection.
	for _, b := range f.brokers {
		if !b.down {
			b.dialCloser()
		}
	}
}

// dialCloser starts the broker's closer, if there is a session and no closer.
func (b *broker) dialCloser() {
	if b.closer != nil || b.poll.session.id == 0 {
		return
	}

	// The fetcher's own context has ended by the time that the closer sends its
	// request.
	ctx, cancel := context.WithCancel(context.Background())
	closer := &sessionCloser{id: make(chan int32, 1), cancel: cancel, done: make(chan struct{})}
	b.closer = closer
	go func() {
		defer close(closer.done)
		err := closer.run(ctx, b)
		if err != nil {
			b.fetcher.cfg.Logger.Debug("closing the fetch session failed", "broker", b.node, "error", err)
		}
	}()
}

// run connects, waits for the session's id, and ends the session. It needs no
// mutex.
func (s *sessionCloser) run(ctx context.Context, b *broker) error {
	cfg := &b.fetcher.cfg
	c, err := transport.Dial(ctx, cfg.Sarama, b.addr(), cfg.Timeout)
	if err != nil {
		return err
	}
	defer c.Close()

	r := kmsg.NewPtrFetchRequest()
	r.Version = c.Version(kmsg.Fetch)
	r.ReplicaID = -1    // the sender is a consumer
	r.SessionEpoch = -1 // closes the session (KIP-227)

	select {
	case r.SessionID = <-s.id:
	case <-ctx.Done():
		return nil // no session is left to end
	}

	c.OnRecords = func([]byte) {}
	_, err = transport.Do[*kmsg.FetchResponse](ctx, c, r, closeTimeout)
	return err
}

// close ends a session, unless its id is 0, and closes the connection. It gives
// up after closeTimeout, even during the dial, but always waits for the
// goroutine. It needs no mutex.
func (s *sessionCloser) close(id int32) {
	if id != 0 {
		s.id <- id
		select {
		case <-s.done:
		case <-time.After(closeTimeout):
		}
	}
	s.cancel()
	<-s.done
}

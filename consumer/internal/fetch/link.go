package fetch

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
)

// idleTimeout is how long an unused connection is kept.
const idleTimeout = 10 * time.Second

// A link is a pooled connection to a broker. Request loops borrow a link only
// while they send requests. One connection therefore usually serves a
// partition's offset lookup, catch-up fetches and long polls.
type link struct {
	*transport.Conn
	ctx    context.Context // cancelled to break the connection
	cut    context.CancelCauseFunc
	expiry *time.Timer // closes the link if it stays idle
}

func (l *link) close() {
	l.expiry.Stop()
	l.cut(nil)
	l.Close()
}

// connect borrows an idle link to the broker's current address, or dials a new
// connection. It is called without the mutex.
func (l *requestLoop) connect() error {
	broker := l.broker
	fetcher := broker.fetcher
	addr := broker.addr()
	fetcher.mu.Lock()
	defer fetcher.mu.Unlock()

	// An idle link is still worth trying if the metadata has no address.
	if n := len(broker.spare); n > 0 && (addr == "" || addr == broker.spare[n-1].Addr()) {
		l.link = broker.spare[n-1]
		broker.spare = broker.spare[:n-1]
		l.link.expiry.Stop()
		return nil
	}
	if addr == "" {
		return fmt.Errorf("metadata has no address for broker %d", broker.node)
	}

	// All brokers and partitions share the mutex, so a dial must not hold it.
	fetcher.mu.Unlock()
	dialled, err := transport.Dial(fetcher.ended, fetcher.cfg.Sarama, addr, l.timeout.Get())
	fetcher.mu.Lock()
	if err != nil {
		l.timeout.Observe(0, err)
		return err
	}

	opened := &link{Conn: dialled}
	opened.ctx, opened.cut = context.WithCancelCause(fetcher.ended)
	opened.expiry = time.AfterFunc(idleTimeout, func() {
		fetcher.mu.Lock()
		defer fetcher.mu.Unlock()
		// A link that is in use is not among the spare ones, and stays open.
		if i := slices.Index(broker.spare, opened); i >= 0 {
			broker.spare = slices.Delete(broker.spare, i, i+1)
			opened.close()
		}
	})
	l.link = opened
	return nil
}

// release returns the loop's connection to the pool, or closes the connection
// after a failure.
func (l *requestLoop) release(failed bool) {
	borrowed := l.link
	l.link = nil
	switch {
	case borrowed == nil:
	case failed || borrowed.ctx.Err() != nil:
		// A late response could still arrive on a failed connection. A link
		// that was cut would fail its next request at once.
		borrowed.close()
	default:
		borrowed.OnRecords = nil
		borrowed.expiry.Reset(idleTimeout)
		l.broker.spare = append(l.broker.spare, borrowed)
	}
}

// closeSpare closes the broker's idle connections.
func (b *broker) closeSpare() {
	for _, spare := range b.spare {
		spare.close()
	}
	b.spare = nil
}

// cut breaks all established connections, except those on which a loop other
// than the stalled one is receiving a response. A partition that stalls again
// and again would otherwise keep a slow response from ever completing.
func (b *broker) cut(stalled *requestLoop) {
	b.closeSpare()
	for _, l := range []*requestLoop{b.offsets, b.search, b.backlog, b.poll, b.bridge} {
		if l.link != nil && (l == stalled || l.link.Progress().IsZero()) {
			l.link.cut(conn.ErrCut)
		}
	}
}

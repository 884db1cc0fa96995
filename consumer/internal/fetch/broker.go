package fetch

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
)

// A broker holds the request loops and connections for one Kafka broker. The
// fetcher's mutex guards it.
//
// Each loop has one request in flight at a time. search looks up offsets by
// time, and offsets does all other lookups. backlog fetches lagging partitions,
// and poll long-polls the others. bridge polls a caught-up partition until the
// next long poll includes it.
type broker struct {
	fetcher                                *Fetcher
	node                                   int32
	offsets, search, backlog, poll, bridge *requestLoop
	spare                                  []*link        // idle connections, the latest last
	closer                                 *sessionCloser // nil before shutdown

	down       bool      // true if the broker has been reported as unreachable
	brokeAt    time.Time // when a connection last failed
	mutedUntil time.Time // no fetch is sent to the broker before this time
	// noRackUntil is the time until which fetches omit the client's rack,
	// because a preferred read replica failed.
	noRackUntil time.Time
}

// broker returns a broker's state, which it creates on first use. That starts
// no goroutine and opens no connection. Only the poll loop has a fetch session,
// as its partitions rarely change between requests.
func (f *Fetcher) broker(node int32) *broker {
	b := f.brokers[node]
	if b == nil {
		b = &broker{fetcher: f, node: node}
		b.offsets = newRequestLoop(b, (*requestLoop).findOffsets)
		b.search = newRequestLoop(b, (*requestLoop).findOffsets)
		b.backlog = newRequestLoop(b, (*requestLoop).fetch)
		b.poll = newRequestLoop(b, (*requestLoop).fetch)
		b.bridge = newRequestLoop(b, (*requestLoop).fetch)
		b.poll.session = newSession()
		f.brokers[node] = b
	}
	return b
}

func (b *broker) addr() string { return b.fetcher.cfg.Brokers.Addr(b.node) }

// noteResult records a request's result, and reports when the broker goes down
// or recovers.
func (b *broker) noteResult(err error) {
	if down := err != nil; down != b.down {
		b.down = down
		b.fetcher.report(BrokerTrouble{Broker: b.node, Addr: b.addr(), Err: err})
	}
}

// noteBrokenConnection records a failed connection. After repeated failures,
// fetching backs off, even if each connection delivered a response before it
// failed.
func (b *broker) noteBrokenConnection() {
	b.closeSpare() // the idle connections may be dead too
	cfg, now := &b.fetcher.cfg, time.Now()
	if until := now.Add(cfg.Backoff); now.Sub(b.brokeAt) < cfg.MaxBackoff && until.After(b.mutedUntil) {
		b.mutedUntil = until
	}
	b.brokeAt = now
}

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
		// A dial that has timed out gets more time at the next attempt.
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
		// The callback writes to this loop, and another may borrow the link.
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

// cut breaks the connections after a partition has stalled in the given loop,
// as any of them may be dead. It spares those on which another loop is
// receiving a response. A partition that stalls again and again would otherwise
// keep a slow response from ever completing.
func (b *broker) cut(stalled *requestLoop) {
	b.closeSpare()
	for _, l := range []*requestLoop{b.offsets, b.search, b.backlog, b.poll, b.bridge} {
		if l.link != nil && (l == stalled || l.link.Progress().IsZero()) {
			l.link.cut(conn.ErrCut)
		}
	}
}

// throttle pauses fetching, as the broker asks (KIP-219).
func (b *broker) throttle(d time.Duration) {
	until := time.Now().Add(d)
	// The broker may throttle several concurrent requests. Where their throttle
	// times overlap, report the overlap only once.
	if extra := min(d, until.Sub(b.mutedUntil)); extra > 0 {
		b.mutedUntil = until
		b.fetcher.report(Throttled{Broker: b.node, Addr: b.addr(), For: extra})
	}
}

// A quotaLimit lowers the MaxBytes of a [requestLoop]'s fetches until the
// responses fit the client's quota. A broker withholds a response that would
// exceed the quota. A response of the maximum size needs nearly the whole
// quota, so the client's other traffic could block that response forever.
type quotaLimit struct {
	limit     int64 // the cap on MaxBytes; 0 means no cap
	last      int64 // size of the last response with records
	throttled bool  // the previous response was throttled
}

// observe adjusts the limit after a response with size bytes of records. asked
// is the request's MaxBytes. Throttled, empty responses in a row halve the
// limit. Each response with records doubles it again, as the quota may have
// room by then.
func (q *quotaLimit) observe(asked int32, size int64, throttled bool) {
	switch {
	case size > 0:
		q.last = size
		q.throttled = false
		q.limit = min(2*q.limit, math.MaxInt32)
	case !throttled:
	case !q.throttled: // keep the limit at first, because one throttle delay is usually enough
		q.throttled = true
	case q.last > 0:
		// MaxBytes may be far above the responses' size, and halving it would
		// then change nothing.
		q.limit = max(1, min(int64(asked), q.last)/2)
	default:
		q.limit = max(1, int64(asked)/2)
	}
}

func (q *quotaLimit) apply(maxBytes int32) int32 {
	if q.limit == 0 {
		return maxBytes
	}
	return min(maxBytes, int32(q.limit))
}

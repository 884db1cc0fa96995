package fetch

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/wait"
)

// gatherDelay lets partitions that are opened together share a request.
const gatherDelay = 500 * time.Microsecond

// A requestLoop sends one kind of request to a broker, one at a time. Its
// goroutine runs only while there is work. The fetcher's mutex guards its
// fields, unless they say otherwise.
type requestLoop struct {
	broker *broker
	// send sends the loop's next request and handles the response. It is called
	// without the mutex.
	send func(*requestLoop)

	queue    []queueEntry // partitions for the next request; may have invalid entries
	session  *session     // the incremental fetch session; nil except in the loop that long-polls
	running  bool         // the goroutine exists, and counts in Fetcher.loops
	inFlight bool         // a fetch request is built, and its result is not handled yet
	link     *link        // the borrowed connection, or nil; only the loop's goroutine changes it

	searching atomic.Bool // a lookup by time is in flight

	timeout    conn.Timeout
	quotaLimit quotaLimit
	// early counts consecutive empty responses that arrived well before
	// MaxWait. Only the loop's goroutine uses this field.
	early int
	// sets has the records of each partition in the response, in order. Only
	// the loop's goroutine uses this field.
	sets []recordSet
}

// A queueEntry is a partition's place in a loop's queue. A partition's turn is
// a counter that rises whenever it is rescheduled or closed. That invalidates
// its entries without a search of the queues.
type queueEntry struct {
	*Partition
	issued uint64 // the partition's turn when it was queued
}

func (e queueEntry) valid() bool { return e.issued == e.turn }

func newRequestLoop(b *broker, send func(*requestLoop)) *requestLoop {
	cfg := &b.fetcher.cfg
	return &requestLoop{broker: b, send: send, timeout: conn.Timeout{Min: cfg.Timeout, Max: cfg.Sarama.Net.ReadTimeout}}
}

// add queues a partition for the next request, and starts the loop's goroutine
// if needed. None starts after Close, which may be waiting for the goroutines
// already.
func (l *requestLoop) add(p *Partition) {
	b := l.broker
	f := b.fetcher
	l.queue = append(l.queue, queueEntry{p, p.turn})
	if !l.running && !f.closed {
		l.running = true
		f.loops++
		f.running.Go(l.run)
	}

	// The long poll in flight does not include p, whose records could wait for
	// up to MaxWait. So the bridge loop fetches p with short polls until the
	// long poll returns.
	if l == b.poll && l.inFlight {
		b.bridge.add(p)
	}
}

func (l *requestLoop) run() {
	wait.Sleep(l.broker.fetcher.ended, gatherDelay)
	for l.hasWork() {
		l.send(l)
	}
}

// hasWork reports whether there is a partition to ask for. If not, the loop's
// goroutine must end.
func (l *requestLoop) hasWork() bool {
	f := l.broker.fetcher
	f.mu.Lock()
	defer f.mu.Unlock()

	// The partitions of a fetch session (asks) are not queued again, as the
	// broker remembers them. running is cleared under the same lock, so a later
	// add cannot miss that the goroutine has ended.
	l.queue = slices.DeleteFunc(l.queue, func(e queueEntry) bool { return !e.valid() })
	l.running = len(l.queue) > 0 || l.session != nil && len(l.session.asks) > 0
	if !l.running {
		f.loops--
	}
	return l.running
}

// drain empties the queue.
func (l *requestLoop) drain() []queueEntry {
	l.broker.fetcher.mu.Lock()
	defer l.broker.fetcher.mu.Unlock()
	queue := l.queue
	l.queue = nil
	return queue
}

// do sends a request. The parameter wait is how long the broker may delay the
// response. do is called without the mutex.
func (l *requestLoop) do[R kmsg.Response](request kmsg.Request, wait time.Duration) (R, error) {
	began := time.Now()
	response, err := transport.Do[R](l.link.ctx, l.link.Conn, request, wait+l.timeout.Get())
	l.timeout.Observe(time.Since(began)-wait, err)
	return response, err
}

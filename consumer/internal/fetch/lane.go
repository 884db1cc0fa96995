package fetch

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
)

// gather lets partitions that arrive together share a request.
const gather = 500 * time.Microsecond

// A lane sends one kind of request to a broker, one at a time. It has a
// goroutine while it has work.
type lane struct {
	broker *broker
	// send does one round of work. It is called without the mutex.
	send func(*lane)

	queue    []ticket
	session  *session // of the poll lane, else nil
	running  bool
	inFlight bool
	link     *link // during a round; only the lane's goroutine changes it

	timeout   conn.Timeout
	allowance allowance
	early     int // responses in a row that came early and empty; for the lane's goroutine
}

// A ticket is a partition's place in a lane, for one turn.
type ticket struct {
	*Partition
	issued uint64
}

func (t ticket) valid() bool { return t.issued == t.turn }

func newLane(b *broker, send func(*lane)) *lane {
	cfg := &b.fetcher.cfg
	return &lane{broker: b, send: send, timeout: conn.Timeout{Min: cfg.Timeout, Max: cfg.Sarama.Net.ReadTimeout}}
}

// add queues a partition for the next request.
func (l *lane) add(p *Partition) {
	b := l.broker
	f := b.fetcher
	l.queue = append(l.queue, ticket{p, p.turn})
	if !l.running && !f.closed {
		l.running = true
		f.lanes++
		f.running.Go(l.run)
	}
	// A larger MinBytes says that waiting is acceptable.
	if l == b.poll && l.inFlight && f.cfg.MinBytes == 1 {
		b.bridge.add(p)
	}
}

func (l *lane) run() {
	l.broker.fetcher.sleep(gather)
	for l.hasWork() {
		l.send(l)
	}
}

// hasWork reports whether there is a partition to ask for. If not, the lane's
// goroutine must end.
func (l *lane) hasWork() bool {
	f := l.broker.fetcher
	f.mu.Lock()
	defer f.mu.Unlock()
	l.queue = slices.DeleteFunc(l.queue, func(t ticket) bool { return !t.valid() })
	if l.running = len(l.queue) > 0 || l.session != nil && len(l.session.asks) > 0; !l.running {
		f.lanes--
	}
	return l.running
}

// drain empties the queue.
func (l *lane) drain() []ticket {
	l.broker.fetcher.mu.Lock()
	defer l.broker.fetcher.mu.Unlock()
	queue := l.queue
	l.queue = nil
	return queue
}

// do sends a request that the broker may hold for wait. It is called without
// the mutex.
func do[R kmsg.Response](l *lane, request kmsg.Request, wait time.Duration) (R, error) {
	began := time.Now()
	response, err := transport.Do[R](l.link.ctx, l.link.Conn, request, wait+l.timeout.Get())
	l.timeout.Observe(time.Since(began)-wait, err)
	return response, err
}

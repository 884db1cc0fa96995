package fetch

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/conn"
	"github.com/assignkit/assignkit/internal/transport"
)

const (
	gather = 500 * time.Microsecond // lets partitions that arrive together share a request
	idle   = 10 * time.Second       // after which an unused connection is closed
)

// A lane is a connection to a broker, and a goroutine that sends one request at
// a time on it.
type lane struct {
	broker *broker
	// send does one round of work, and returns false if there was none. It is
	// called without the mutex.
	send func(*lane) bool
	wake chan struct{}

	queue    []ticket
	session  *session // of the poll lane, else nil
	running  bool
	inFlight bool
	cut      context.CancelCauseFunc // breaks the connection; nil without one

	// For the lane's goroutine:
	conn    *transport.Conn
	ctx     context.Context // ends with the connection
	timeout conn.Timeout
	early   int // responses in a row that came early and empty
}

// A ticket is a partition's place in a lane, for one turn.
type ticket struct {
	*Partition
	issued uint64
}

func (t ticket) valid() bool { return t.issued == t.turn }

func newLane(b *broker, send func(*lane) bool) *lane {
	cfg := &b.fetcher.cfg
	return &lane{
		broker: b, send: send, wake: make(chan struct{}, 1),
		timeout: conn.Timeout{Min: cfg.Timeout, Max: cfg.Sarama.Net.ReadTimeout},
	}
}

// add queues a partition for the next request.
func (l *lane) add(p *Partition) {
	b := l.broker
	f := b.fetcher
	l.queue = append(l.queue, ticket{p, p.turn})
	signal(l.wake)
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

// run works until the lane has been idle for a while, or the fetcher is closed.
func (l *lane) run() {
	f := l.broker.fetcher
	for {
		select {
		case <-l.wake:
			for ok := f.sleep(gather); ok; {
				ok = l.send(l) && f.ended.Err() == nil
			}
			continue
		case <-time.After(idle):
		case <-f.ended.Done():
		}
		l.disconnect()
		f.mu.Lock()
		done := len(l.queue) == 0 || f.closed
		if done {
			l.running = false
			f.lanes--
		}
		f.mu.Unlock()
		if done {
			return
		}
	}
}

// connect makes sure that there is a connection to the broker's present address.
// It is called without the mutex.
func (l *lane) connect() error {
	f := l.broker.fetcher
	addr := l.broker.addr()
	if l.conn != nil && l.ctx.Err() == nil && (addr == "" || addr == l.conn.Addr()) {
		return nil
	}
	l.disconnect()
	if addr == "" {
		return fmt.Errorf("metadata has no address for broker %d", l.broker.node)
	}
	c, err := transport.Dial(f.ended, f.cfg.Sarama, addr, l.timeout.Get())
	if err != nil {
		l.timeout.Observe(0, err)
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	l.conn = c
	l.ctx, l.cut = context.WithCancelCause(f.ended)
	return nil
}

func (l *lane) disconnect() {
	if l.conn == nil {
		return
	}
	l.conn.Close()
	f := l.broker.fetcher
	f.mu.Lock()
	defer f.mu.Unlock()
	l.cut(nil)
	l.conn, l.cut = nil, nil
}

// do sends a request that the broker may hold for wait. It is called without
// the mutex.
func do[R kmsg.Response](l *lane, request kmsg.Request, wait time.Duration) (R, error) {
	began := time.Now()
	response, err := transport.Do[R](l.ctx, l.conn, request, wait+l.timeout.Get())
	l.timeout.Observe(time.Since(began)-wait, err)
	return response, err
}

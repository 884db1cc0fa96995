package deadletter

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/internal/produce"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// leastTimeout is how long a response may first take before its connection
	// counts as dead. It leaves the broker time to report slow replicas.
	leastTimeout = replicationTimeout + 2*time.Second
	// maxIdle is when a connection is replaced instead of used. Brokers and
	// firewalls drop idle ones.
	maxIdle = time.Minute
	// maxShared bounds the bytes of the records that share a request. It is half
	// of Kafka's default for max.message.bytes.
	maxShared = 512 << 10
)

// A write is one attempt to write a record.
type write struct {
	ctx    context.Context // once it has ended, the record is not sent
	to     strategy.TopicPartition
	record kmsg.Record

	alone      bool // the record gets a request of its own
	compressed bool // only together with alone

	result chan error
}

// A queue sends the writes for one broker, one request at a time. The writes
// that arrive during a request share the next one.
type queue struct {
	running context.Context
	conf    *sarama.Config
	addr    string
	timeout conn.Timeout

	mu       sync.Mutex
	waiting  []write
	draining bool

	// Only the goroutine of drain uses these fields.
	conn     *transport.Conn
	lastUsed time.Time
}

func newQueue(running context.Context, conf *sarama.Config, addr string) *queue {
	return &queue{
		running: running, conf: conf, addr: addr,
		timeout: conn.Timeout{Min: leastTimeout, Max: max(leastTimeout, conf.Net.ReadTimeout)},
	}
}

// send returns nil once all in-sync replicas have the record.
func (q *queue) send(w write) error {
	w.result = make(chan error, 1)

	q.mu.Lock()
	q.waiting = append(q.waiting, w)
	if !q.draining {
		q.draining = true
		go q.drain()
	}
	q.mu.Unlock()

	select {
	case err := <-w.result:
		return err
	case <-w.ctx.Done():
		return w.ctx.Err()
	}
}

// drain sends requests until no write waits.
func (q *queue) drain() {
	for {
		writes := q.take()
		if len(writes) == 0 {
			return
		}

		results, err := q.request(writes)
		for _, w := range writes {
			if err != nil {
				w.result <- err
			} else {
				w.result <- results.For(w.to)
			}
		}
	}
}

// take removes the writes for the next request. If there are none, drain must
// return.
func (q *queue) take() (writes []write) {
	q.mu.Lock()
	defer q.mu.Unlock()

	size := 0
	for len(q.waiting) > 0 {
		next := q.waiting[0]
		if next.ctx.Err() == nil {
			size += sizeOf(&next.record)
			if len(writes) > 0 && (next.alone || writes[0].alone || size > maxShared) {
				break
			}
			writes = append(writes, next)
		}
		q.waiting[0] = write{} // frees the record
		q.waiting = q.waiting[1:]
	}

	q.draining = len(writes) > 0
	return writes
}

func (q *queue) request(writes []write) (produce.Results, error) {
	request, err := produceRequest(writes)
	if err != nil {
		return nil, err
	}
	if time.Since(q.lastUsed) > maxIdle {
		q.disconnect()
	}

	response, err := q.timeout.Timed(func(timeout time.Duration) (*kmsg.ProduceResponse, error) {
		if err := q.connect(timeout); err != nil {
			return nil, err
		}
		request.Version = q.conn.Version(kmsg.Produce)
		return transport.Do[*kmsg.ProduceResponse](q.running, q.conn, request, timeout)
	})

	q.lastUsed = time.Now()
	if err != nil {
		q.disconnect()
		return nil, err
	}
	return produce.ResultsOf(response), nil
}

// connect dials, unless there is a connection. The timeout also bounds the
// dial, as the partition may have got another leader meanwhile.
func (q *queue) connect(timeout time.Duration) (err error) {
	if q.conn != nil {
		return nil
	}

	ctx, cancel := context.WithTimeoutCause(q.running, timeout, conn.Silence(timeout))
	defer cancel()
	q.conn, err = transport.Dial(ctx, q.conf, q.addr, timeout)
	if err != nil && q.running.Err() == nil && ctx.Err() != nil {
		return fmt.Errorf("connecting to broker %s: %w", q.addr, context.Cause(ctx))
	}
	return err
}

func (q *queue) disconnect() {
	if q.conn != nil {
		q.conn.Close()
		q.conn = nil
	}
}

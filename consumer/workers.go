package consumer

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/pool"
)

// workerDelivery calls a handler on a pool of [Config.Workers] goroutines.
type workerDelivery struct{ handlerDelivery }

func workersTo(h Handler, workers int) workerDelivery {
	shared := pool.New(workers)
	return workerDelivery{func(s *sink) partition.Dispatcher {
		d := &workerDispatcher{
			sink: s, handle: h, ledger: finished.NewLedger(s.Progress.Advance), failing: map[*job]bool{},
		}
		d.queue = shared.NewQueue(pool.Options{
			MaxRecords: s.cfg.Parallel.MaxPending, MaxBytes: cmp.Or(s.cfg.PartitionBuffer, defaultPendingBytes),
			Handlers: s.Handlers, InFlight: s.Progress.BeginBatch,
			Open: func() bool { return s.reading() && !s.Interrupted() },
		})
		return d
	}}
}

// A workerDispatcher is a [partition.ParallelDispatcher]. It gives a partition's
// records to the pool.
type workerDispatcher struct {
	*sink
	handle Handler
	queue  *pool.Queue
	ledger *finished.Ledger

	mu      sync.Mutex
	failing map[*job]bool // those with a readiness problem
}

func (d *workerDispatcher) Ledger() *finished.Ledger { return d.ledger }

func (d *workerDispatcher) Dispatch(b *fetch.Batch) bool {
	if !d.await(d.queue.HasRoom) {
		return d.reading()
	}
	messages := d.read(b, 1)
	ticket, unfinished := d.ledger.Add(messages[0].Offset, b.LeaderEpoch)
	if !unfinished {
		return true
	}
	d.intercept(messages)
	j := &job{workerDispatcher: d, message: messages[0], ticket: ticket}
	size := j.message.detach()
	key, err := d.cfg.Parallel.keyOf(&j.message)
	if err != nil {
		d.failRun(d.handlerError(fmt.Errorf("Parallel.Key: %w", err), messages), 1)
		return false
	}
	d.queue.Add(pool.Record{Offset: messages[0].Offset, Key: key, Bytes: size, Job: j})
	return true
}

// await waits for a state of the queue. It returns false if the partition is
// repositioned or stopped first.
func (d *workerDispatcher) await(reached func() bool) bool {
	for d.reading() && !d.Repositioned() {
		if reached() {
			return true
		}
		select {
		case <-d.queue.Changes():
		case <-d.Changes():
		case <-d.Reading.Done():
		}
	}
	return false
}

func (d *workerDispatcher) Flush() { d.await(func() bool { return d.ledger.Pending() == 0 }) }

func (d *workerDispatcher) Drain() {
	if n := d.queue.Drain(); n > 0 {
		d.log.Warn("deferred records were not acknowledged in time; they count as not processed",
			"partition", name(d.At), "records", n, "cause", context.Cause(d.Handlers))
	}
	d.clearProblems()
}

func (d *workerDispatcher) Changed() {
	if d.Paused() {
		d.clearProblems() // paused records are not retried
	}
	d.queue.Wake()
}

func (d *workerDispatcher) clearProblems() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for j := range d.failing {
		d.problems.Clear(j)
	}
	clear(d.failing)
}

func (d *workerDispatcher) Oldest() partition.Call {
	call := d.sink.Oldest()
	call.Began = d.queue.Began()
	return call
}

// A job is the [pool.Job] of one record.
type job struct {
	*workerDispatcher
	message  Message
	ticket   finished.Ticket
	failures int
}

// Handle gives each attempt a message of its own, so that a late acknowledgement
// cannot settle a later attempt.
func (j *job) Handle(c *pool.Call) error {
	place, m := *j.message.Place, j.message
	place.lease.call, m.Place = c, &place
	return enterRecord(j.Handlers, j.handle, &m)
}

// Failed is one step of [sink.retry].
func (j *job) Failed(err error) (pool.Verdict, time.Duration) {
	messages := []Message{j.message}
	switch j.failures++; {
	case j.Handlers.Err() != nil, j.repositionedBy(err):
		return pool.Leave, 0
	case !j.cfg.Failure.exhausted(j.failures):
		j.setProblem(err)
		j.failed(j.handlerError(err, messages), j.failures, "retry")
		return pool.Retry, j.cfg.Failure.wait(j.failures)
	case j.giveUp(err, j.failures, messages):
		return pool.Finish, 0
	}
	j.Stop()
	return pool.Leave, 0
}

var errWorkerExited = errors.New("the handler or DeadLetter exited its goroutine")

// Exited ends Run whatever the failure policy says.
func (j *job) Exited() {
	j.Stop()
	j.failRun(j.handlerError(errWorkerExited, []Message{j.message}), max(j.failures, 1))
}

func (j *job) Finished() {
	j.ledger.Finish(j.ticket)
	if j.failures > 0 {
		j.mu.Lock()
		defer j.mu.Unlock()
		delete(j.failing, j)
		j.problems.Clear(j)
	}
}

// setProblem leaves the offset out, so that Ready lists a common cause once.
func (j *job) setProblem(err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.Paused() {
		j.failing[j] = true
		j.problems.Set(j, min(j.cfg.StuckAfter, failingTime),
			fmt.Errorf("consumer: retrying without success: handling %s: %w", name(j.At), err))
	}
}

// detach copies the message's bytes and returns their number. Otherwise each
// pending record could keep a whole fetch response in memory.
func (m *Message) detach() int64 {
	m.Key, m.Value = bytes.Clone(m.Key), bytes.Clone(m.Value)
	size := len(m.Key) + len(m.Value)
	if len(m.Headers()) > 0 {
		headers := make([]*sarama.RecordHeader, len(m.Headers()))
		for i, h := range m.Headers() {
			headers[i] = &sarama.RecordHeader{Key: bytes.Clone(h.Key), Value: bytes.Clone(h.Value)}
			size += len(h.Key) + len(h.Value)
		}
		m.headers = &headers
	}
	return int64(size)
}

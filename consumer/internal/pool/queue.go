package pool

import (
	"container/heap"
	"container/list"
	"context"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/wait"
)

// Options configure a [Queue]. The functions run with the pool's lock held.
type Options struct {
	// MaxRecords and MaxBytes bound the unfinished records.
	MaxRecords int
	MaxBytes   int64
	// Handlers is the context of the application's code. Acknowledgements are
	// awaited only until it ends.
	Handlers context.Context

	// Open reports whether calls may begin. Call [Queue.Wake] when it turns true.
	Open func() bool
	// InFlight reports the offset of the call that began first, which is -1 if
	// none is in flight, and the highest offset of any call since the last Drain.
	InFlight func(oldest, highest int64)
}

// A Record is what a queue schedules.
type Record struct {
	Offset int64
	Key    []byte // nil if the record needs no order
	Bytes  int64
	Job    Job
}

// A Job processes one record.
type Job interface {
	// Handle makes one attempt.
	Handle(c *Call) error
	// Failed decides what follows a failed attempt. The delay is for [Retry].
	Failed(err error) (v Verdict, delay time.Duration)
	// Exited says that Handle or Failed ended its goroutine. The record stays
	// unfinished.
	Exited()
	// Finished runs with the pool's lock held, before the key's next record.
	Finished()
}

// A Verdict is what follows an attempt.
type Verdict uint8

// Values of [Verdict].
const (
	Finish Verdict = iota // the record counts as processed
	Retry                 // it gets another attempt
	Leave                 // it stays unfinished, as do later records of its key
)

// A task is an unfinished record.
type task struct {
	Record
	next *task // with the same key
}

// A Queue holds one partition's unfinished records. Only the partition's
// goroutine may call Add and Drain, or receive from Changes.
type Queue struct {
	pool    *Pool
	opts    Options
	changed wait.Signal

	records  int
	bytes    int64
	last     map[string]*task // the newest task of each key
	ready    byOffset         // tasks that wait only for a worker
	backoffs map[*task]*time.Timer
	inFlight list.List // of *Call: running or deferred, oldest first
	rejected []*Call   // acknowledged with an error, and waiting for a worker
	running  int
	highest  int64
	draining bool
}

// clear forgets all records.
func (q *Queue) clear() {
	for _, timer := range q.backoffs {
		timer.Stop()
	}
	for q.inFlight.Len() > 0 {
		q.inFlight.Front().Value.(*Call).end()
	}
	q.last, q.backoffs, q.ready, q.rejected = map[string]*task{}, map[*task]*time.Timer{}, nil, nil
	q.records, q.bytes, q.highest, q.draining = 0, 0, -1, false
}

// Changes receives after a record has finished.
func (q *Queue) Changes() <-chan struct{} { return q.changed }

// HasRoom reports whether another record may be added.
func (q *Queue) HasRoom() bool {
	q.pool.mu.Lock()
	defer q.pool.mu.Unlock()
	return q.records < q.opts.MaxRecords && q.bytes < q.opts.MaxBytes
}

// Add adds the partition's next record.
func (q *Queue) Add(r Record) {
	q.pool.mu.Lock()
	defer q.pool.mu.Unlock()
	t := &task{Record: r}
	q.records++
	q.bytes += r.Bytes
	if r.Key != nil {
		before := q.last[string(r.Key)]
		if q.last[string(r.Key)] = t; before != nil {
			before.next = t
			return
		}
	}
	q.makeReady(t)
}

// Began returns when the oldest call in flight began, or zero.
func (q *Queue) Began() time.Time {
	q.pool.mu.Lock()
	defer q.pool.mu.Unlock()
	if e := q.inFlight.Front(); e != nil {
		return e.Value.(*Call).began
	}
	return time.Time{}
}

// Wake looks for records that may begin.
func (q *Queue) Wake() {
	q.pool.mu.Lock()
	defer q.pool.mu.Unlock()
	q.pool.wake()
}

// Drain waits for the calls in flight, and drops all other records. It returns
// how many acknowledgements it gave up on. The queue can then be used again.
func (q *Queue) Drain() (unacknowledged int) {
	q.pool.mu.Lock()
	defer q.pool.mu.Unlock()
	q.draining = true
	for cancelled := q.opts.Handlers.Done(); q.running > 0 || q.inFlight.Len() > 0 && cancelled != nil; {
		q.pool.unlocked(func() {
			select {
			case <-q.changed:
			case <-cancelled:
				cancelled = nil
			}
		})
	}
	unacknowledged = q.inFlight.Len() - len(q.rejected)
	q.clear()
	return unacknowledged
}

func (q *Queue) hasWork() bool {
	return len(q.rejected) > 0 || len(q.ready) > 0 && !q.draining && q.opts.Open()
}

// take returns the next call. The lowest offset goes first, which keeps a hot key
// busy and the committed offset moving.
func (q *Queue) take() (c *Call) {
	if len(q.rejected) > 0 {
		c, q.rejected = q.rejected[0], q.rejected[1:]
		return c
	}
	c = &Call{queue: q, task: heap.Pop(&q.ready).(*task), began: time.Now()}
	c.element = q.inFlight.PushBack(c)
	q.highest = max(q.highest, c.task.Offset)
	q.reportInFlight()
	return c
}

func (q *Queue) reportInFlight() {
	oldest := int64(-1)
	if e := q.inFlight.Front(); e != nil {
		oldest = e.Value.(*Call).task.Offset
	}
	q.opts.InFlight(oldest, q.highest)
}

func (q *Queue) makeReady(t *task) {
	heap.Push(&q.ready, t)
	q.pool.wake()
}

// finish lets the key's next record begin. The caller finds it a worker.
func (q *Queue) finish(t *task) {
	t.Job.Finished()
	q.records--
	q.bytes -= t.Bytes
	if t.next != nil {
		heap.Push(&q.ready, t.next)
	} else if t.Key != nil {
		delete(q.last, string(t.Key))
	}
	q.changed.Notify()
}

func (q *Queue) retry(t *task, delay time.Duration) {
	q.backoffs[t] = time.AfterFunc(delay, func() {
		q.pool.mu.Lock()
		defer q.pool.mu.Unlock()
		if q.backoffs[t] != nil { // else Drain has dropped it
			delete(q.backoffs, t)
			q.makeReady(t)
		}
	})
}

// byOffset is a [heap.Interface].
type byOffset []*task

func (h *byOffset) Len() int           { return len(*h) }
func (h *byOffset) Less(i, j int) bool { return (*h)[i].Offset < (*h)[j].Offset }
func (h *byOffset) Swap(i, j int)      { (*h)[i], (*h)[j] = (*h)[j], (*h)[i] }
func (h *byOffset) Push(t any)         { *h = append(*h, t.(*task)) }

func (h *byOffset) Pop() any {
	last := len(*h) - 1
	t := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return t
}

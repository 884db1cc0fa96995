package pool

import (
	"container/heap"
	"container/list"
	"context"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/wait"
)

// Options configure a [Queue]. Open and InFlight run with the pool's lock held.
type Options struct {
	// MaxRecords and MaxBytes limit the number and size of unfinished records.
	MaxRecords int
	MaxBytes   int64
	// Handlers is the context of the application's code. Acknowledgements are
	// awaited only until it ends.
	Handlers context.Context
	// These delays apply when a seek redelivers a record. AckTimeout limits the
	// wait for the record's outstanding acknowledgement. RepeatAfter is the
	// delay before the redelivery.
	AckTimeout, RepeatAfter time.Duration

	// Open reports whether handler calls may begin. Call [Queue.Wake] when its
	// result changes to true.
	Open func() bool
	// InFlight receives two offsets. The first belongs to the oldest call in
	// flight, or is -1 if no call is in flight. The second is the highest
	// offset of any call since the last Drain.
	InFlight func(oldest, highest int64)
	// Probing is called with true when the pool starts to throttle handlers
	// because all records fail, and with false when the throttling stops. The
	// start and the stop may be reported to different queues. The calls are
	// made in order, on a goroutine of their own.
	Probing func(bool)
	// Succeeded is called for each record that finishes without an error.
	Succeeded func()
}

// A Record is the unit of work that a queue schedules.
type Record struct {
	Offset int64
	Key    []byte // nil if the record may be handled in any order
	Bytes  int64
	Job    Job
}

// A Job processes one record.
type Job interface {
	// Handle makes one attempt to process the record.
	Handle(c *Call) error
	// Failed decides what follows a failed attempt. The delay applies to
	// [Retry] and [Postpone]. The arguments repeated and skipped report whether
	// a seek has already asked to redeliver or to skip the record.
	Failed(err error, repeated, skipped bool) (v Verdict, delay time.Duration)
	// Finished runs with the pool's lock held, before the next record with the
	// same key starts.
	Finished()
}

// A Verdict determines what happens to a record after an attempt.
type Verdict uint8

// Values of [Verdict].
const (
	Finish   Verdict = iota // the record counts as processed
	Retry                   // the record gets another attempt
	Postpone                // like Retry, but the attempt does not count as a failure
	Leave                   // the record stays unfinished, as do later records with its key
)

// A task is an unfinished record, or a skipped record that still blocks later
// records with its key.
type task struct {
	Record
	element   *list.Element // this task's entry in Queue.tasks
	next      *task         // the next task with the same key
	awaitsKey bool
	call      *Call       // the call in flight, or nil
	timer     *time.Timer // schedules the retry
	called    bool
	failed    bool // at least one attempt has failed
	skipped   bool
	overruled bool // skipped by a caller other than its own handler
}

func taskOf(e *list.Element) *task { return e.Value.(*task) }

func (t *task) stopTimer() {
	if t.timer != nil {
		t.timer.Stop()
		t.timer = nil
	}
}

// A Queue holds one partition's unfinished records. Only the partition's
// goroutine may call Add and Drain, or receive from Changes.
type Queue struct {
	pool    *Pool
	opts    Options
	changed wait.Signal
	turn    *list.Element // this queue's entry in Pool.turns, or nil
	left    bool          // the queue has left the pool

	tasks    list.List // tasks in offset order
	bytes    int64
	end      int64            // the offset after the last record added
	full     Limit            // the limit that was reached at the last HasRoom call, if any
	released uint64           // number of tasks removed so far
	last     map[string]*task // the newest task of each key
	ready    byOffset         // tasks that wait only for a worker
	inFlight list.List        // holds each *Call that is running or awaits its acknowledgement, oldest first
	rejected []*Call          // calls that were acknowledged with an error and now wait for a worker
	running  int
	highest  int64
	draining bool

	barrier int64  // offset of the record whose handler called Seek; no call starts at or after it
	later   func() // performs the handler's seek once the records before the barrier are finished
	jumps   []jump

	failures     int // records that failed since the last success
	suspended    bool
	probeUntried bool
}

// clear forgets all records.
func (q *Queue) clear() {
	for q.inFlight.Len() > 0 {
		q.inFlight.Front().Value.(*Call).end()
	}
	for e := q.tasks.Front(); e != nil; e = e.Next() {
		taskOf(e).stopTimer()
	}

	delete(q.pool.starved, q)
	q.pool.free(q.memory())
	q.tasks.Init()
	q.jumps = nil
	q.last = map[string]*task{}
	q.ready = nil
	q.rejected = nil
	q.barrier = noBarrier
	q.later = nil
	q.bytes = 0
	q.end = 0
	q.full = NoLimit
	q.highest = -1
	q.draining = false
}

// Changes returns a channel that is signalled when a call ends or memory is
// freed.
func (q *Queue) Changes() <-chan struct{} { return q.changed }

// Add adds the partition's next record.
func (q *Queue) Add(r Record) {
	q.pool.mu.Lock()
	defer q.pool.mu.Unlock()
	t := &task{Record: r}
	t.element, q.end = q.tasks.PushBack(t), r.Offset+1
	q.bytes += r.Bytes
	q.pool.bytes += r.Bytes + recordOverhead

	if r.Key != nil {
		before := q.last[string(r.Key)]
		q.last[string(r.Key)] = t
		if before != nil {
			before.next, t.awaitsKey = t, true
			return
		}
	}

	q.makeReady(t)
	q.pool.wake()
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

// Wake makes the pool check the queue for records that are ready to run.
func (q *Queue) Wake() {
	q.pool.mu.Lock()
	defer q.pool.mu.Unlock()
	q.enlist()
	q.pool.wake()
}

// Drain waits for the calls in flight, and drops all other records. It stops
// waiting for acknowledgements when the expired channel is closed, and returns
// the number of calls left unacknowledged. The queue can then be used again.
func (q *Queue) Drain(expired <-chan struct{}) (unacknowledged int) {
	q.pool.mu.Lock()
	defer q.pool.mu.Unlock()
	q.draining = true
	for q.running > 0 || q.inFlight.Len() > 0 && expired != nil {
		q.pool.unlocked(func() {
			select {
			case <-q.changed:
			case <-expired:
				expired = nil
			}
		})
	}

	unacknowledged = q.inFlight.Len() - len(q.rejected)
	q.clear()
	return unacknowledged
}

func (q *Queue) hasWork() bool {
	return !q.left && (len(q.rejected) > 0 ||
		len(q.ready) > 0 && q.ready[0].Offset < q.barrier && !q.draining && q.opts.Open())
}

// enlist adds the queue to the pool's round-robin list, unless it is listed
// already.
func (q *Queue) enlist() {
	if q.turn == nil {
		q.turn = q.pool.turns.PushBack(q)
	}
}

// take returns the next call. It picks the lowest ready offset, so that a
// frequent key does not fall behind and the committed offset keeps advancing.
func (q *Queue) take() (c *Call) {
	if len(q.rejected) > 0 {
		c, q.rejected = q.rejected[0], q.rejected[1:]
		return c
	}

	c = &Call{queue: q, began: time.Now()}
	if q.suspended {
		c.task = q.takeProbe()
	} else {
		c.task = heap.Pop(&q.ready).(*task)
	}

	c.task.called = true
	c.task.call, c.element = c, q.inFlight.PushBack(c)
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

// makeReady queues a task for a worker. The caller must wake a worker.
func (q *Queue) makeReady(t *task) {
	heap.Push(&q.ready, t)
	q.enlist()
}

// release removes a finished task, and lets its key's next record begin.
func (q *Queue) release(t *task) {
	for ; t != nil; t = t.next {
		q.tasks.Remove(t.element)
		q.bytes -= t.Bytes
		q.pool.free(t.Bytes + recordOverhead)
		q.released++
		if t.next == nil && t.Key != nil {
			delete(q.last, string(t.Key))
		} else if t.next != nil && !t.next.skipped {
			t.next.awaitsKey = false
			q.makeReady(t.next)
			break
		}
	}

	q.seekIfDue()
	q.changed.Notify()
}

func (q *Queue) retry(t *task, delay time.Duration) {
	t.timer = time.AfterFunc(delay, func() {
		q.pool.mu.Lock()
		defer q.pool.mu.Unlock()
		if t.timer != nil { // nil means that the task was dropped or skipped
			t.timer = nil
			q.makeReady(t)
			q.pool.wake()
		}
	})
}

// byOffset is a [heap.Interface].
type byOffset []*task

func (b *byOffset) Len() int           { return len(*b) }
func (b *byOffset) Less(i, j int) bool { return (*b)[i].Offset < (*b)[j].Offset }
func (b *byOffset) Swap(i, j int)      { (*b)[i], (*b)[j] = (*b)[j], (*b)[i] }
func (b *byOffset) Push(t any)         { *b = append(*b, t.(*task)) }

func (b *byOffset) Pop() any {
	last := len(*b) - 1
	t := (*b)[last]
	(*b)[last], *b = nil, (*b)[:last]
	return t
}

package pool

import (
	"cmp"
	"context"
	"hash/maphash"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/wait"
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
	Key    []byte // nil if the record may be handled in any order; Add does not keep it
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
	Offset, Bytes int64
	Job           Job
	key           uint64     // from hashKey
	link          link[task] // in Queue.tasks
	next          *task      // the next task with the same key
	awaitsKey     bool
	call          *Call       // the call in flight, or nil
	timer         *time.Timer // schedules the retry
	called        bool
	failed        bool // at least one attempt has failed
	skipped       bool
	overruled     bool // skipped by a caller other than its own handler
}

// noKey is the hash of a nil key.
const noKey = 0

var keySeed = maphash.MakeSeed()

// hashKey returns the number that stands for a key. If two keys ever get the
// same one, their records merely wait for each other.
func hashKey(key []byte) uint64 {
	if key == nil {
		return noKey
	}
	return maphash.Bytes(keySeed, key) | 1
}

func (t *task) stopTimer() {
	if t.timer != nil {
		t.timer.Stop()
		t.timer = nil
	}
}

// A Queue holds one partition's unfinished records. Only the partition's
// goroutine may call HasRoom, Add and Drain, or receive from Changes.
type Queue struct {
	pool    *Pool
	opts    Options
	changed wait.Signal
	left    bool // the queue has left the pool

	turn    link[Queue] // in Pool.streaks if streak is positive, or else in Pool.turns or in neither
	due     uint64      // the value of Pool.streaked from which its turn comes before streaks
	streak  int         // calls left in its streak
	pace    pace
	backlog bool // the last Add call brought enough work for a streak

	tasks    list[task] // tasks in offset order
	bytes    int64
	end      int64            // the offset after the last record added
	full     Limit            // the limit that was reached at the last HasRoom call, if any
	room     room             // at the last HasRoom call; only the partition's goroutine uses it
	released uint64           // number of tasks removed so far
	last     map[uint64]*task // the newest task of each key
	ready    byOffset         // tasks that wait only for a worker
	inFlight list[Call]       // calls that are running or await their acknowledgement, oldest first
	rejected []*Call          // calls that were acknowledged with an error and now wait for a worker
	running  int
	highest  int64
	draining bool

	barrier int64  // offset of the record whose handler called Seek; no call starts at or after it
	later   func() // performs the handler's seek once the records before the barrier are finished
	jumps   []jump
	sought  bool // Seek was ever called

	failures     int // records that failed since the last success
	suspended    bool
	probeUntried bool
}

// clear forgets all records.
func (q *Queue) clear() {
	for c := range q.inFlight.all() {
		c.end()
	}
	for t := range q.tasks.all() {
		t.stopTimer()
	}

	delete(q.pool.starved, q)
	q.pool.free(q.memory())
	q.tasks = list[task]{}
	q.jumps = nil
	q.last = map[uint64]*task{}
	q.ready = nil
	q.rejected = nil
	q.barrier = noBarrier
	q.later = nil
	q.bytes = 0
	q.end = 0
	q.full = NoLimit
	q.backlog = false
	q.highest = -1
	q.draining = false
}

// Changes returns a channel that is signalled when the queue needs more
// records and may have room for them, or has become empty.
func (q *Queue) Changes() <-chan struct{} { return q.changed }

// Add adds the partition's next records: one, and as many more as the last
// HasRoom call found room for, or until next returns false. It calls next
// without the pool's lock, and takes that only once.
func (q *Queue) Add(next func() (r Record, ok bool)) {
	tasks := make([]*task, 0, refill)
	filled := false
	for !filled {
		r, ok := next()
		if !ok {
			break
		}
		tasks = append(tasks, &task{Offset: r.Offset, Bytes: r.Bytes, Job: r.Job, key: hashKey(r.Key)})
		q.room.records--
		q.room.memory -= r.Bytes + recordOverhead
		filled = q.room.records <= 0 || q.room.memory <= 0
	}

	q.pool.mu.Lock()
	defer q.pool.mu.Unlock()
	for _, t := range tasks {
		q.addTask(t)
	}

	// Records that wait for a stuck key or an acknowledgement are no backlog.
	q.noteBacklog(q.isSupplied(refill/2) && (filled || len(q.ready) > refill/2))
	q.pool.wake()
}

func (q *Queue) addTask(t *task) {
	q.tasks.push(t, &t.link)
	q.end = t.Offset + 1
	q.bytes += t.Bytes
	q.pool.bytes += t.Bytes + recordOverhead

	if t.key != noKey {
		before := q.last[t.key]
		q.last[t.key] = t
		if before != nil {
			before.next, t.awaitsKey = t, true
			return
		}
	}

	q.makeReady(t)
}

// Began returns when the oldest call in flight began, or zero.
func (q *Queue) Began() time.Time {
	q.pool.mu.Lock()
	defer q.pool.mu.Unlock()
	if c := q.inFlight.first(); c != nil {
		return c.began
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
	for q.running > 0 || q.inFlight.len > 0 && expired != nil {
		q.pool.unlocked(func() {
			select {
			case <-q.changed:
			case <-expired:
				expired = nil
			}
		})
	}

	unacknowledged = q.inFlight.len - len(q.rejected)
	q.clear()
	return unacknowledged
}

func (q *Queue) hasWork() bool {
	return !q.left && (len(q.rejected) > 0 ||
		len(q.ready) > 0 && q.ready[0].Offset < q.barrier && !q.draining && q.opts.Open())
}

// take returns the next call. It picks the lowest ready offset, so that a
// frequent key does not fall behind and the committed offset keeps advancing.
func (q *Queue) take() (c *Call) {
	if len(q.rejected) > 0 {
		c, q.rejected = q.rejected[0], q.rejected[1:]
		return c
	}

	c = &Call{queue: q, began: time.Now()}
	q.pool.lastBegan = c.began
	if q.suspended {
		c.task = q.takeProbe()
	} else {
		c.task = q.ready.remove(0)
	}

	c.task.called = true
	c.task.call = c
	q.inFlight.push(c, &c.link)
	q.highest = max(q.highest, c.task.Offset)
	q.reportInFlight()
	q.notify()
	return c
}

func (q *Queue) reportInFlight() {
	oldest := int64(-1)
	if c := q.inFlight.first(); c != nil {
		oldest = c.task.Offset
	}
	q.opts.InFlight(oldest, q.highest)
}

// makeReady queues a task for a worker. The caller must wake a worker.
func (q *Queue) makeReady(t *task) {
	q.ready.add(t)
	q.enlist()
}

// release removes a finished task, and lets its key's next record begin.
func (q *Queue) release(t *task) {
	for ; t != nil; t = t.next {
		q.tasks.remove(&t.link)
		q.bytes -= t.Bytes
		q.pool.free(t.Bytes + recordOverhead)
		q.released++
		if t.next == nil && t.key != noKey {
			delete(q.last, t.key)
		} else if t.next != nil && !t.next.skipped {
			t.next.awaitsKey = false
			q.makeReady(t.next)
			break
		}
	}

	q.seekIfDue()
	q.notify()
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

// byOffset holds tasks in offset order. Most are added last and removed first,
// which unlike a heap reads no other tasks.
type byOffset []*task

func (b *byOffset) add(t *task) {
	i := len(*b)
	if i > 0 && (*b)[i-1].Offset > t.Offset {
		i, _ = slices.BinarySearchFunc(*b, t, func(x, y *task) int { return cmp.Compare(x.Offset, y.Offset) })
	}
	*b = slices.Insert(*b, i, t)
}

func (b *byOffset) remove(i int) *task {
	tasks := *b
	t := tasks[i]
	copy(tasks[1:], tasks[:i])
	tasks[0] = nil
	*b = tasks[1:]
	return t
}

package pool

import "time"

// recordOverhead is the approximate memory of an unfinished record, excluding
// its payload.
const recordOverhead = 512

// refill is how many records one Add call takes at most. The partition's
// goroutine wakes and takes the lock once for that many, and the workers find
// them in the CPU's cache.
const refill = 64

// refillBytes ends an Add call early, so that a record does not wait while many
// large ones are copied.
const refillBytes = 64 << 10

// A Limit identifies the resource that blocks a queue.
type Limit uint8

// Values of [Limit].
const (
	NoLimit    Limit = iota
	Records          // the queue has reached Options.MaxRecords
	QueueBytes       // the queue has reached Options.MaxBytes
	PoolBytes
	Workers
)

// HasRoom reports whether another record should be added. An empty queue always
// has room.
//
// A queue that has enough work has no room, even below its limits. Lower
// offsets start first, so another record could only wait.
func (q *Queue) HasRoom() bool {
	q.pool.mu.Lock()
	defer q.pool.mu.Unlock()
	q.full = q.limit()
	if q.full == PoolBytes {
		q.pool.starved[q] = true
	}
	q.room = q.measureRoom()
	return q.full == NoLimit && !q.isSupplied(refill/2)
}

// A room is how much one Add call may add. Its first record always fits.
type room struct {
	records int
	memory  int64
}

// measureRoom returns a room that keeps the limits, even if all queues fill
// theirs at once.
func (q *Queue) measureRoom() room {
	p := q.pool
	queues := int64(max(1, p.queues))
	shared, own := (p.maxBytes/4*3-p.bytes)/queues, p.maxBytes/4/queues-q.memory()
	return room{
		records: min(refill, q.opts.MaxRecords-q.tasks.len),
		memory:  min(refillBytes, q.opts.MaxBytes-q.bytes, max(shared, own)),
	}
}

// isSupplied reports whether the queue has more ready records than its share of
// the workers, and more records than spare plus all workers.
//
// Only a queue that runs smoothly counts. Any other needs all that it may hold:
// probes must get past the records that fail, and a seek beyond the queue's end
// waits for its oldest record, and then fetches again.
func (q *Queue) isSupplied(spare int) bool {
	p := q.pool
	exceedsShare := (len(q.ready)-1)*max(1, p.turns.len+p.streaks.len) >= p.size
	quick := q.pace.isQuick() || p.pace.isQuick() // the pool is the first to recover from a pause
	return exceedsShare && q.tasks.len > p.size+spare && quick && !q.suspended && !q.sought && !q.isHeldUp()
}

// heldUpAfter is longer than a quick call waits for a processor.
const heldUpAfter = 100 * time.Millisecond

// isHeldUp reports whether the oldest record is retried, or takes long.
func (q *Queue) isHeldUp() bool {
	t := q.tasks.first()
	return t.called && (t.failed || t.call == nil || q.pool.lastBegan.Sub(t.call.began) > heldUpAfter)
}

// notify wakes the partition's goroutine, unless that could only add records
// that the queue does not need yet.
func (q *Queue) notify() {
	if q.draining || !q.isSupplied(0) {
		q.changed.Notify()
	}
}

// limit returns the limit that the queue has reached, if any. Three quarters of
// the pool's bytes go to whichever queues come first. The rest is divided
// equally, so that blocked queues cannot starve the others.
func (q *Queue) limit() Limit {
	switch p := q.pool; {
	case q.tasks.len >= q.opts.MaxRecords:
		return Records
	case q.bytes >= q.opts.MaxBytes:
		return QueueBytes
	case p.bytes >= p.maxBytes/4*3 && q.memory() > p.maxBytes/4/int64(max(1, p.queues)):
		return PoolBytes
	}
	return NoLimit
}

func (q *Queue) memory() int64 { return q.bytes + int64(q.tasks.len)*recordOverhead }

// free releases the memory of records that have left a queue. Queues that wait
// for memory are woken only when usage is well below the limit, because they
// all compete for the freed space.
func (p *Pool) free(bytes int64) {
	p.bytes -= bytes
	if len(p.starved) > 0 && p.bytes < p.maxBytes/8*5 {
		for q := range p.starved {
			q.changed.Notify()
		}
		clear(p.starved)
	}
}

// Blocked returns the limit, if any, that keeps the queue from starting more
// records. progress is a counter that changes whenever some of the limited
// resource is freed.
func (q *Queue) Blocked() (limit Limit, progress uint64) {
	p := q.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case !q.opts.Open():
	case len(q.ready) == 0:
		return q.full, q.released
	case q.running == 0 && p.running == p.size:
		return Workers, p.returned
	}
	return NoLimit, 0
}

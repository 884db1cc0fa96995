package pool

// recordOverhead is the approximate memory of an unfinished record, excluding
// its payload.
const recordOverhead = 512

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

// HasRoom reports whether another record may be added. An empty queue always
// has room.
func (q *Queue) HasRoom() bool {
	q.pool.mu.Lock()
	defer q.pool.mu.Unlock()
	q.full = q.limit()
	if q.full == PoolBytes {
		q.pool.starved[q] = true
	}
	return q.full == NoLimit
}

// limit returns the limit that the queue has reached, if any. Three quarters of
// the pool's bytes go to whichever queues come first. The rest is divided
// equally, so that blocked queues cannot starve the others.
func (q *Queue) limit() Limit {
	switch p := q.pool; {
	case q.tasks.Len() >= q.opts.MaxRecords:
		return Records
	case q.bytes >= q.opts.MaxBytes:
		return QueueBytes
	case p.bytes >= p.maxBytes/4*3 && q.memory() > p.maxBytes/4/int64(max(1, p.queues)):
		return PoolBytes
	}
	return NoLimit
}

func (q *Queue) memory() int64 { return q.bytes + int64(q.tasks.Len())*recordOverhead }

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

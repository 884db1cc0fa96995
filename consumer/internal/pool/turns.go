package pool

import "time"

// Queues take turns at the workers, one call at a time. But with hundreds of
// queues, each call then finds nothing in the CPU's cache, which doubles the
// cost of a quick one.
//
// So the queues that have both a backlog and quick calls put their turns
// together, and spend them on one queue after the other, in streaks. Any other
// queue keeps its turn: it waits for no more calls than there are queues. Slow
// calls of any queue end the streaks, as the wait for one could then be long.
const streakCalls = refill

// quickCall is the most that quick calls take on average.
const quickCall = 20 * time.Microsecond

// A pace is the time by which recent calls have exceeded quickCall. The zero
// value is quick.
type pace time.Duration

const (
	slowPace    = pace(streakCalls * quickCall) // less is forgiven, as it may be a garbage collection
	slowestPace = 2 * slowPace                  // a streak's worth of calls can recover from it
)

func (p *pace) note(took time.Duration) { *p = min(max(*p+pace(took-quickCall), 0), slowestPace) }

func (p *pace) isQuick() bool { return *p < slowPace }

// choose returns the queue that gets the next worker, or nil. It picks the
// queue with the fewest running calls, and breaks ties by turns. Reserved
// workers go only to queues without a running call, so a partition whose
// handlers hang can take at most one reserved worker.
func (p *Pool) choose() *Queue {
	if p.running == p.size {
		return nil
	}

	best, other := leastServed(&p.turns), leastServed(&p.streaks)
	switch {
	case other == nil:
	case best == nil, other.running < best.running, other.running == best.running && p.streaked < best.due:
		best = other
	}

	if best != nil && best.running > 0 && p.size-p.running <= min(p.reserve, p.unserved) {
		return nil
	}
	return best
}

// leastServed returns the first of the queues with the fewest running calls, or
// nil if none can start a call. It delists the idle queues that it examines.
func leastServed(queues *list[Queue]) (best *Queue) {
	for q := range queues.all() {
		switch {
		case best != nil && q.running >= best.running:
		case !q.hasWork():
			q.delist()
		case q.awaitsProbe():
		case q.running == 0:
			return q
		default:
			best = q
		}
	}
	return best
}

// useTurn counts a call that is about to start. It moves the queue to the back
// of a list, unless its streak goes on.
func (q *Queue) useTurn() {
	if q.streak > 0 {
		q.pool.streaked++
	}
	quick := q.pace.isQuick() && q.pool.pace.isQuick()
	if quick && q.streak > 1 {
		q.streak--
		return
	}

	q.delist()
	if quick && q.backlog {
		q.streak = streakCalls
		q.pool.streaks.push(q, &q.turn)
	} else {
		q.enlist()
	}
}

// noteBacklog notes whether new records have brought enough work for a streak.
// If not, they must not wait for one.
func (q *Queue) noteBacklog(backlog bool) {
	q.backlog = backlog
	if !backlog && q.streak > 0 {
		q.delist()
		q.enlist()
	}
}

// noteSpeed counts a call that has freed its worker. A failure counts as slow.
// So does a deferred call, for its queue: its key stays blocked, so the queue
// could not use a whole streak.
func (q *Queue) noteSpeed(c *Call) {
	switch {
	case c.err != nil:
		q.pace, q.pool.pace = slowestPace, slowestPace
	case c.deferred:
		q.pace = slowestPace
		q.pool.pace.note(c.took)
	default:
		q.pace.note(c.took)
		q.pool.pace.note(c.took)
	}
}

// enlist makes the queue wait for a turn, unless it is listed already.
func (q *Queue) enlist() {
	if p := q.pool; q.turn.value == nil {
		q.due = p.streaked + uint64(p.streaks.len)
		p.turns.push(q, &q.turn)
	}
}

func (q *Queue) delist() {
	if q.streak > 0 {
		q.pool.streaks.remove(&q.turn)
	} else {
		q.pool.turns.remove(&q.turn)
	}
	q.streak = 0
}

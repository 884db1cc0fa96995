package pool

import (
	"math"
	"slices"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/process"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
)

// noBarrier is the value of Queue.barrier while no handler has called Seek.
const noBarrier = math.MaxInt64

// A Seek asks for a new position.
type Seek struct {
	Offset int64 // the target offset; negative for other targets, such as a timestamp
	// ByRecord says that the seek comes from the handler of the record at
	// offset Record. Otherwise the queue infers the caller.
	ByRecord bool
	Record   int64
	// Pending reports that an earlier seek, to PendingOffset, has not been
	// applied yet.
	Pending       bool
	PendingOffset int64
	// Revoking says that the partition is being revoked. A seek then skips
	// nothing, as shutdown may yet break a handler that has asked for it.
	Revoking bool
	// Later performs the seek if the queue postpones it. Later runs on its own
	// goroutine.
	Later func()
}

// A SeekResult describes how a queue handled a [Seek].
type SeekResult struct {
	// If Reposition is true, the caller must reposition the partition now, and
	// then drain the queue. If it is false, the queue has handled the seek.
	Reposition bool
	Skipped    int  // number of unfinished records that the seek skipped
	Kept       bool // the unfinished records before the new position will still be handled
	Ignored    bool // the seeking handler's record is finished, or another caller has skipped it
	Refused    bool // the seek could only skip records, and the partition is being revoked
}

// A jump is a seek by which the handler of one record skipped later ones.
type jump struct{ from, to int64 }

// Seek applies a seek by skipping or repeating queued records, if possible.
// This avoids fetching and delivering finished records again.
//
// A seek from a handler behaves as if records were handled in offset order. It
// does not affect earlier records, and it overrides seeks by the handlers of
// later records. But a later handler's skip takes effect at once, and stays if
// the partition changes owner before it is overridden.
//
// A handler may seek from another goroutine, so a seek to a delivered,
// unfinished record is attributed to that record's handler.
func (q *Queue) Seek(seek Seek) SeekResult {
	self := process.GoroutineID()
	q.pool.mu.Lock()
	defer q.pool.mu.Unlock()
	defer q.pool.wake()
	q.sought = true

	// The seeking handler is known if the seek names its record, or runs on its
	// goroutine.
	if seek.ByRecord {
		return q.seekFrom(q.find(seek.Record), seek)
	}
	for c := range q.inFlight.all() {
		if c.goroutine == self {
			return q.seekFrom(c.task, seek)
		}
	}

	// Otherwise, the target is the only hint of who is seeking.
	target := q.find(seek.Offset)
	first := q.firstUnfinished()
	if target != nil && (!target.called || target.skipped || seek.Offset == q.barrier && target.call == nil) {
		target = nil // the seek cannot have come from this record's handler
	}

	switch previous := q.find(seek.Offset - 1); {
	case seek.Pending && (target == nil || seek.Offset <= seek.PendingOffset):
		// This seek replaces the pending one, so it must reposition too.
	case target != nil &&
		(seek.Pending || first < seek.Offset && (seek.Revoking || !onlyBlocker(previous, target, first))):
		// Take it for a retry by the target's handler, which must not skip
		// earlier records.
		target.repeat()
		return SeekResult{Kept: true}
	case target != nil && previous != nil && previous.skipped: // nothing is left to skip
		target.repeat()
		return SeekResult{}
	case seek.Revoking && (previous != nil || seek.Offset >= q.end):
		// The seek could only skip records, which a revocation does not allow.
		return SeekResult{Refused: true}
	case previous != nil:
		skipped := q.skip(-1, seek.Offset)
		return SeekResult{Skipped: skipped}
	}

	// The queue cannot serve the seek. Repositioning also replaces any seek
	// that was postponed.
	q.barrier = noBarrier
	q.later = nil
	result := SeekResult{Reposition: true}
	if seek.Revoking { // the last commit stops at the first unfinished record
		return result
	}
	for t := range q.tasks.all() {
		if t.Offset >= seek.Offset {
			break
		}
		result.Skipped++
	}
	return result
}

// onlyBlocker reports whether the only plausible purpose of a seek is to skip
// the record just before its target. That record must be the first unfinished
// record, and must have failed. The target's handler must be running, and must
// have neither failed nor called Defer.
func onlyBlocker(previous, target *task, first int64) bool {
	return previous != nil && previous.Offset == first && previous.failed &&
		!target.failed && target.call != nil && !target.call.deferred
}

// repeat redelivers a record that was already delivered.
func (t *task) repeat() {
	if t.call != nil {
		t.call.repeatRecord()
	} else if t.timer != nil {
		t.timer.Reset(0)
	}
}

// seekFrom performs a seek that t's handler requested. t is nil if the record
// is finished.
func (q *Queue) seekFrom(t *task, s Seek) SeekResult {
	if t == nil || t.overruled {
		return SeekResult{Ignored: true}
	}

	own := t.Offset
	// A skipped record has left the queue, and must be fetched again.
	refetch := t.skipped && s.Offset == own || q.jumpedOver(own, s.Offset)
	absorbs := own < q.barrier && !refetch
	overridden := own > q.barrier || own < q.barrier && s.Pending
	switch {
	case overridden, absorbs && s.Offset == own, s.Revoking && s.Offset > own && !refetch:
		t.repeat()
		return SeekResult{}
	case absorbs && own < s.Offset && s.Offset <= q.end:
		q.noteJump(jump{own, s.Offset})
		return SeekResult{Skipped: q.skip(own, s.Offset)}
	}

	t.repeat() // keep the record unfinished, in case the partition moves before the seek is applied
	q.barrier, q.later = own, nil
	if q.firstUnfinished() >= own {
		return SeekResult{Reposition: true}
	}
	q.later = s.Later
	return SeekResult{Kept: true}
}

// jumpedOver reports whether a handler of a record in [from, to) has skipped
// the record at to. A seek from the one to the other overrides that skip.
func (q *Queue) jumpedOver(from, to int64) bool {
	return slices.ContainsFunc(q.jumps, func(j jump) bool { return from <= j.from && j.from < to && to < j.to })
}

// noteJump remembers j, and forgets the jumps that no handler can override any
// more.
func (q *Queue) noteJump(j jump) {
	oldest := q.tasks.first().Offset
	q.jumps = slices.DeleteFunc(q.jumps, func(j jump) bool { return j.from < oldest })
	if j.to > j.from+1 {
		q.jumps = append(q.jumps, j)
	}
}

// seekIfDue runs a postponed seek once the earlier records are finished.
func (q *Queue) seekIfDue() {
	if q.later != nil && q.firstUnfinished() >= q.barrier {
		go q.later()
		q.later = nil
	}
}

// repeatRecord schedules the record for redelivery, whatever the result of c.
func (c *Call) repeatRecord() {
	c.repeat = true
	c.expire(c.queue.opts.AckTimeout)
}

// skip marks the records in [from, to) as finished, and returns their number. A
// skipped record that is in flight still blocks later records with its key
// until its call has ended. from is the offset of the seeking handler's record,
// or -1. The seeks of the other skipped records no longer count.
func (q *Queue) skip(from, to int64) (n int) {
	if from <= q.barrier && q.barrier < to {
		q.barrier, q.later = noBarrier, nil
		q.enlist()
	}

	var free []*task
	for t := range q.tasks.all() {
		if t.Offset >= to {
			break
		}
		t.overruled = t.overruled || t.Offset > from
		if t.Offset < from || t.skipped {
			continue
		}
		t.skipped, n = true, n+1
		t.Job.Finished()
		if t.call != nil {
			t.call.expire(shutdown.Grace)
		} else if !t.awaitsKey {
			free = append(free, t)
		}
	}

	q.ready = slices.DeleteFunc(q.ready, func(t *task) bool { return t.skipped })
	for _, t := range free {
		t.stopTimer()
		q.release(t)
	}
	q.seekIfDue()
	return n
}

// expire sets a deadline for the call's acknowledgement, which may never come.
// It never extends an existing deadline.
func (c *Call) expire(after time.Duration) {
	p, at := c.queue.pool, time.Now().Add(after)
	if c.expiry != nil && (at.After(c.expiresAt) || !c.expiry.Stop()) {
		return
	}
	c.expiresAt = at

	c.expiry = time.AfterFunc(after, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		c.expired = true
		if c.task != nil && c.returned && c.err == nil {
			c.conclude(Leave, 0)
			p.wake()
		}
	})
}

// firstUnfinished returns the lowest unfinished offset, or noBarrier if all
// records are finished.
func (q *Queue) firstUnfinished() int64 {
	for t := range q.tasks.all() {
		if !t.skipped {
			return t.Offset
		}
	}
	return noBarrier
}

// find returns the task at an offset, or nil. It also finds a skipped task
// whose call is still in flight, so that a repeated seek does not reposition.
func (q *Queue) find(offset int64) *task {
	for t := range q.tasks.all() {
		if t.Offset == offset {
			return t
		}
		if t.Offset > offset {
			break
		}
	}
	return nil
}

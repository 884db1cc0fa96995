package pool

import (
	"bytes"
	"container/heap"
	"math"
	"runtime"
	"slices"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/shutdown"
)

// noBarrier is the value of Queue.barrier while no handler has called Seek.
const noBarrier = math.MaxInt64

// A Seek asks for a new position.
type Seek struct {
	Offset int64 // the target offset; negative for other targets, such as a timestamp
	// Pending reports that an earlier seek, to PendingOffset, has not been
	// applied yet.
	Pending       bool
	PendingOffset int64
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
}

// Seek applies a seek by skipping or repeating queued records, if possible.
// This avoids fetching and delivering finished records again.
//
// A seek from a handler behaves as if records were handled in offset order. It
// does not affect earlier records, and it overrides seeks by the handlers of
// later records. A handler may seek from another goroutine, so a seek to a
// delivered, unfinished record is attributed to that record's handler.
func (q *Queue) Seek(s Seek) SeekResult {
	self := goroutineID()
	q.pool.mu.Lock()
	defer q.pool.mu.Unlock()
	defer q.pool.wake()
	for e := q.inFlight.Front(); e != nil; e = e.Next() {
		if c := e.Value.(*Call); c.goroutine == self {
			return c.seek(s)
		}
	}
	target, first := q.find(s.Offset), q.firstUnfinished()
	if target != nil && (!target.called || target.skipped || s.Offset == q.barrier && target.call == nil) {
		target = nil // the seek cannot have come from this record's handler
	}
	switch previous := q.find(s.Offset - 1); {
	case s.Pending && (target == nil || s.Offset <= s.PendingOffset):
	case target != nil && (s.Pending || first < s.Offset && !onlyBlocker(previous, target, first)):
		target.repeat()
		return SeekResult{Kept: true}
	case previous != nil:
		return SeekResult{Skipped: q.skip(0, s.Offset)}
	}
	q.barrier, q.later = noBarrier, nil
	result := SeekResult{Reposition: true}
	for e := q.tasks.Front(); e != nil && taskOf(e).Offset < s.Offset; e = e.Next() {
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

// seek performs a seek that the call's handler requested.
func (c *Call) seek(s Seek) SeekResult {
	q, own := c.queue, c.task.Offset
	switch {
	case own > q.barrier, own < q.barrier && (s.Pending || s.Offset == own):
		c.repeatRecord()
		return SeekResult{}
	case own < q.barrier && own < s.Offset && s.Offset <= q.end:
		return SeekResult{Skipped: q.skip(own, s.Offset)}
	}
	c.repeatRecord() // keep the record unfinished, in case the partition moves before the seek is applied
	if q.barrier, q.later = own, nil; q.firstUnfinished() >= own {
		return SeekResult{Reposition: true}
	}
	q.later = s.Later
	return SeekResult{Kept: true}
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
// until its call has ended.
func (q *Queue) skip(from, to int64) (n int) {
	var free []*task
	for e := q.tasks.Front(); e != nil && taskOf(e).Offset < to; e = e.Next() {
		t := taskOf(e)
		if t.Offset < from || t.skipped {
			continue
		}
		t.skipped, n = true, n+1
		if t.Job.Finished(); t.call != nil {
			t.call.expire(shutdown.Grace)
		} else if !t.awaitsKey {
			free = append(free, t)
		}
	}
	q.ready = slices.DeleteFunc(q.ready, func(t *task) bool { return t.skipped })
	heap.Init(&q.ready)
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
		if c.expired = true; c.task != nil && c.returned && c.err == nil {
			c.conclude(Leave, 0)
			p.wake()
		}
	})
}

// firstUnfinished returns the lowest unfinished offset, or noBarrier if all
// records are finished.
func (q *Queue) firstUnfinished() int64 {
	for e := q.tasks.Front(); e != nil; e = e.Next() {
		if t := taskOf(e); !t.skipped {
			return t.Offset
		}
	}
	return noBarrier
}

// find returns the task at an offset, or nil. It also finds a skipped task
// whose call is still in flight, so that repeating a seek has no effect.
func (q *Queue) find(offset int64) *task {
	for e := q.tasks.Front(); e != nil && taskOf(e).Offset <= offset; e = e.Next() {
		if t := taskOf(e); t.Offset == offset {
			return t
		}
	}
	return nil
}

// goroutineID identifies the calling goroutine. Consumer.Seek takes no context,
// so this id is the only way to find out which record's handler called Seek.
func goroutineID() string {
	var trace [32]byte // begins with "goroutine 17 ["
	id, _, _ := bytes.Cut(trace[:runtime.Stack(trace[:], false)], []byte("["))
	return string(id)
}

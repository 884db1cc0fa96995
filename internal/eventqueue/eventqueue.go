// Package eventqueue orders the events of a simulation in virtual time.
package eventqueue

import (
	"container/heap"
	"time"
)

// A Queue returns events in time order. Events with equal times come in
// insertion order, which keeps simulations deterministic. The zero value is an
// empty queue.
type Queue struct {
	events events
	seq    int
}

// Push schedules a function to run at the given time.
func (q *Queue) Push(at time.Duration, do func()) {
	q.seq++
	heap.Push(&q.events, event{at, q.seq, do})
}

// Due reports whether an event is scheduled at or before the given time.
func (q *Queue) Due(by time.Duration) bool { return len(q.events) > 0 && q.events[0].at <= by }

// Pop removes and returns the first event. The queue must not be empty.
func (q *Queue) Pop() (at time.Duration, do func()) {
	e := heap.Pop(&q.events).(event)
	return e.at, e.do
}

type event struct {
	at  time.Duration
	seq int
	do  func()
}

type events []event

func (h events) Len() int      { return len(h) }
func (h events) Swap(i, k int) { h[i], h[k] = h[k], h[i] }
func (h *events) Push(x any)   { *h = append(*h, x.(event)) }

func (h events) Less(i, k int) bool {
	return h[i].at < h[k].at || h[i].at == h[k].at && h[i].seq < h[k].seq
}

func (h *events) Pop() any {
	last := len(*h) - 1
	e := (*h)[last]
	(*h)[last] = event{} // releases the closure
	*h = (*h)[:last]
	return e
}

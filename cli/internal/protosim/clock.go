package protosim

import (
	"container/heap"
	"time"
)

// A clock is virtual time and what will happen in it. What is due at one moment happens in the order in which it was asked for.
type clock struct {
	now    time.Duration
	seq    int
	events queue
}

type event struct {
	at  time.Duration
	seq int
	do  func()
}

// at has something happen at a time, or as soon as possible if that has gone by.
func (c *clock) at(t time.Duration, do func()) {
	c.seq++
	heap.Push(&c.events, event{at: max(t, c.now), seq: c.seq, do: do})
}

// after has something happen in a while.
func (c *clock) after(d time.Duration, do func()) { c.at(c.now+d, do) }

// next lets the next thing happen, if there is one that is due by a time.
func (c *clock) next(until time.Duration) bool {
	if len(c.events) == 0 || c.events[0].at > until {
		return false
	}
	e := heap.Pop(&c.events).(event)
	c.now = e.at
	e.do()
	return true
}

type queue []event

func (q queue) Len() int { return len(q) }
func (q queue) Less(i, k int) bool {
	return q[i].at < q[k].at || q[i].at == q[k].at && q[i].seq < q[k].seq
}
func (q queue) Swap(i, k int) { q[i], q[k] = q[k], q[i] }
func (q *queue) Push(x any)   { *q = append(*q, x.(event)) }
func (q *queue) Pop() any {
	last := len(*q) - 1
	e := (*q)[last]
	(*q)[last] = event{}
	*q = (*q)[:last]
	return e
}

// Package pool runs the records of many partitions on a bounded number of
// goroutines, in key order. Each partition has a [Queue]. A record that waits
// for its key, a retry or an acknowledgement occupies no worker.
package pool

import (
	"context"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/consumer/internal/wait"
)

// A Pool shares workers between queues. It is safe for concurrent use.
type Pool struct {
	size int

	mu       sync.Mutex // also guards the queues and their calls
	queues   []*Queue
	turn     int  // the index at which the search for work begins
	running  int  // calls that occupy a worker
	starting bool // a new goroutine has yet to look for work
}

// New returns a pool with a number of workers. Their goroutines exist only while
// there is work.
func New(size int) *Pool { return &Pool{size: size} }

// NewQueue adds a queue. It leaves the pool when opts.Handlers ends.
func (p *Pool) NewQueue(opts Options) *Queue {
	q := &Queue{pool: p, opts: opts, changed: wait.NewSignal()}
	q.clear()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queues = append(p.queues, q)
	context.AfterFunc(opts.Handlers, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.queues = slices.DeleteFunc(p.queues, func(other *Queue) bool { return other == q })
		p.wake()
	})
	return q
}

// choose returns the index of the queue that gets the next worker, or -1. That
// is the one with the fewest running calls, and equal ones take turns. The last
// free worker is kept for queues without a running call, if there are any, so
// that slow partitions cannot take all workers.
func (p *Pool) choose() int {
	if p.running == p.size {
		return -1
	}
	best, reserved := -1, false
	for n := range p.queues {
		i := (p.turn + n) % len(p.queues)
		switch q := p.queues[i]; {
		case q.running == 0 && q.hasWork():
			return i
		case q.running == 0:
			reserved = true
		case q.hasWork() && (best < 0 || q.running < p.queues[best].running):
			best = i
		}
	}
	if reserved && p.running == p.size-1 {
		return -1
	}
	return best
}

// wake starts a goroutine if there is work for one. The goroutine takes the
// record itself, so that no record starts long after a pause or a seek.
func (p *Pool) wake() {
	if !p.starting && p.choose() >= 0 {
		p.starting = true
		go p.work()
	}
}

func (p *Pool) work() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.starting = false
	for i := p.choose(); i >= 0; i = p.choose() {
		p.turn = i + 1
		p.runNext(p.queues[i])
	}
}

// runNext runs a queue's next call. It also frees the worker if the application
// ends the goroutine with runtime.Goexit.
func (p *Pool) runNext(q *Queue) {
	c, returned := q.take(), false
	p.running++
	q.running++
	p.wake()
	defer func() {
		if !returned {
			p.unlocked(c.end().Job.Exited)
		}
		p.running--
		q.running--
		q.changed.Notify()
		if !returned {
			p.wake()
		}
	}()
	c.run()
	returned = true
}

// unlocked runs the application's code.
func (p *Pool) unlocked(f func()) {
	p.mu.Unlock()
	defer p.mu.Lock()
	f()
}

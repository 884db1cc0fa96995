// Package pool handles the records of many partitions on a bounded number of
// goroutines. Records with the same key are handled in order. Each partition
// has a [Queue]. A record occupies no worker while it waits for an earlier
// record with its key, a retry or an acknowledgement.
package pool

import (
	"context"
	"sync"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/process"
	"github.com/assignkit/assignkit/internal/wait"
)

// A Pool shares workers and memory between queues. It is safe for concurrent
// use.
type Pool struct {
	size     int
	reserve  int // number of workers reserved for queues without a running call
	maxBytes int64

	mu       sync.Mutex // guards the pool, its queues and their calls
	queues   int
	unserved int    // number of queues without a running call
	running  int    // number of calls that occupy a worker
	streaked uint64 // count of calls in streaks
	returned uint64 // count of calls that have freed their worker

	// Every queue with work is in one of these round-robin lists. They may hold
	// idle queues too.
	turns, streaks list[Queue]
	pace           pace      // of all queues' calls
	lastBegan      time.Time // of the latest call; saves reading the clock

	idle     sync.Cond // goroutines without work wait here
	sleeping int
	starting bool // a worker was woken or started, and has not looked for work yet

	bytes   int64           // memory of all unfinished records
	starved map[*Queue]bool // queues that wait for other queues to free memory
	outage  outage
	reports []func() // calls of Options.Probing that have not returned yet
}

// New returns a pool with the given number of workers. maxBytes is the
// approximate memory limit for unfinished records. The pool's goroutines end
// when its last queue is removed.
func New(size int, maxBytes int64) *Pool {
	p := &Pool{size: size, reserve: max(size/4, min(size/2, 2)), maxBytes: maxBytes, starved: map[*Queue]bool{}}
	p.idle.L = &p.mu
	return p
}

// NewQueue adds a queue. The queue is removed when the opts.Handlers context
// ends.
func (p *Pool) NewQueue(opts Options) *Queue {
	q := &Queue{pool: p, opts: opts, changed: wait.NewSignal()}
	p.mu.Lock()
	defer p.mu.Unlock()
	q.clear()
	p.queues++
	p.unserved++

	context.AfterFunc(opts.Handlers, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		q.left = true
		if q.running == 0 {
			p.unserved--
		}
		if q.suspended {
			q.noteSuccess()
		}

		p.queues--
		if p.queues == 0 {
			p.sleeping = 0
			p.idle.Broadcast()
		}
		p.wake()
	})
	return q
}

// wake wakes or starts a worker goroutine if there is work. The worker picks
// its record only once it is running. A record that was picked earlier could
// start long after a pause or a seek.
func (p *Pool) wake() {
	if p.starting || p.choose() == nil {
		return
	}
	p.starting = true
	if p.sleeping > 0 {
		p.sleeping--
		p.idle.Signal()
	} else {
		go p.work()
	}
}

func (p *Pool) work() {
	self := process.GoroutineID()
	var turn process.Turn
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		p.starting = false
		for q := p.choose(); q != nil; q = p.choose() {
			q.useTurn()
			p.runNext(q, self, &turn)
		}

		if p.queues == 0 {
			return
		}

		turn.Reset()
		p.sleeping++
		p.idle.Wait()
	}
}

// runNext runs a queue's next call. It frees the worker even if the application
// ends the goroutine with runtime.Goexit. In that case the record stays
// unfinished.
func (p *Pool) runNext(q *Queue, goroutine string, turn *process.Turn) {
	c, returned := q.take(), false
	c.goroutine = goroutine
	c.turn = turn
	p.occupy(q, 1)
	p.wake()

	defer func() {
		c.goroutine = ""
		p.returned++
		p.occupy(q, -1)
		q.noteSpeed(c)
		q.notify()
		if !returned {
			c.conclude(Leave, 0)
			p.wake()
		}
	}()

	c.run()
	returned = true
}

// occupy changes the number of workers that a queue occupies.
func (p *Pool) occupy(q *Queue, n int) {
	if !q.left && (q.running == 0 || q.running+n == 0) {
		p.unserved -= n
	}
	p.running += n
	q.running += n
}

// unlocked runs the application's code with the pool's lock released.
func (p *Pool) unlocked(f func()) {
	p.mu.Unlock()
	defer p.mu.Lock()
	f()
}

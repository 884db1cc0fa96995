package consumer

import (
	"sync"

	"github.com/assignkit/assignkit/internal/wait"
)

// maxQueued limits how many events may be queued for a slow observer.
const maxQueued = 10_000

// A queue calls functions in order on its own goroutine, so that adding a
// function never blocks.
type queue struct {
	// failed is called when a queued function panics or calls runtime.Goexit.
	// Set it before queueing a function that may do so.
	failed func(error)

	mu      sync.Mutex
	waiting []func()
	dropped int
	closed  bool
	wake    wait.Signal
	done    chan struct{}
}

func newQueue() *queue {
	q := &queue{wake: wait.NewSignal(), done: make(chan struct{})}
	go q.run()
	return q
}

// add queues a function that must not be dropped. It returns false once the
// queue is closed.
func (q *queue) add(f func()) (ok bool) { return q.put(f, false) }

// offer queues a function, or drops it if the queue is full.
func (q *queue) offer(f func()) { q.put(f, true) }

func (q *queue) put(f func(), mayDrop bool) (ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return false
	}
	if mayDrop && len(q.waiting) >= maxQueued {
		q.dropped++
		return false
	}

	q.waiting = append(q.waiting, f)
	q.wake.Notify()
	return true
}

// close waits until all queued functions have run or quit is closed. It returns
// the number of dropped functions.
func (q *queue) close(quit <-chan struct{}) (dropped int) {
	q.mu.Lock()
	q.closed = true
	q.wake.Notify()
	q.mu.Unlock()

	select {
	case <-q.done:
	case <-quit:
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped
}

func (q *queue) run() {
	defer close(q.done)
	for range q.wake {
		// One signal may stand for many functions, so empty the queue before
		// waiting again.
		for {
			q.mu.Lock()
			list := q.waiting
			closed := q.closed
			q.waiting = nil
			q.mu.Unlock()

			if len(list) == 0 {
				if closed {
					return
				}
				break
			}
			q.call(list)
		}
	}
}

// call calls every function in list, even if an earlier function panics or
// calls runtime.Goexit.
func (q *queue) call(list []func()) {
	for len(list) > 0 {
		// enterCode costs a goroutine, so one call covers as much of the list
		// as it can.
		err := enterCode(func() error {
			for ; len(list) > 0; list = list[1:] {
				list[0]()
			}
			return nil
		})
		if err != nil {
			// The function that failed is still the first in the list.
			list = list[1:]
			q.failed(err)
		}
	}
}

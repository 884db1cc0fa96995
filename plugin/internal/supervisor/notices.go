package supervisor

import (
	"context"
	"sync"
)

// maxNotices is the maximum number of queued OnAssignment calls.
const maxNotices = 64

// notices is a queue that runs OnAssignment calls in order, in the background.
// It is safe for concurrent use.
type notices struct {
	mu    sync.Mutex
	queue []func()
	idle  chan struct{} // closed when the queue drains; nil while idle
}

// add queues a call, and drops the oldest call if the queue is full. The first
// argument starts the worker goroutine. If the worker cannot be started,
// nothing is queued.
func (n *notices) add(background func(func()) bool, call func()) (dropped, queued bool) {
	n.mu.Lock()
	defer n.mu.Unlock()

	if len(n.queue) == maxNotices {
		n.queue = append(n.queue[:0:0], n.queue[1:]...)
		dropped = true
	}
	n.queue = append(n.queue, call)

	// At most one worker runs, which keeps the calls in order.
	if n.idle == nil {
		n.idle = make(chan struct{})
		if started := background(n.work); !started {
			n.queue = nil
			n.idle = nil
			return false, false
		}
	}
	return dropped, true
}

// work runs the queued calls, outside the lock, until none is left.
func (n *notices) work() {
	for {
		n.mu.Lock()
		if len(n.queue) == 0 {
			close(n.idle)
			n.idle = nil
			n.mu.Unlock()
			return
		}
		call := n.queue[0]
		n.queue = n.queue[1:]
		n.mu.Unlock()

		call()
	}
}

// pending reports whether a call is queued or in flight.
func (n *notices) pending() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.idle != nil
}

// wait blocks until all queued calls have finished.
func (n *notices) wait(ctx context.Context) error {
	n.mu.Lock()
	idle := n.idle
	n.mu.Unlock()
	if idle == nil {
		return nil
	}

	select {
	case <-idle:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

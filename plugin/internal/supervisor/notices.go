package supervisor

import (
	"context"
	"sync"
)

// maxNotices is the maximum number of queued OnAssignment calls.
const maxNotices = 64

// notices is a queue that runs OnAssignment calls in order, in the background,
// so that a slow plugin does not hold up the member. It is safe for concurrent
// use.
type notices struct {
	mu    sync.Mutex
	queue []func()
	idle  chan struct{} // not nil exactly while a worker runs, which closes it at its end
}

// add queues a call. background starts the worker goroutine, and reports false
// if the supervisor is closed. Nothing is queued then.
func (n *notices) add(background func(func()) bool, call func()) (dropped, queued bool) {
	n.mu.Lock()
	defer n.mu.Unlock()

	// A plugin that hangs must not make the queue grow without bound. The
	// oldest assignment is the most outdated, so that one goes.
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

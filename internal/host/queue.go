package host

import (
	"log/slog"
	"sync"
	"time"
)

// maxQueued bounds the calls that pile up behind a hook that never returns.
const maxQueued = 16

// A Queue runs an assignor's UserData and OnAssignment hooks in order, on
// its own goroutine, so that one that hangs does not block the caller. Hooks
// must not panic.
type Queue struct {
	Timeout time.Duration       // a hook that runs this long counts as hanging
	Log     func() *slog.Logger // gets an error for such a hook

	mu      sync.Mutex    // guards the fields below
	queue   []hook        // without the running hook; empty unless running is true
	running bool          // the goroutine of run exists; there is at most one
	began   time.Time     // when the latest hook began or returned
	idle    chan struct{} // closed when the queue has run empty
	closed  bool
}

type hook struct {
	name string
	call func()
	done chan struct{}
}

// Add queues a call, and returns a channel that is closed once the call has run
// or is dropped. A full queue drops its oldest call.
func (q *Queue) Add(name string, call func()) (done <-chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()

	next := hook{name: name, call: call, done: make(chan struct{})}
	if q.closed {
		close(next.done)
		return next.done
	}

	// The latest calls describe the member's present state, so they stay.
	if len(q.queue) == maxQueued {
		close(q.queue[0].done)
		q.queue = q.queue[1:]
	}

	q.queue = append(q.queue, next)
	if !q.running {
		q.running = true
		q.began = time.Now() // Await may look before the goroutine has started
		q.idle = make(chan struct{})
		go q.run()
	}
	return next.done
}

// Hangs reports whether the running hook has exceeded the timeout.
func (q *Queue) Hangs() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.running && time.Since(q.began) >= q.Timeout
}

// run calls the queued hooks, and returns when none is left. It cannot
// interrupt a hook that hangs, so it only logs that.
func (q *Queue) run() {
	for {
		q.mu.Lock()
		if len(q.queue) == 0 {
			q.running = false
			close(q.idle)
			q.mu.Unlock()
			return
		}
		next := q.queue[0]
		q.queue, q.began = q.queue[1:], time.Now()
		q.mu.Unlock()

		late := time.AfterFunc(q.Timeout, func() {
			q.Log().Error("an assignor's hook has not returned; its other hooks wait until it does",
				"hook", next.name, "after", q.Timeout)
		})
		next.call()
		late.Stop()
		close(next.done)

		q.mu.Lock()
		q.began = time.Now() // a hook that was late no longer counts as hanging
		q.mu.Unlock()
	}
}

// Await waits until a channel of this queue is closed, or a hook hangs. The
// timeout applies to each hook, so it starts again whenever one returns.
func (q *Queue) Await(done <-chan struct{}) {
	for {
		q.mu.Lock()
		left := q.Timeout - time.Since(q.began)
		q.mu.Unlock()
		if left <= 0 { // a hook hangs, or the queue is idle and done is closed
			return
		}

		select {
		case <-done:
			return
		case <-time.After(left):
		}
	}
}

// Close drops the queued hooks, and waits for the running one unless it hangs.
func (q *Queue) Close() {
	q.mu.Lock()
	for _, dropped := range q.queue {
		close(dropped.done)
	}
	q.closed, q.queue = true, nil
	running, idle := q.running, q.idle
	q.mu.Unlock()

	if running {
		q.Await(idle)
	}
}

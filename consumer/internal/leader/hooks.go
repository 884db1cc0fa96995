package leader

import (
	"log/slog"
	"sync"
	"time"
)

// HookTimeout is how long anybody waits for an assignor's hook.
const HookTimeout = 2 * time.Second

// hookQueue runs an assignor's UserData and OnAssignment hooks in order, outside
// the event loop. While one hangs, it accepts no more.
type hookQueue struct {
	log *slog.Logger

	mu      sync.Mutex
	queue   []hook
	running bool
	began   time.Time     // when the latest hook began or returned
	idle    chan struct{} // closed when the queue has run empty
	closed  bool
}

type hook struct {
	name string
	call func()
	done chan struct{}
}

// add queues a call, and returns a channel that is closed once it has run.
func (q *hookQueue) add(name string, call func()) (done <-chan struct{}, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed || q.running && time.Since(q.began) >= HookTimeout {
		return nil, false
	}
	next := hook{name: name, call: call, done: make(chan struct{})}
	q.queue = append(q.queue, next)
	if !q.running {
		q.running, q.began, q.idle = true, time.Now(), make(chan struct{})
		go q.run()
	}
	return next.done, true
}

func (q *hookQueue) run() {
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
		late := time.AfterFunc(HookTimeout, func() {
			q.log.Error("an assignor's hook has not returned; its hooks are skipped until it does",
				"hook", next.name, "after", HookTimeout)
		})
		next.call()
		late.Stop()
		close(next.done)
		q.mu.Lock()
		q.began = time.Now()
		q.mu.Unlock()
	}
}

// await waits for done, unless a hook hangs.
func (q *hookQueue) await(done <-chan struct{}) {
	for {
		q.mu.Lock()
		left := HookTimeout - time.Since(q.began)
		q.mu.Unlock()
		if left <= 0 {
			return
		}
		select {
		case <-done:
			return
		case <-time.After(left):
		}
	}
}

// close drops the queued hooks, and waits for the running one unless it hangs.
func (q *hookQueue) close() {
	q.mu.Lock()
	for _, dropped := range q.queue {
		close(dropped.done)
	}
	q.closed, q.queue = true, nil
	running, idle := q.running, q.idle
	q.mu.Unlock()
	if running {
		q.await(idle)
	}
}

package consumer

import (
	"fmt"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
)

// rewound follows the fetcher back to an offset, after the log has become
// shorter. It acts as a seek: the next commit may go back, and messages from
// before cannot be committed. It returns false if the worker is to end. It is
// for the worker's goroutine.
func (w *worker) rewound(b *fetch.Batch) bool {
	if !w.callReset(callbacks.Reset{Partition: w.at, Next: b.Next, Diverged: b.Diverged}) {
		return false
	}
	h := w.driver.host
	h.mu.Lock()
	defer h.mu.Unlock()
	w.turning.Lock()
	defer w.turning.Unlock()
	if w.target != nil || h.workers[w.at] != w { // a seek has overtaken it, or the partition is gone
		return true
	}
	w.positions.read(w.at, b)
	h.turned[w.at] = true
	h.eras[w.at]++
	w.begins(h.eras[w.at])
	w.skip = 0
	w.progress.Reset(b.Next)
	return true
}

// callReset calls the functions of [callbacks.Assignment.OnReset]. It retries
// them as often as a handler, and then ends Run.
func (w *worker) callReset(r callbacks.Reset) bool {
	if w.onReset == nil {
		return true
	}
	if p := w.driver.poll; p != nil {
		p.idle(w) // Poll must not wait for the application's code
	}
	// The functions may commit the lower offset.
	h, next := w.driver.host, r.Next
	h.mu.Lock()
	h.turned[w.at] = true
	h.mu.Unlock()
	w.positions.setFloor(w.at, none)
	w.progress.Begin(next)
	defer w.progress.Idle()
	defer w.obstacles.clear(&w.handling)
	for attempt := 1; ; attempt++ {
		err := enterCode(func() error { return w.onReset(w.ctx, r) })
		if err == nil || w.ctx.Err() != nil {
			return err == nil
		}
		failure := &HandlerError{Partition: w.at, Offset: next, Err: fmt.Errorf("OnReset: %w", err)}
		if w.policy.Retries >= 0 && attempt > w.policy.Retries {
			w.failed(failure, attempt, "stop")
			w.fail(failure)
			return false
		}
		if w.retrying(failure, attempt); !w.await(w.policy.wait(attempt)) {
			return false
		}
		if w.sought() {
			return true
		}
	}
}

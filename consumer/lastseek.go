package consumer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// resolveSeeks makes the seeks of revoked partitions ready for the last commit:
// it looks up the offset of a seek to the earliest, the latest or a time. It
// returns their stopped workers, and one for each partition that was
// repositioned before it started.
func (h *host) resolveSeeks(ctx context.Context, parts []strategy.TopicPartition) []*worker {
	workers := h.of(parts)
	if h.driver.cfg.Commits == CommitManual {
		return workers
	}
	if deadline, ok := ctx.Deadline(); ok { // the commit needs time too
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, min(time.Until(deadline)/2, lookTime))
		defer cancel()
	}
	var lookups sync.WaitGroup
	h.mu.Lock()
	for _, p := range parts {
		if to, ok := h.sought[p]; ok {
			w := newWorker(h.driver, p, to, false)
			w.target = &to
			w.kill(nil)
			workers = append(workers, w)
		}
	}
	for _, w := range workers {
		if _, due := w.due(); h.turned[w.at] && !due {
			lookups.Go(func() { w.resolveSeek(ctx) })
		}
	}
	h.mu.Unlock()
	lookups.Wait()
	return workers
}

// resolveSeek turns a stopped worker's seek into one to an offset, or reports
// that it is lost.
func (w *worker) resolveSeek(ctx context.Context) {
	w.turning.Lock()
	to := w.start
	if w.target != nil {
		to = *w.target
	}
	w.turning.Unlock()
	d := w.driver
	reader, err := d.fetcher.Open(w.at, to, none)
	if err == nil {
		defer reader.Close()
		if until(ctx, func() bool { _, known := reader.Start(); return known }) {
			at, _ := reader.Start()
			w.change(func() { w.target = &callbacks.Start{From: callbacks.FromOffset, Offset: at.Offset} })
			return
		}
		err = errors.Join(reader.State().Err, context.Cause(ctx))
	}
	err = fmt.Errorf("looking up the offset failed: %w", err)
	d.post(func() {
		d.commitFailed(map[strategy.TopicPartition]error{w.at: err})
		d.seekLost(w.at, err)
	})
}

// seekLost makes Close fail if it could not commit a seek. It belongs to the loop.
func (d *driver) seekLost(p strategy.TopicPartition, err error) {
	if d.leaving.Load() {
		d.failure = errors.Join(d.failure,
			fmt.Errorf("consumer: the last Seek of %s was not committed: %w", name(p), err))
	}
}

// until polls for a state of the fetcher that has no signal. It returns false if
// ctx ends first.
func until(ctx context.Context, reached func() bool) bool {
	for wait := time.Millisecond; !reached(); wait = min(2*wait, 20*time.Millisecond) {
		if !pause(ctx, wait) {
			return false
		}
	}
	return true
}

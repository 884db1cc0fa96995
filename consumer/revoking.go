package consumer

import (
	"context"
	"slices"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// revoke drains partitions, commits them, and lets the application know. Those whose handler does not end are lost instead, and so are
// those that do not exist any more, also if only a look tells so: whoever noticed first has started the rebalance that takes them away. That is
// looked for only where nothing of a topic stays, as what moves should not wait for it.
func (h *host) revoke(ctx context.Context, cb *membership.Callback) {
	deleted := make(chan []strategy.TopicPartition, 1)
	suspects := h.last(cb.Partitions)
	if len(suspects) == 0 || h.driver.leaving.Load() { // then nobody is asked who may not answer
		deleted <- nil
	} else {
		go func() { deleted <- h.driver.topics.confirm(ctx, suspects, true) }()
	}
	drained, undrained := h.drain(ctx, cb.Partitions)
	gone := slices.Concat(cb.Gone, <-deleted)
	if len(undrained) > 0 {
		h.giveUp(undrained)
		h.lost(ctx, cb.Generation, undrained, callbacks.LossUndrained, errUndrained)
	}
	if ctx.Err() != nil {
		h.lost(ctx, cb.Generation, drained, h.driver.lossReason(), context.Cause(ctx))
		return
	}
	gone, kept := parted(drained, gone)
	if len(gone) > 0 {
		h.lost(ctx, cb.Generation, gone, callbacks.LossDeleted, nil)
	}
	workers := h.resolveSeeks(ctx, kept)
	h.commit(ctx, workers)
	h.revoked(ctx, cb.Generation, kept, workers)
}

// commit commits what workers have processed, and waits until that is answered or ctx ends.
func (h *host) commit(ctx context.Context, workers []*worker) {
	answered := make(chan struct{})
	posted := h.driver.post(func() { h.driver.commitProcessed(workers, func() { close(answered) }) })
	if !posted {
		return
	}
	select {
	case <-answered:
	case <-ctx.Done():
	}
}

// revoked calls OnRevoke.
func (h *host) revoked(ctx context.Context, generation int32, parts []strategy.TopicPartition, workers []*worker) {
	if parts = h.take(parts); len(parts) == 0 {
		return
	}
	positions := map[strategy.TopicPartition]int64{}
	for _, w := range workers {
		if next := w.nextToProcess(); next != none {
			positions[w.at] = next
		}
	}
	r := &callbacks.Revocation{Event: h.event(generation, nil), Removed: strategy.ByTopic(parts), Positions: positions, CommitFunc: h.driver.commitNow}
	_ = h.timed("revoke", r.Removed, func() error { return h.user.Revoked(ctx, r) }) // was reported, and changes nothing
	r.End()
}

// lost waits a moment for handlers, whose contexts have ended, and calls OnLost.
func (h *host) lost(ctx context.Context, generation int32, parts []strategy.TopicPartition, reason callbacks.LossReason, cause error) {
	workers := h.of(parts)
	for _, w := range workers {
		w.kill(errLost)
	}
	if reason != callbacks.LossUndrained {
		timer := time.NewTimer(graceful)
		defer timer.Stop()
		if !allDone(workers, timer.C, nil, nil) {
			h.giveUp(stillWorking(workers))
		}
	}
	if parts = h.take(parts); len(parts) == 0 {
		return
	}
	if reason == callbacks.LossDeleted {
		h.noteDeleted(parts, workers)
	}
	// What the context of a callback that was cancelled is good for, a loss cannot use.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), h.driver.cfg.RebalanceTimeout)
	defer cancel()
	defer context.AfterFunc(h.driver.last, cancel)()
	l := &callbacks.Loss{Event: h.event(generation, nil), Removed: strategy.ByTopic(parts), Reason: reason, Err: cause}
	_ = h.timed("lost", l.Removed, func() error { return h.user.Lost(ctx, l) }) // was reported, and changes nothing
}

func (h *host) noteDeleted(parts []strategy.TopicPartition, workers []*worker) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.deleted == nil {
		h.deleted = map[strategy.TopicPartition]topicID{}
	}
	for _, p := range parts {
		h.deleted[p] = topicID{}
	}
	for _, w := range workers {
		h.deleted[w.at] = w.topicID
	}
}

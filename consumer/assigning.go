package consumer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// begin is where a partition begins.
type begin struct {
	callbacks.Start
	resumed  bool                // that is what the group has committed
	withheld error               // why the committed offset, at which it starts, is not known yet
	onReset  callbacks.ResetFunc // may be nil
}

// assign finds out where partitions begin and calls OnAssign. Committed offsets are asked for until they are had or the partitions are lost,
// also past the deadline, as Run does not end for a broker that is away; OnAssign has half of Rebalance at least in any case.
func (h *host) assign(ctx context.Context, cb *membership.Callback, deadline time.Time) error {
	stored, err := h.committed(ctx, cb.Partitions, deadline)
	refused, err := refusedOf(err)
	if err != nil {
		return fmt.Errorf("consumer: asking for committed offsets: %w", err)
	}
	outdated := h.outdate(ctx, stored)
	if len(stored)+len(refused) < len(cb.Partitions) {
		if err := h.driver.topics.findAdded(ctx, cb.Partitions); err != nil {
			return fmt.Errorf("consumer: asking for committed offsets: %w", err)
		}
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	committed := make(map[strategy.TopicPartition]callbacks.Offset, len(stored))
	for _, p := range cb.Partitions { // now, as OnAssign may commit
		if o, ok := stored[p]; ok {
			committed[p] = callbacks.Offset{Offset: o.Offset, Metadata: o.Metadata}
			h.driver.positions.begin(p, o.Offset, o.LeaderEpoch)
		} else {
			h.driver.positions.begin(p, none, none)
		}
	}
	// Overwrite the outdated ones, or the next owner would resume there.
	h.driver.askCommit(outdated, h.erasOf(outdated), func(err error) {
		if err != nil {
			h.driver.log.Warn("resetting the offsets of a recreated topic failed", "error", err)
		}
	})
	defer h.driver.obstacles.clear(cb)
	for attempt := 1; ; attempt++ {
		a := &callbacks.Assignment{Event: h.event(cb.Generation, cb.Partitions), Added: strategy.ByTopic(cb.Partitions), Committed: committed}
		h.addHooks(a)
		bounded, free := h.atLeastHalf(ctx, deadline)
		err = h.timed("assign", a.Added, func() error { return h.user.Assigned(bounded, a) })
		free()
		starts := a.End()
		if err == nil {
			h.begin(cb.Partitions, starts, a.Resets(), stored, refused)
			return nil
		}
		if !h.driver.cfg.RetryAssign || ctx.Err() != nil {
			return fmt.Errorf("consumer: OnAssign: %w", err)
		}
		h.driver.obstacles.set(cb, 0, fmt.Errorf("consumer: OnAssign failed and is retried: %w", err))
		bounded, free = h.atLeastHalf(ctx, deadline)
		h.revoked(bounded, cb.Generation, cb.Partitions, nil)
		free()
		select {
		case <-time.After(min(time.Duration(attempt)*100*time.Millisecond, 5*time.Second)):
		case <-h.ending:
			return fmt.Errorf("consumer: OnAssign: %w", err)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// atLeastHalf bounds a call of OnAssign, or of OnRevoke before OnAssign is tried again, which has as much time then.
func (h *host) atLeastHalf(ctx context.Context, deadline time.Time) (context.Context, context.CancelFunc) {
	if least := time.Now().Add(h.driver.cfg.RebalanceTimeout / 2); deadline.Before(least) {
		deadline = least
	}
	return context.WithDeadline(ctx, deadline)
}

// committed returns what the group has committed. That it takes long makes the member not ready.
func (h *host) committed(
	ctx context.Context, parts []strategy.TopicPartition, deadline time.Time,
) (map[strategy.TopicPartition]groupclient.Offset, error) {
	h.late.Store(&deadline)
	defer h.late.Store(nil)
	defer time.AfterFunc(time.Until(deadline), func() {
		h.driver.log.Warn("committed offsets cannot be had, and are asked for again and again", "partitions", len(parts))
	}).Stop()
	return h.driver.lanes.Committed(ctx, parts)
}

// outdate drops the committed offsets of partitions that were lost as deleted
// since the last assignment: a commit for the old topic may have been stored for
// the new one. A topic that is back with the same id was never deleted. It returns
// offset 0 for each that it drops.
func (h *host) outdate(
	ctx context.Context, stored map[strategy.TopicPartition]groupclient.Offset,
) map[strategy.TopicPartition]callbacks.Offset {
	h.mu.Lock()
	deleted := h.deleted
	h.deleted = nil
	h.mu.Unlock()
	maps.DeleteFunc(deleted, func(p strategy.TopicPartition, _ topicID) bool { _, ok := stored[p]; return !ok })
	if len(deleted) == 0 {
		return nil
	}
	dropped := map[strategy.TopicPartition]callbacks.Offset{}
	h.driver.topics.confirm(ctx, slices.SortedFunc(maps.Keys(deleted), strategy.TopicPartition.Compare), false)
	for p, id := range deleted {
		if id == (topicID{}) || id != h.driver.topics.id(p.Topic) {
			delete(stored, p)
			dropped[p] = callbacks.Offset{}
		}
	}
	return dropped
}

// forgetDeleted trusts the committed offsets of lost partitions again, once
// their recreated topic has gone to other members.
func (h *host) forgetDeleted(assigned []strategy.TopicPartition) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.deleted, func(p strategy.TopicPartition, _ topicID) bool {
		_, own := slices.BinarySearchFunc(assigned, p, strategy.TopicPartition.Compare)
		return !own && len(h.driver.topics.unknown([]strategy.TopicPartition{p})) == 0
	})
}

// begin notes where partitions will start. Those whose committed offsets are refused begin when they are told, unless the application has said where.
func (h *host) begin(
	parts []strategy.TopicPartition, starts map[strategy.TopicPartition]callbacks.Start, onReset callbacks.ResetFunc,
	stored map[strategy.TopicPartition]groupclient.Offset, refused map[strategy.TopicPartition]error,
) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range parts {
		o, ok := stored[p]
		b := h.beginning(p, starts[p], o.Offset, ok)
		if why := refused[p]; why != nil && starts[p].From == callbacks.FromCommitted {
			b = begin{withheld: why}
		}
		b.onReset = onReset
		h.starts[p] = b
		if b.resumed {
			h.driver.resumeAt(p, o.Offset)
		} else if !ok || b.From != callbacks.FromOffset || b.Offset != o.Offset { // else the committed epoch applies
			h.driver.positions.begin(p, none, none)
		}
	}
}

// beginning says where a partition begins: where the application has said, where the group has committed, or where the configuration
// says, with what is new read whole.
func (h *host) beginning(p strategy.TopicPartition, set callbacks.Start, committed int64, ok bool) begin {
	switch {
	case set.From != callbacks.FromCommitted:
		return begin{Start: set}
	case ok:
		return begin{Start: callbacks.Start{From: callbacks.FromOffset, Offset: committed}, resumed: true}
	case h.driver.topics.grown(p):
		return begin{Start: callbacks.Start{From: callbacks.FromEarliest}}
	}
	return begin{Start: h.driver.cfg.Start}
}

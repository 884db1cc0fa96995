package assignment

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/strategy"
)

// Assign finds out where partitions start, and calls OnAssign. It asks for
// committed offsets until ctx ends, even past the deadline, because Run does not
// end for an unavailable broker.
func (m *Manager) Assign(ctx context.Context, c Change) error {
	defer c.Prepared.settle(false)
	offsets, err := m.fetchOffsets(ctx, c)
	if err != nil {
		return fmt.Errorf("consumer: fetching committed offsets: %w", err)
	}
	outdated := m.dropOutdated(ctx, c.Generation, offsets)
	if len(offsets.Committed)+len(offsets.Refused) < len(c.Partitions) {
		if err := m.opts.Topics.FindAdded(ctx, c.Partitions); err != nil {
			return fmt.Errorf("consumer: fetching committed offsets: %w", err)
		}
	}
	if c.Prepared.await(ctx); ctx.Err() != nil {
		return context.Cause(ctx)
	}
	c.Prepared.settle(true)
	m.opts.Table.Track(c.Partitions, offsets)
	// Otherwise the next owner would resume at the outdated offsets.
	m.opts.Committer.Overwrite(outdated, func(err error) {
		if err != nil {
			m.opts.Log.Warn("resetting the offsets of a recreated topic failed", "error", err)
		}
	})
	defer m.opts.Problems.Clear(m)
	for attempt := 1; ; attempt++ {
		err := m.callAssign(ctx, c, offsets)
		if err == nil {
			return nil
		}
		if !m.opts.RetryAssign || ctx.Err() != nil || errors.Is(err, callbacks.ErrMisconfigured) {
			return fmt.Errorf("consumer: OnAssign: %w", err)
		}
		m.opts.Problems.Set(m, 0, fmt.Errorf("consumer: OnAssign failed and is retried: %w", err))
		bounded, cancel := m.withCallbackDeadline(ctx, c.Deadline)
		m.callRevoke(bounded, c.Generation, c.Partitions, nil)
		cancel()
		select {
		case <-time.After(min(time.Duration(attempt)*100*time.Millisecond, 5*time.Second)):
		case <-m.opts.Shutdown.Begun:
			return fmt.Errorf("consumer: OnAssign: %w", err)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (m *Manager) callAssign(ctx context.Context, c Change, offsets partition.Offsets) error {
	m.opts.Table.Add(c.Partitions)
	a := &callbacks.Assignment{
		Event: m.event(c.Generation), Added: strategy.ByTopic(c.Partitions), SeekFunc: m.opts.Seek,
		Committed: make(commit.Offsets, len(offsets.Committed)), TopicIDs: map[string][16]byte{},
	}
	for p, o := range offsets.Committed {
		a.Committed[p] = callbacks.Offset{Offset: o.Offset, Metadata: finished.Application(o.Metadata)}
	}
	for _, added := range a.Added {
		a.TopicIDs[added.Topic] = m.opts.Topics.ID(added.Topic)
	}
	m.logChange(slog.LevelInfo, "partitions assigned", &a.Event, a.Added)
	ctx, cancel := m.withCallbackDeadline(ctx, c.Deadline)
	err := m.call("assign", a.Added, func() error { return m.opts.Callbacks.Assigned(ctx, a) })
	cancel()
	if starts := a.End(); err == nil {
		m.opts.Table.SetStarts(c.Partitions, offsets, starts, a.Resets())
	}
	return err
}

// withCallbackDeadline gives a callback at least half of the rebalance timeout,
// however long the offsets took.
func (m *Manager) withCallbackDeadline(ctx context.Context, deadline time.Time) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, max(time.Until(deadline), m.opts.RebalanceTimeout/2))
}

var errNoOffsets = errors.New("consumer: the group's committed offsets cannot be fetched")

// fetchOffsets makes the member not ready once the deadline has passed.
func (m *Manager) fetchOffsets(ctx context.Context, c Change) (partition.Offsets, error) {
	defer m.opts.Problems.During(time.Until(c.Deadline), errNoOffsets)()
	defer time.AfterFunc(time.Until(c.Deadline), func() {
		m.opts.Log.Warn("fetching committed offsets failed; retrying", "partitions", len(c.Partitions))
	}).Stop()
	return m.opts.Table.FetchOffsets(ctx, c.Partitions)
}

// dropOutdated drops the committed offsets of partitions that were lost as
// deleted since the last Assign: a commit for the old topic may have been stored
// for the new one. A topic that is back with the same id was never deleted. It
// returns offset 0 for each that it drops.
func (m *Manager) dropOutdated(ctx context.Context, generation int32, offsets partition.Offsets) commit.Offsets {
	m.mu.Lock()
	deleted := m.deleted
	m.deleted = nil
	// The deletion and the creation take an epoch each. In any further one,
	// which this member may not have seen, another can have committed.
	if m.opts.SkipsEpochs && generation > m.deletedIn+2 {
		deleted = nil
	}
	m.mu.Unlock()
	maps.DeleteFunc(deleted, func(p strategy.TopicPartition, _ topics.ID) bool {
		_, committed := offsets.Committed[p]
		return !committed
	})
	if len(deleted) == 0 {
		return nil
	}
	m.opts.Topics.Confirm(ctx, slices.SortedFunc(maps.Keys(deleted), strategy.TopicPartition.Compare), false)
	dropped := commit.Offsets{}
	for p, id := range deleted {
		if id == (topics.ID{}) || id != m.opts.Topics.ID(p.Topic) {
			delete(offsets.Committed, p)
			dropped[p] = callbacks.Offset{}
		}
	}
	return dropped
}

func (m *Manager) noteDeleted(generation int32, parts []strategy.TopicPartition, workers []*partition.Worker) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.deleted == nil {
		m.deleted = map[strategy.TopicPartition]topics.ID{}
	}
	m.deletedIn = generation
	for _, p := range parts {
		m.deleted[p] = topics.ID{}
	}
	for _, w := range workers {
		m.deleted[w.At] = w.TopicID
	}
}

// Received takes note of a new, sorted assignment, before its callbacks run. It
// is for the event loop. Previous is the member's generation until now.
func (m *Manager) Received(assigned []strategy.TopicPartition, previous, generation int32) {
	if len(m.opts.Table.Owned()) > len(strategy.ByTopic(assigned)) {
		m.opts.Topics.RefreshSoon() // a topic may be gone, which the revocation needs to know
	}
	if generation == previous {
		return // the consumer protocol takes an old topic back before it assigns the new one
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	// Offsets of a recreated topic are valid again once other members have it, as
	// they may have had while this one was out of the group.
	rejoined := m.opts.SkipsEpochs && previous == strategy.NoGeneration
	maps.DeleteFunc(m.deleted, func(p strategy.TopicPartition, _ topics.ID) bool {
		_, own := slices.BinarySearchFunc(assigned, p, strategy.TopicPartition.Compare)
		return rejoined || !own && m.opts.Topics.Exists(p)
	})
}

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
	"github.com/assignkit/assignkit/consumer/internal/readiness"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/offsetstore"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// pendingPatience is how long an assignment waits for offsets that are
	// pending in a transaction. That is enough for a transaction that is being
	// committed.
	pendingPatience = time.Second
	// startPatience is how long a change of ownership waits for a request that
	// resolves or stores starts.
	startPatience = 2 * time.Second
	// A deferred task's backoff doubles from retryFirst up to retryMost.
	retryFirst = 100 * time.Millisecond
	retryMost  = 10 * time.Second
)

// Assign finds the partitions' start offsets, and calls OnAssign. If a
// partition's committed offset is unavailable or its OnAssign must be retried,
// Assign finishes that partition later, in the background. See [task].
func (m *Manager) Assign(ctx context.Context, c Change) error {
	m.keepPrepared(c.Prepared)
	t := task{Change: c, deleted: m.takeDeleted(c.Generation), patience: min(pendingPatience, m.startTimeout()/2)}

	bounded, cancel := context.WithTimeout(ctx, m.startTimeout())
	defer cancel()
	offsets, err := m.findStarts(bounded, t)
	if err != nil {
		if ctx.Err() != nil || bounded.Err() == nil {
			return err
		}
		m.opts.Log.Warn("fetching committed offsets failed; retrying", "partitions", len(c.Partitions), "error", err)
		for _, p := range c.Partitions {
			m.opts.Problems.Set(waitKey(p), 0, fmt.Errorf("%w: %w", errNoOffsets, errors.Unwrap(err)))
		}
		m.postpone(t, 0)
		return nil
	}

	c.Prepared.await(ctx)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return m.assign(ctx, m.postponeUnknown(t, offsets), offsets)
}

var (
	errNoOffsets   = errors.New("consumer: the group's committed offsets cannot be fetched")
	errNoPartition = errors.New("the partition is assigned, but the brokers' metadata lacks it")
)

// startTimeout is how long other assignment changes may wait while Assign
// fetches offsets.
//
// After that, the new partitions wait as for an offset that is pending in a
// transaction. So does a partition that OffsetFetch omits.
func (m *Manager) startTimeout() time.Duration { return min(m.opts.RebalanceTimeout/4, 10*time.Second) }

// findStarts fetches the offsets that determine where partitions start. It
// retries until ctx ends, because an unavailable broker must not end Run.
//
// If a partition's leader does not respond to the lookup of a start offset, the
// member's other partitions wait too: once, for 7 s.
func (m *Manager) findStarts(ctx context.Context, t task) (partition.Offsets, error) {
	// OnAssign and commits need the ids of topics that only others have seen.
	unknown := slices.DeleteFunc(slices.Clone(t.Partitions), m.opts.Topics.Exists)
	if len(unknown) > 0 {
		m.opts.Topics.Confirm(ctx, unknown, false)
		unknown = slices.DeleteFunc(unknown, m.opts.Topics.Exists)
	}

	offsets, err := m.opts.Table.FetchOffsets(ctx, t.Partitions, t.patience)
	if err == nil {
		// A leader with stale metadata may assign a deleted topic. Its offsets,
		// in Kafka or in the application, would then apply to a recreated one.
		for _, p := range unknown {
			if offsets.Refused[p] == nil { // without its ACLs, a topic is unknown too
				offsets.Postpone(p, errNoPartition)
			}
		}
		m.postponed.holdBack(t.Partitions, &offsets)

		patience := starts.Patience{Timeout: min(startPatience, m.startTimeout()/3)}
		err = offsets.ResolveStarts(ctx, m.opts.Starts, t.Partitions, patience)
	}
	if err != nil {
		return offsets, fmt.Errorf("consumer: fetching committed offsets: %w", err)
	}
	return offsets, nil
}

// assign calls OnAssign, and schedules a retry if the call fails. The caller
// must hold the lock of [deferrals.turn].
func (m *Manager) assign(ctx context.Context, t task, offsets partition.Offsets) error {
	if len(t.Partitions) == 0 {
		return nil
	}

	outdated := m.dropOutdated(ctx, t, offsets)
	m.settle(t.Partitions, true)
	m.opts.Table.Track(t.Partitions, offsets)

	// Overwrite offsets committed before the topic was recreated, so that the
	// next owner does not resume from them.
	m.opts.Committer.Overwrite(outdated, func(err error) {
		if err != nil {
			m.opts.Log.Warn("resetting the offsets of a recreated topic failed", "error", err)
		}
	})

	err := m.callAssign(ctx, t.Change, offsets)
	if err == nil {
		m.endWaits(t.Partitions)
		return nil
	}

	if !m.opts.RetryAssign || ctx.Err() != nil || errors.Is(err, callbacks.ErrMisconfigured) {
		return fmt.Errorf("consumer: OnAssign: %w", err)
	}
	err = fmt.Errorf("consumer: OnAssign failed and is retried: %w", readiness.Redact(err))
	for _, p := range t.Partitions {
		m.opts.Problems.SetFailure(waitKey(p), 0, err)
	}

	m.undoAssign(ctx, t)
	t.failures++
	m.postpone(t, wait.Backoff(retryFirst, retryMost, t.failures))
	return nil
}

// undoAssign calls OnRevoke after a failed OnAssign. It uses a new context,
// because shutdown cancels a deferred task's context immediately.
func (m *Manager) undoAssign(assigning context.Context, t task) {
	ctx, interrupt := context.WithCancelCause(context.WithoutCancel(assigning))
	defer interrupt(nil)
	defer context.AfterFunc(assigning, func() {
		if cause := context.Cause(assigning); !errors.Is(cause, shutdown.ErrNotRunning) {
			interrupt(cause)
		}
	})()

	ctx, cancel := m.withCallbackDeadline(ctx, t.Deadline)
	defer cancel()
	m.callRevoke(ctx, t.Generation, t.Partitions, nil)
}

func (m *Manager) callAssign(ctx context.Context, c Change, offsets partition.Offsets) error {
	m.opts.Table.Add(c.Partitions)

	a := &callbacks.Assignment{
		Event: m.event(c.Generation), Added: strategy.ByTopic(c.Partitions), SeekFunc: m.opts.Seek,
		Committed: make(commit.Offsets, len(offsets.Committed)), TopicIDs: map[string][16]byte{},
		Refused: map[strategy.TopicPartition]error{}, ClusterID: m.opts.ClusterID(),
		ListOffsetsFunc: m.opts.Starts.ListOffsets,
	}
	for _, p := range c.Partitions {
		if o, ok := offsets.Committed[p]; ok {
			a.Committed[p] = callbacks.Offset{Offset: o.Offset, Metadata: finished.Application(o.Metadata)}
			if o.Metadata == finished.InStore {
				offsetstore.ExpectRow(a, p)
			}
		} else if why := offsets.Refused[p]; why != nil {
			a.Refused[p] = why
		}
	}
	for _, added := range a.Added {
		a.TopicIDs[added.Topic] = m.opts.Topics.ID(added.Topic)
	}

	m.logChange(slog.LevelInfo, "partitions assigned", &a.Event, a.Added)
	ctx, cancel := m.withCallbackDeadline(ctx, c.Deadline)
	err := m.call("assign", a.Added, func() error { return m.assigned(ctx, a) })
	cancel()

	if starts := a.End(); err == nil {
		m.opts.Table.SetStarts(c.Partitions, offsets, starts, a.Resets())
	}
	return err
}

// assigned calls OnAssign, and fails if commits would pass the state that it
// has loaded.
func (m *Manager) assigned(ctx context.Context, a *callbacks.Assignment) error {
	if m.opts.AutoCommits {
		// A callback that loads in the background pauses now, and seeks later.
		ctx = offsetstore.CollectNeeds(ctx, m.opts.Table.PausedOrRepositioned)
	}

	if err := m.opts.Callbacks.Assigned(ctx, a); err != nil {
		return err
	}
	return offsetstore.CheckStarts(ctx, a.End())
}

// withCallbackDeadline gives a callback at least half of the rebalance timeout,
// even if fetching offsets was slow.
func (m *Manager) withCallbackDeadline(ctx context.Context, deadline time.Time) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, max(time.Until(deadline), m.opts.RebalanceTimeout/2))
}

// takeDeleted returns the partitions that were lost to a topic deletion since
// the last Assign, with their topic ids. It clears that set.
func (m *Manager) takeDeleted(generation int32) map[strategy.TopicPartition]topics.ID {
	m.mu.Lock()
	defer m.mu.Unlock()
	deleted := m.deleted
	m.deleted = nil

	// Deleting and recreating the topic each bump the group epoch. If more
	// epochs have passed, another member may have committed in between.
	if m.opts.SkipsEpochs && generation > m.deletedIn+2 {
		return nil
	}
	return deleted
}

// dropOutdated drops the committed offsets of partitions that were lost when
// their topic was deleted. A commit for the old topic may have been stored for
// the new one. A topic that reappears with the same id was never deleted. The
// result has offset 0 for each dropped partition.
func (m *Manager) dropOutdated(ctx context.Context, t task, offsets partition.Offsets) commit.Offsets {
	if m.opts.CommitsByID() {
		return nil
	}

	deleted := map[strategy.TopicPartition]topics.ID{}
	for _, p := range t.Partitions {
		id, was := t.deleted[p]
		_, committed := offsets.Committed[p]
		if was && (committed || offsets.Starts[p].Offset > 0) {
			deleted[p] = id
		}
	}
	if len(deleted) == 0 {
		return nil
	}

	m.opts.Topics.Confirm(ctx, slices.SortedFunc(maps.Keys(deleted), strategy.TopicPartition.Compare), false)
	dropped := commit.Offsets{}
	for p, id := range deleted {
		if id == (topics.ID{}) || id != m.opts.Topics.ID(p.Topic) {
			delete(offsets.Committed, p)
			delete(offsets.Starts, p)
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
		m.deleted[w.At] = w.TopicID()
	}
}

// Received records a new, sorted assignment, before its callbacks run. Call it
// on the event loop. The parameter previous is the member's generation before
// this assignment.
func (m *Manager) Received(assigned []strategy.TopicPartition, previous, generation int32) {
	if len(m.opts.Table.Owned()) > len(strategy.ByTopic(assigned)) && !m.opts.Topics.Confirmed() {
		m.opts.Topics.RefreshSoon() // Revoke needs to know whether a topic was deleted
	}
	if generation == previous {
		return // under KIP-848, one epoch revokes a deleted topic and then assigns its replacement
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	// A recreated topic's offsets are valid again once other members own its
	// partitions. That may have happened while this member was out of the
	// group.
	rejoined := m.opts.SkipsEpochs && previous == strategy.NoGeneration
	maps.DeleteFunc(m.deleted, func(p strategy.TopicPartition, _ topics.ID) bool {
		_, own := slices.BinarySearchFunc(assigned, p, strategy.TopicPartition.Compare)
		return rejoined || !own && m.opts.Topics.Exists(p)
	})
}

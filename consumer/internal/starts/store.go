package starts

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/commitguard"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// Kafka has no conditional commit. So the guard tracks the application's
// commits, and refuses to store a start offset if that could overwrite one of
// them.

// Due returns the partitions whose start should be stored, but is not.
func (t *Tracker) Due(parts []strategy.TopicPartition) []strategy.TopicPartition {
	if !t.StoresOverrides() {
		return nil
	}
	return t.filter(parts, func(s *topic, p strategy.TopicPartition) bool {
		return s.pending(p.Partition) && t.storesLocked(s, p.Partition)
	})
}

// pending reports whether a partition has a resolved start, but no offset.
func (t *topic) pending(partition int32) bool {
	_, resolved := t.start(partition)
	return resolved && !t.hasOffset[partition]
}

// Flush stores the starts of owned partitions that Resolve could not store, or
// did not because the application had not committed yet. It writes only where a
// new fetch finds no offset, so that no start replaces a commit.
func (t *Tracker) Flush(ctx context.Context, parts []strategy.TopicPartition) error {
	if !t.StoresOverrides() {
		return nil
	}

	parts = t.filter(parts, func(s *topic, p strategy.TopicPartition) bool { return s.pending(p.Partition) })
	// The guard refuses a write if a commit has ended since the fetch, so let
	// those in flight end first.
	for _, p := range parts {
		t.opts.Guard.AwaitIdle(ctx, p)
	}

	// Fetch whole topics: a commit of another partition can make these starts
	// due.
	f, err := t.fetch(ctx, partitionlist.NamesOf(parts))
	if err != nil {
		return err
	}
	return t.storeOwned(ctx, f, parts)
}

// FlushDue is like Flush, but sends nothing unless a start is due. The caller
// promises that the application commits no transaction for the idle partitions
// until it returns. Their starts can then be stored although the application
// holds records. A start that is not stored stays due.
func (t *Tracker) FlushDue(ctx context.Context, parts, idle []strategy.TopicPartition) {
	due := t.Due(parts)
	if len(due) == 0 {
		return
	}
	defer t.opts.Guard.Suspend(idle)()
	_ = t.Flush(ctx, due) // a revocation reports what stays unstored
}

// StoredStart returns the last start that the member has stored or found for a
// partition. A commit may have replaced it.
func (t *Tracker) StoredStart(p strategy.TopicPartition) (o wire.Offset, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.topics[p.Topic]; s != nil {
		o, ok = s.written[p.Partition]
	}
	return o, ok
}

// A writer commits starts.
type writer struct {
	commit CommitFunc
	guard  *commitguard.Guard
}

// A write is the commit of one start.
type write struct {
	wire.Offset
	topic *topic
}

// store commits the due starts of those partitions for which found has no
// offset. It returns the refused ones, and an error for one of them. If ctx
// ends first, the commit goes on.
func (t *Tracker) store(
	ctx context.Context, writer writer, found fetched, parts []strategy.TopicPartition,
) (refused map[strategy.TopicPartition]error, err error) {
	writes := t.beginWrites(writer.guard, found, parts)
	if len(writes) == 0 {
		return nil, nil
	}
	var offsets []wire.Offset
	for _, o := range writes {
		offsets = append(offsets, o.Offset)
	}

	// A cancelled request could still reach the coordinator, so the guard is
	// released only when the commit has ended.
	var codes []wire.Code
	done := make(chan error, 1)
	go func() {
		var err error
		codes, err = writer.commit(context.WithoutCancel(ctx), offsets)
		t.endWrites(writer.guard, writes, codes)
		done <- err
	}()
	select {
	case err = <-done:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}

	refused = map[strategy.TopicPartition]error{}
	for i, code := range codes {
		if code != wire.None {
			err = groupclient.CommitError(code)
			refused[offsets[i].TopicPartition] = err
		}
	}
	return refused, err
}

// beginWrites returns the commits of the due starts among parts, and marks each
// as in flight. The caller must pass them to endWrites.
func (t *Tracker) beginWrites(guard *commitguard.Guard, f fetched, parts []strategy.TopicPartition) (writes []write) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range f.lackingOf(parts) {
		s := t.topicLocked(p.Topic)
		if !s.pending(p.Partition) || !t.storesLocked(s, p.Partition) {
			continue
		}
		// The guard refuses if the application has committed since the fetch,
		// or may do so unseen. The start would overwrite that commit.
		begun := guard.BeginWrite(p, f.after)
		if !begun {
			continue
		}

		at := s.resolved[p.Partition]
		o := wire.Offset{TopicPartition: p, TopicID: s.ID, Offset: at.offset, LeaderEpoch: at.epoch}
		// Sarama would repeat the epoch with later offsets, which then looks
		// like a log truncation.
		if t.opts.NoLeaderEpochs {
			o.LeaderEpoch = -1
		}
		// The tag tells a start from the application's progress, and tells
		// later members which partitions were added. With transactions, an
		// override counts as progress, so it gets the metadata of a
		// transaction's commit instead.
		o.Metadata = tagPrefix + strconv.Itoa(int(s.firstAdded()))
		if at.override && t.opts.Transactional {
			o.Metadata = commitguard.NewMark()
		}
		writes = append(writes, write{o, s})
	}
	return writes
}

// endWrites records the results. codes is empty if the commit has failed.
func (t *Tracker) endWrites(guard *commitguard.Guard, writes []write, codes []wire.Code) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, o := range writes {
		guard.EndWrite(o.TopicPartition)
		if i >= len(codes) || codes[i] != wire.None {
			continue
		}

		t.opts.Stored(o.TopicPartition)
		s := o.topic
		s.offsets = max(s.offsets, tags)
		s.hasOffset[o.Partition] = true
		s.written[o.Partition] = o.Offset
		// While an override is listed, topic.note takes any stored start for
		// one that it must still replace, and it would be written again.
		if s.resolved[o.Partition].override {
			delete(s.resolved, o.Partition)
		}
	}
}

// storeOwned is like store, for owned partitions. It reports refusals, unless
// the member has lost the partitions. It also waits for the commits of
// concurrent calls, which would fail once the caller has given the partitions
// up.
func (t *Tracker) storeOwned(ctx context.Context, f fetched, parts []strategy.TopicPartition) error {
	refused, err := t.store(ctx, writer{t.opts.Commit, t.opts.Guard}, f, parts)
	for _, p := range f.lackingOf(parts) {
		t.opts.Guard.AwaitIdle(ctx, p)
	}

	failed := map[strategy.TopicPartition]error{}
	for p, why := range refused {
		if !errors.Is(why, sarama.ErrUnknownMemberId) {
			failed[p] = fmt.Errorf("storing the start: %w", why)
		}
	}
	t.opts.Failed(failed)
	return err
}

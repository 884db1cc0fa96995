package starts

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commitguard"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// Normally a partition's owner stores its start offset. This file covers the
// other cases. If the start offset of an added partition is not stored, a later
// member may take the partition for an original one. That member would use the
// configured start, and skip records.

// ownerPatience is how long a start is left to its owner, which stores it
// within a few round trips unless it has died.
const ownerPatience = 5 * time.Second

// An unstoredSince holds other members' partitions that had no offset at one
// time, and the member's generation then.
type unstoredSince struct {
	parts  []strategy.TopicPartition // sorted
	since  time.Time
	sender groupclient.Sender
}

// storeOverdue stores the first offsets of added partitions that their owners
// have left unstored within one generation. The member may be the only one that
// knows them to be added. If the commit is late, it may lower an owner's
// offset. The owner repairs that by committing its offset again; see
// offsetrule.Schedule.
func (t *Tracker) storeOverdue(ctx context.Context) {
	sender, isMember := t.opts.Sender()
	// Waiting means that this member is new, and lets running members store the
	// starts first, as they may know earlier ones.
	if !isMember || !t.Active() || t.opts.Waiting() {
		return
	}

	overdue := t.overdue(sender)
	if len(overdue) == 0 {
		return
	}
	// The member does not own these partitions, so they bypass its ordinary
	// commits. The coordinator refuses them if the generation has ended.
	commit := func(ctx context.Context, offsets []wire.Offset) ([]wire.Code, error) {
		ctx, cancel := context.WithTimeout(ctx, fallbackTimeout)
		defer cancel()
		return t.opts.Group.CommitAs(ctx, sender, offsets)
	}

	// A start whose lookup fails is not written. A later call tries again.
	t.lookUp(ctx, overdue, fallbackTimeout)
	err := t.storeIfLacking(ctx, writer{commit, t.opts.Guard}, overdue, overdue)
	if err != nil && ctx.Err() == nil {
		t.failures.Warn(t.opts.Log, "storing the starts of other members' partitions failed; retrying", "error", err)
	}
}

// overdue returns other members' added partitions that have had no offset for
// ownerPatience. A partition counts if two calls that far apart both find it
// so, in one generation. After a rebalance, its new owner gets the full time.
func (t *Tracker) overdue(sender groupclient.Sender) []strategy.TopicPartition {
	owned := slices.Collect(callbacks.Each(t.opts.Owned()))
	lacking := slices.DeleteFunc(t.unstoredAdded(), func(p strategy.TopicPartition) bool { return contains(owned, p) })
	t.mu.Lock()
	defer t.mu.Unlock()

	before := t.lastUnstored
	continues := len(before.parts) > 0 && before.sender == sender
	if continues && time.Since(before.since) < ownerPatience {
		return nil
	}
	t.lastUnstored = unstoredSince{lacking, time.Now(), sender}
	return slices.DeleteFunc(slices.Clone(lacking), func(p strategy.TopicPartition) bool {
		return !continues || !contains(before.parts, p)
	})
}

func contains(sorted []strategy.TopicPartition, p strategy.TopicPartition) bool {
	_, found := slices.BinarySearchFunc(sorted, p, strategy.TopicPartition.Compare)
	return found
}

// A member that shuts down may be the only one that knows some starts, so it
// stores them. It first ensures that no other member can commit the partition,
// and then checks that the partition has no offset.

// fallbackTimeout limits each request that stores starts during shutdown, or
// for another member.
const fallbackTimeout = 2 * time.Second

// A Reserve function returns the partitions whose offsets only this member can
// commit now. Its second result reports whether a later call may return more
// partitions.
type Reserve func(context.Context, []strategy.TopicPartition) (reserved []strategy.TopicPartition, again bool)

// StoreBeforeLeaving refreshes the metadata one last time, and stores the
// starts of the added partitions that it can reserve.
func (t *Tracker) StoreBeforeLeaving(ctx context.Context, reserve Reserve) {
	refreshing, cancel := context.WithTimeout(ctx, fallbackTimeout)
	defer cancel()
	err := t.opts.Topics.RefreshOnce(refreshing)
	if err != nil && ctx.Err() == nil {
		t.opts.Log.Warn("the last metadata refresh failed; the next member may skip records of new topics",
			"error", err)
	}

	// Other members may have stored some starts, which then need no lookup. If
	// this fetch fails, the starts are left to StoreAfterLeaving.
	_, err = t.fetchInTime(ctx, t.unstoredAdded())
	t.lookUp(ctx, t.unstoredAdded(), fallbackTimeout)

	// Only reserved partitions are written, as another member's commit could be
	// overwritten. A rebalance may make more of them reservable, so try again.
	for n := 1; err == nil && len(t.unstoredAdded()) > 0; n++ {
		reserved, again := reserve(ctx, t.unstoredAdded())
		err = t.storeIfLacking(ctx, writer{t.opts.Commit, t.opts.Guard}, t.unstoredAdded(), reserved)
		if errors.Is(err, sarama.ErrUnknownMemberId) { // the generation has changed
			err = nil
		}
		if !again || !wait.Sleep(ctx, wait.Backoff(20*time.Millisecond, time.Second/4, n)) {
			return
		}
	}
}

// StoreAfterLeaving stores the starts of added partitions, and of the sorted
// ones that the member has owned until its shutdown. The coordinator accepts
// this commit only if the group is empty. A failure is logged if the next
// member may skip records.
func (t *Tracker) StoreAfterLeaving(ctx context.Context, owned []strategy.TopicPartition) {
	if !t.Active() {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, fallbackTimeout)
	defer cancel()
	t.lookUp(ctx, t.unstoredAdded(), fallbackTimeout/2)
	// Another member may have read a backlog without committing it. So for its
	// partitions, only a start that skips nothing is safe.
	parts := t.filter(t.Due(t.unstored()), func(s *topic, p strategy.TopicPartition) bool {
		if !contains(owned, p) {
			return s.skipsNothing(p.Partition)
		}
		// If the topic has no offset at all, another member may know that it is
		// new. Storing the configured start would then skip records.
		return s.isAdded(p.Partition) || s.offsets != noOffsets
	})

	// Use an empty guard, which refuses no write. The application has ended,
	// and an empty group accepts no late commit of this member.
	err := t.storeIfLacking(ctx, writer{t.opts.Group.CommitOutside, &commitguard.Guard{}}, parts, parts)

	// If a topic has any offset, the next member can tell which partitions were
	// added. Without one, it takes them for original, and uses the configured
	// start.
	atRisk := t.filter(t.unstoredAdded(), func(s *topic, _ strategy.TopicPartition) bool {
		return s.offsets == noOffsets
	})
	if len(atRisk) > 0 {
		t.opts.Log.Warn("storing start offsets failed; the next owner may skip records",
			"topics", partitionlist.NamesOf(atRisk), "error", err)
	}
}

// storeIfLacking finds out which of the wanted partitions have got an offset by
// now. It stores the starts of the reserved ones that have none.
func (t *Tracker) storeIfLacking(ctx context.Context, w writer, wanted, reserved []strategy.TopicPartition) error {
	f, err := t.fetchInTime(ctx, wanted)
	if err != nil {
		return err
	}
	_, err = t.store(ctx, w, f, reserved)
	return err
}

func (t *Tracker) fetchInTime(ctx context.Context, parts []strategy.TopicPartition) (fetched, error) {
	ctx, cancel := context.WithTimeout(ctx, fallbackTimeout)
	defer cancel()
	return t.fetch(ctx, partitionlist.NamesOf(parts))
}

// unstored returns the partitions that have no offset. It leaves guesses to the
// next owner, which warns of them.
func (t *Tracker) unstored() (parts []strategy.TopicPartition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range t.opts.Topics.Subscribed() {
		s := t.topicLocked(name)
		for _, p := range s.unstored() {
			if !s.isGuess(p.Partition) {
				parts = append(parts, p)
			}
		}
	}
	return parts
}

// unstoredAdded is like unstored, for the starts that any member may store.
func (t *Tracker) unstoredAdded() []strategy.TopicPartition {
	return t.filter(t.unstored(), func(s *topic, p strategy.TopicPartition) bool { return s.skipsNothing(p.Partition) })
}

package starts

import (
	"context"
	"slices"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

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
// offset, which the owner's renewal repairs.
func (t *Tracker) storeOverdue(ctx context.Context) {
	sender, isMember := t.opts.Sender()
	if !isMember || !t.Active() || t.opts.Waiting() { // running members know earlier starts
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

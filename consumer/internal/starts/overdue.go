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

// A vacancy holds other members' partitions that had no offset at one time.
type vacancy struct {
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
	commit := func(ctx context.Context, offsets []wire.Offset) ([]wire.Code, error) {
		ctx, cancel := context.WithTimeout(ctx, departureTimeout)
		defer cancel()
		return t.opts.Group.CommitAs(ctx, sender, offsets)
	}

	t.lookUp(ctx, overdue, departureTimeout)
	err := t.storeVacant(ctx, writer{commit, t.opts.Guard}, overdue, overdue)
	if err != nil && ctx.Err() == nil {
		t.failures.Warn(t.opts.Log, "storing the starts of other members' partitions failed; retrying", "error", err)
	}
}

// overdue returns other members' added partitions that have had no offset for
// ownerPatience.
func (t *Tracker) overdue(sender groupclient.Sender) []strategy.TopicPartition {
	owned := slices.Collect(callbacks.Each(t.opts.Owned()))
	vacant := slices.DeleteFunc(t.unstoredAdded(), func(p strategy.TopicPartition) bool { return contains(owned, p) })
	t.mu.Lock()
	defer t.mu.Unlock()

	before := t.vacancy
	continues := len(before.parts) > 0 && before.sender == sender
	if continues && time.Since(before.since) < ownerPatience {
		return nil
	}
	t.vacancy = vacancy{vacant, time.Now(), sender}
	return slices.DeleteFunc(slices.Clone(vacant), func(p strategy.TopicPartition) bool {
		return !continues || !contains(before.parts, p)
	})
}

func contains(sorted []strategy.TopicPartition, p strategy.TopicPartition) bool {
	_, found := slices.BinarySearchFunc(sorted, p, strategy.TopicPartition.Compare)
	return found
}

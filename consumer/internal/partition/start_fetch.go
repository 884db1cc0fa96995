package partition

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/leaderepoch"
	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/strategy"
)

// PendingInterval is the longest time between requests for a committed offset
// that is pending in an open transaction.
const PendingInterval = 500 * time.Millisecond

// Offsets holds the result of fetching committed offsets. A stored start does
// not count as a committed offset.
type Offsets struct {
	Committed     map[strategy.TopicPartition]groupclient.Offset
	Refused       map[strategy.TopicPartition]error
	Pending       map[strategy.TopicPartition]error // partitions whose offsets must be fetched again
	starts.Result                                   // the default starts of the others, if known
}

// FetchOffsets fetches committed offsets, and retries until ctx ends. It waits
// at most patience for offsets that are pending in an open transaction. It
// returns an error only if the whole fetch fails. Errors for single partitions
// are in the result.
func (t *Table) FetchOffsets(
	ctx context.Context, parts []strategy.TopicPartition, patience time.Duration,
) (Offsets, error) {
	return t.opts.fetchOffsets(ctx, parts, patience)
}

// fetchOffsets implements [Table.FetchOffsets].
func (o *Options) fetchOffsets(
	ctx context.Context, parts []strategy.TopicPartition, patience time.Duration,
) (Offsets, error) {
	committed, err := o.Client.CommittedWithin(ctx, parts, patience)
	refused, err := groupclient.SplitRefusal(err)
	// Each partition then waits and retries, as it does for a missing topic
	// ACL.
	if o.OutlastsDenial && errors.Is(err, sarama.ErrGroupAuthorizationFailed) {
		refused = map[strategy.TopicPartition]error{}
		for _, p := range parts {
			refused[p] = err
		}
		err = nil
	}

	// A pending offset is no refusal: it is known as soon as its transaction
	// ends.
	pending := map[strategy.TopicPartition]error{}
	for p, why := range refused {
		if groupclient.IsPending(why) {
			pending[p] = why
			delete(refused, p)
		}
	}

	offsets := Offsets{Committed: committed, Refused: refused, Pending: pending}
	offsets.Starts = map[strategy.TopicPartition]starts.Start{}
	for p, offset := range committed {
		// A false leader epoch would look like a log truncation, and repeat
		// records.
		offset.LeaderEpoch = o.trustedEpoch(offset)
		if o.Positions.NoEpochs && offset.LeaderEpoch != leaderepoch.None {
			offset.LeaderEpoch = leaderepoch.None
			o.ClearEpoch(p)
		}
		committed[p] = offset

		// OnAssign must not take a stored start for progress, or it would not
		// choose a start of its own.
		if start, ok := starts.Stored(offset); ok {
			offsets.Starts[p] = start
			delete(committed, p)
		}
	}
	return offsets, err
}

func (o *Options) trustedEpoch(c groupclient.Offset) int32 {
	if o.Transactional {
		return leaderepoch.TrustedInTransactions(c.LeaderEpoch, c.Metadata)
	}
	return leaderepoch.Trusted(c.LeaderEpoch, c.Metadata)
}

// Postpone discards what is known of a partition, so that it is fetched again.
func (o *Offsets) Postpone(p strategy.TopicPartition, why error) {
	delete(o.Committed, p)
	delete(o.Starts, p)
	o.Pending[p] = why
}

// ResolveStarts adds the default starts of the owned partitions that have no
// committed offset. See [starts.Tracker.Resolve].
func (o *Offsets) ResolveStarts(
	ctx context.Context, t *starts.Tracker, parts []strategy.TopicPartition, patience starts.Patience,
) (err error) {
	// A refused or pending partition may have a commit, which a default start
	// would skip or repeat.
	parts = slices.DeleteFunc(slices.Clone(parts), func(p strategy.TopicPartition) bool {
		_, committed := o.Committed[p]
		return committed || o.Refused[p] != nil || o.Pending[p] != nil
	})
	if t.Active() && len(parts) > 0 {
		slices.SortFunc(parts, strategy.TopicPartition.Compare)
		o.Result, err = t.Resolve(ctx, parts, patience)
	}
	return err
}

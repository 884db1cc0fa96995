package partition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/leaderepoch"
	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/kafka/transport"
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
	// With OutlastsDenial, a missing group ACL does not end Run. Each partition
	// waits and retries instead, as it does for a missing topic ACL.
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
		// Sarama's AddMessageToTxn commits leader epoch 0 for any record, and
		// so does its admin client unless the caller sets LeaderEpoch. A false
		// epoch would look like a log truncation, and repeat records.
		offset.LeaderEpoch = o.trustedEpoch(offset)
		// Sarama commits in this group too, and would repeat this epoch with
		// later offsets. ClearEpoch commits the offset again without it.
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
	// The tracker is inactive if the default is the earliest offset, which is
	// the same for every owner.
	if t.Active() && len(parts) > 0 {
		slices.SortFunc(parts, strategy.TopicPartition.Compare)
		o.Result, err = t.Resolve(ctx, parts, patience)
	}
	return err
}

// startOf returns where a partition starts unless the application sets a start:
// at the committed offset, or else at the default start. That is an offset if
// it was resolved or stored before.
func (o *Options) startOf(p strategy.TopicPartition, offsets Offsets) resolvedStart {
	if c, ok := offsets.Committed[p]; ok {
		start := Start{Start: AtOffset(c.Offset), Resumed: true, Metadata: c.Metadata}
		return resolvedStart{Start: start, leaderEpoch: c.LeaderEpoch}
	}
	if s, ok := offsets.Starts[p]; ok {
		return resolvedStart{Start: Start{Start: s.Start, byDefault: true}, leaderEpoch: s.LeaderEpoch}
	}
	return resolvedStart{Start: Start{Start: o.Starts.Default(p)}, leaderEpoch: NoOffset}
}

// whyUnknown returns why a partition's start is not known yet, or nil. A
// failure to fetch the committed offset comes first, as no default start is
// resolved without it.
func (o *Options) whyUnknown(p strategy.TopicPartition, offsets Offsets) error {
	why := cmp.Or(offsets.Refused[p], offsets.Pending[p])
	if why == nil {
		return offsets.Unresolved[p]
	}
	if transport.KindOf(why) == transport.Denied {
		why = topics.ErrUnauthorized
	}
	return fmt.Errorf("the committed offset of group %s: %w", o.Group, why)
}

// ChooseStart returns a partition's start position. It prefers the position
// that the application set, then the committed offset, then the configured
// default, which it does not resolve.
func (t *Table) ChooseStart(p strategy.TopicPartition, set callbacks.Start, committed int64, ok bool) Start {
	switch {
	case set.From != callbacks.FromCommitted:
		return Start{Start: set}
	case ok:
		return Start{Start: AtOffset(committed), Resumed: true}
	}
	return Start{Start: t.opts.Starts.Default(p)}
}

// skipsUnfinished reports whether the application's start position is just
// after the highest record that finished out of order. Such an application
// assumes that records finish in offset order, and would lose the unfinished
// records before that position.
func (o *Options) skipsUnfinished(p strategy.TopicPartition, set callbacks.Start, committed groupclient.Offset) bool {
	if set.From != callbacks.FromOffset {
		return false
	}
	// If the metadata cannot be decoded, assume that no record finished out of
	// order.
	ranges, _ := finished.Decode(committed.Metadata, o.Topics.ID(p.Topic), committed.Offset)
	if len(ranges) == 0 || ranges[len(ranges)-1].To != set.Offset {
		return false
	}

	o.Log.Warn("OnAssign set a start past unfinished records; resuming at the committed offset",
		"partition", Name(p), "start", set.Offset, "committed", committed.Offset,
		"fix", "with Workers, save Revocation.Positions")
	return true
}

// A resolvedStart is a start position with the leader epoch that precedes it.
type resolvedStart struct {
	Start
	leaderEpoch int32
}

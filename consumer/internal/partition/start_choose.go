package partition

import (
	"cmp"
	"fmt"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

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

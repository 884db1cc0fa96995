package callbacks

import (
	"iter"

	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// Callbacks combines the three callbacks that a group member calls in a
// rebalance. To implement only some of them, use [Funcs]:
//
//	callbacks.Funcs{OnAssign: jobs.Assigned, OnRevoke: jobs.Revoked}
//
// The interface requires all three methods. If methods were looked up at run
// time, a mistyped one would be ignored silently.
type Callbacks interface {
	OnAssign
	OnRevoke
	OnLost
}

// An Event holds the fields common to [Assignment], [Revocation] and [Loss].
// Partition lists are sorted by topic name and partition number, and omit
// topics without partitions, as in a [strategy.Assignment].
type Event struct {
	Group  string
	Member string // the member id; "" if the coordinator has invalidated it
	// Generation is the group generation that the event belongs to.
	//
	//   - For an assignment, it is the generation that added the partitions.
	//   - For a revocation, it is the generation used to commit offsets. If the
	//     member revokes everything before it rejoins, this is the previous
	//     generation. If it revokes only reassigned partitions, this is the new
	//     generation.
	//   - For a loss, it is the last generation in which the member owned the
	//     partitions.
	//
	// Do not fence writes with it. A static member's successor can get the same
	// generation, and a group that was deleted or has expired starts again at 1.
	Generation int32
	// Current lists all partitions that the member owns after this event. It
	// includes added partitions and excludes removed ones.
	Current []strategy.TopicPartitions
}

// clone returns a copy that shares no memory with e.
func (e *Event) clone() Event {
	cloned := *e
	cloned.Current = partitionlist.Clone(e.Current)
	return cloned
}

// Each iterates over the partitions of a list, in order.
func Each(list []strategy.TopicPartitions) iter.Seq[strategy.TopicPartition] {
	return func(yield func(strategy.TopicPartition) bool) {
		for _, tp := range list {
			for _, p := range tp.Partitions {
				if !yield(strategy.TopicPartition{Topic: tp.Topic, Partition: p}) {
					return
				}
			}
		}
	}
}

// set returns the partitions of some lists as a set.
func set(lists ...[]strategy.TopicPartitions) map[strategy.TopicPartition]bool {
	m := make(map[strategy.TopicPartition]bool)
	for _, list := range lists {
		for p := range Each(list) {
			m[p] = true
		}
	}
	return m
}

// protect returns f's error, panic or runtime.Goexit as an error.
func protect(f func() error) error {
	err := guard.Call(func() error { return enter(f) })
	if err == guard.ErrExited { //nolint:errorlint // a wrapped ErrExited is an ordinary error that f returned
		return errExited
	}
	return err
}

// enter calls f, and serves as a marker on the call stack. The consumer's Close
// looks for this marker, so that a callback that calls Close does not wait for
// itself.
func enter(f func() error) error { return f() }

package consumer

import (
	"cmp"
	"sync/atomic"
	"time"
)

// A latch says that something has happened since it was last taken.
type latch struct{ happened atomic.Bool }

// set seldom writes, as it runs for every record of every partition.
func (l *latch) set() {
	if !l.happened.Load() {
		l.happened.Store(true)
	}
}

func (l *latch) take() bool { return l.happened.Swap(false) }

// evidence says whether the application finishes the records that it begins. Lag
// does not show that: records also wait for a batch to fill, or for Resume. A
// record that is skipped or dead-lettered is not handled.
type evidence struct {
	handledAt time.Time     // when it last handled a record
	beganAt   time.Time     // when it began the first record after that, or zero
	triedAt   time.Time     // when it last had such a record in flight, or failed one
	slowest   time.Duration // the longest time from beganAt to a handled record
}

// update notes what has happened since the last call.
func (e *evidence) update(handled, began, ownsPartitions bool) {
	switch {
	case handled:
		*e = evidence{handledAt: time.Now(), slowest: max(e.slowest, e.unfinishedFor())}
	case !ownsPartitions:
		e.beganAt = time.Time{}
	case began:
		e.triedAt = time.Now()
		e.beganAt = cmp.Or(e.beganAt, e.triedAt)
	}
}

// isUnfinished reports whether a record was begun, and none was handled since.
func (e *evidence) isUnfinished() bool { return !e.beganAt.IsZero() }

func (e *evidence) unfinishedFor() time.Duration {
	if !e.isUnfinished() {
		return 0
	}
	return time.Since(e.beganAt)
}

// isOverdue reports whether the application keeps trying, for much longer than
// it has needed before. One skipped record before a lull does not count.
func (e *evidence) isOverdue() bool {
	return time.Since(e.triedAt) < failingTime && e.unfinishedFor() >= max(doubtTime, 2*e.slowest)
}

package trial

import (
	"cmp"
	"time"
)

// progress says whether the application finishes the records that it begins.
// Lag does not show that: records also wait for a batch to fill, or for Resume.
// A record that is skipped or dead-lettered is not handled.
type progress struct {
	handledAt time.Time     // when it last handled a record
	beganAt   time.Time     // when it began the first record after that, or zero
	triedAt   time.Time     // when it last had such a record in flight, or failed one
	slowest   time.Duration // the longest time from beganAt to a handled record
}

func (p *progress) update(now time.Time, o Observation) {
	switch {
	case o.Handled:
		*p = progress{handledAt: now, slowest: max(p.slowest, p.unfinishedFor(now))}
	case !o.Reading:
		p.beganAt = time.Time{}
	case o.Began:
		p.triedAt = now
		p.beganAt = cmp.Or(p.beganAt, now)
	}
}

// isUnfinished reports whether a record was begun, and none was handled since.
func (p *progress) isUnfinished() bool { return !p.beganAt.IsZero() }

func (p *progress) unfinishedFor(now time.Time) time.Duration {
	if !p.isUnfinished() {
		return 0
	}
	return now.Sub(p.beganAt)
}

// isOverdue reports whether the application keeps trying, for much longer than
// it has needed before. One skipped record before a lull does not count.
func (p *progress) isOverdue(now time.Time) bool {
	return now.Sub(p.triedAt) < FailingTime && p.unfinishedFor(now) >= max(stallTime, 2*p.slowest)
}

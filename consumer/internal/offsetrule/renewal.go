package offsetrule

import (
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A Position is a place in a partition's deliveries.
type Position struct {
	Epoch uint64 // the seek epoch
	Next  int64  // the offset after the records, or NoOffset
}

// A Renewal is what a member knows of an offset that is due. The application's
// own producer may commit a later one in a transaction. The member cannot see
// that offset, and a renewal would undo it. So:
//
//  1. Only a known offset is renewed, and none once the application has begun a
//     transaction.
//  2. While handlers run, a transaction could begin at any time. The
//     application must then have committed through the member before.
//  3. If the application chooses the offsets, its last commit must cover all
//     delivered records. A later seek must have led to the same offset.
type Renewal struct {
	Offset    int64    // the group's, or NoOffset
	Covered   Position // the end of the records that the application has committed
	Delivered Position
	Sought    int64 // where the latest seek has led, or NoOffset

	Transacts bool // the application has begun a transaction
	Trusted   bool // it has committed through the member
	Manual    bool // it chooses the offsets, by commits or marks
	Stopped   bool // the partition's handlers have returned for good
}

// IsSafe reports whether the offset may be committed again.
func (r Renewal) IsSafe() bool {
	switch {
	case r.Offset < 0, r.Transacts:
		return false
	case !r.Stopped && !r.Trusted:
		return false
	case !r.Manual:
		return true
	}
	soughtElsewhere := r.Delivered.Epoch != r.Covered.Epoch && r.Sought != r.Offset
	return !soughtElsewhere && r.Delivered.Next <= r.Covered.Next
}

const (
	// renewInterval is the time between renewals. Kafka keeps offsets for seven
	// days by default.
	renewInterval = time.Hour
	// repairTime is how long a late commit may still arrive and lower an
	// offset: one without a response, or a second write of a stored start.
	repairTime     = 2 * time.Minute
	repairInterval = 5 * time.Second
)

// A Schedule says which partitions an automatic commit is to renew.
//
//  1. All are due every hour.
//  2. For two minutes after a commit without a response, all are due every five
//     seconds.
//  3. A partition is due once, two minutes after its start was stored. Another
//     member may have stored that too.
//  4. The last commit of a partition does not wait for those times. Nor does it
//     count as a renewal, as it may cover only some partitions.
//
// Rules 2 and 3 are the repairs: they restore an offset that a delayed commit
// has lowered. Rule 3 also applies to a start that the member has only found.
type Schedule struct {
	renewedAt    time.Time
	repairsUntil time.Time
	unanswered   int                                   // as last counted
	starts       map[strategy.TopicPartition]time.Time // when each recent start was stored or found
}

// NewSchedule returns the schedule of a member that starts now.
func NewSchedule(now time.Time) *Schedule {
	return &Schedule{renewedAt: now, starts: map[strategy.TopicPartition]time.Time{}}
}

// NoteStart records that a partition's start is stored.
func (s *Schedule) NoteStart(now time.Time, p strategy.TopicPartition) { s.starts[p] = now }

// A Commit describes an automatic commit that is about to be sent.
type Commit struct {
	Last        bool // its partitions have stopped
	OnlyRepairs bool // rule 1 is off
	Unanswered  int  // all of the member's commits that have had no response
}

// Due holds the partitions to renew.
type Due struct {
	all     bool
	started map[strategy.TopicPartition]bool
}

// Has reports whether a partition is to be renewed.
func (d Due) Has(p strategy.TopicPartition) bool { return d.all || d.started[p] }

// IsEmpty reports whether no partition is to be renewed.
func (d Due) IsEmpty() bool { return !d.all && len(d.started) == 0 }

// Step notes a commit, and returns the partitions that it is to renew.
func (s *Schedule) Step(now time.Time, c Commit) Due {
	due := Due{all: s.takeAll(now, c), started: map[strategy.TopicPartition]bool{}}
	for p, at := range s.starts {
		switch {
		case c.Last:
			due.started[p] = true
		case now.Sub(at) >= repairTime:
			due.started[p] = true
			delete(s.starts, p)
		}
	}
	return due
}

// takeAll reports whether all partitions are due, and begins the next interval.
func (s *Schedule) takeAll(now time.Time, c Commit) bool {
	if c.Unanswered != s.unanswered {
		s.unanswered = c.Unanswered
		s.repairsUntil = now.Add(repairTime)
	}

	interval := renewInterval
	switch {
	case now.Before(s.repairsUntil):
		interval = repairInterval
	case c.OnlyRepairs:
		return false
	}

	if c.Last {
		return true
	}
	due := now.Sub(s.renewedAt) >= interval
	if due {
		s.renewedAt = now
	}
	return due
}

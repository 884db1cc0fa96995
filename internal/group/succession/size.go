package succession

import (
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// SizeOf returns how many members have partitions once an assignment's moves
// are complete. Members on trial do not count, as they only replace others
// early: a group with several revisions grows no larger than its largest one.
func SizeOf(a *strategy.Assignment, rollouts map[string]protocol.Rollout) int32 {
	working := map[string]bool{}
	for id, list := range a.Members {
		if len(list) > 0 {
			working[id] = true
		}
	}
	for _, u := range a.Unassigned {
		if u.For != "" {
			working[u.For] = true
		}
	}

	size := min(int32(len(working)), reportedSize(rollouts))
	byRevision := map[string]int32{}
	for id := range working {
		revision := rollouts[id].Revision
		byRevision[revision]++
		size = max(size, byRevision[revision])
	}
	return size
}

// reportedSize returns the largest size that a member remembers.
func reportedSize(rollouts map[string]protocol.Rollout) (size int32) {
	for _, r := range rollouts {
		size = max(size, r.Size)
	}
	return size
}

// A RecentSize remembers a group's size for a while after the group has shrunk.
// A member that joins in that time is a late replacement, and must not wait.
type RecentSize struct {
	last, peak int32
	until      time.Duration // when the peak is forgotten
}

// Note records the size of an assignment. A larger one is remembered for keep.
func (r *RecentSize) Note(now, keep time.Duration, size int32) {
	if size < r.last {
		r.peak = r.At(now)
		r.until = now + keep
	}
	r.last = size
}

// At returns the largest recent size.
func (r *RecentSize) At(now time.Duration) int32 {
	if now < r.until {
		return max(r.peak, r.last)
	}
	return r.last
}

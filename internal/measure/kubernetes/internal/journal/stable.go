package journal

import (
	"slices"
	"time"
)

const (
	// quietTime is longer than a warm-up and its rebalances, during which the
	// journal shows no move.
	quietTime = 12 * time.Second
	// promptDelay is the longest delay in a partition without a backlog.
	promptDelay = 3 * time.Second
)

// IsStable reports whether no partition has moved lately, all have caught up,
// and at least the given number of members handle records.
func IsStable(events []Event, now time.Time, partitions, members int) bool {
	caughtUp := map[int32]bool{}
	working := map[int]bool{}
	for _, e := range slices.Backward(events) {
		if now.Sub(e.At) > quietTime {
			break
		}
		if e.Kind != Record {
			return false
		}
		working[e.Process] = true
		if e.Delay <= promptDelay {
			caughtUp[e.Partition] = true
		}
	}
	return len(caughtUp) == partitions && len(working) >= members
}

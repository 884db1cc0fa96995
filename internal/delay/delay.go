// Package delay computes the delays of exponential backoff. Callers add their
// own jitter, which the group's state machine must derive from a seed.
package delay

import "time"

// Doubled returns first, doubled the given number of times, but no more than
// most. A negative count means none. The result does not overflow.
func Doubled(first, most time.Duration, times int) time.Duration {
	times = max(times, 0)
	if first > most>>times {
		return most
	}
	return first << times
}

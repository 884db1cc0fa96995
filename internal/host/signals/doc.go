// Package signals stores the measurements, such as lag, that an assignor can
// use. It decides which values the assignor sees and when a change justifies a
// rebalance. It does no I/O and has no clock: the caller supplies the
// measurements and the time.
//
// A [Store] holds the latest value of each signal per partition or member.
// [Rates] and [Lag] derive rates and lag from offsets. A [Trigger] limits how
// often signals cause a rebalance. None of the types is safe for concurrent
// use. Memory use is a few words per signal and partition in the [Scope].
package signals

import "time"

// Time is the monotonic time elapsed since a start that the caller chooses.
type Time = time.Duration

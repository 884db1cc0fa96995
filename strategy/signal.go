package strategy

import "slices"

// Names of the built-in signals; see [Topic.Signals] and [Member.Uptime]. The
// application may define others.
const (
	SignalLag  = "lag"  // per partition: records that the group has not committed yet
	SignalRate = "rate" // per partition: records produced per second
	// SignalActive is a per-partition signal that the application supplies. It
	// is 0 if the partition has nothing to read and expects nothing soon.
	SignalActive = "active"
	SignalUptime = "uptime" // per member: Member.Uptime
)

// SignalUser is an optional interface for an [Assignor] that uses signals,
// which are runtime measurements such as lag. No signals are collected for an
// assignor that does not implement it.
type SignalUser interface {
	// Signals returns the names of the signals that the assignor uses, such as
	// [SignalLag]. It is called before each measurement, possibly concurrently
	// with Assign, and must not block.
	Signals() []string
}

// SignalsOf returns the names of the signals that the assignor uses, sorted and
// without duplicates. For a [*FallbackAssignor], it includes the signals of all
// its assignors.
func SignalsOf(a Assignor) []string {
	var names []string
	if u, ok := As[SignalUser](a); ok {
		names = slices.Clone(u.Signals())
	}
	if f, ok := As[*FallbackAssignor](a); ok {
		names = append(names, SignalsOf(f.First)...) // which may be one that asks several itself
		for _, next := range f.Then {
			names = append(names, SignalsOf(next)...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

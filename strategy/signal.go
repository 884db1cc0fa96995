package strategy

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

// Names of the load signals. A member measures these signals if one of its
// assignors uses at least one. "Work" is measured in seconds of handler time on
// a member of normal speed. The per-partition signals are 0 until members have
// reported measurements. See docs/assign/balance-by-load.md.
const (
	SignalLoadWork     = "load_work"     // per partition: work that arrives per second
	SignalLoadBacklog  = "load_backlog"  // per partition: work that keeps waiting for the handler
	SignalLoadArrivals = "load_arrivals" // per partition: records that arrive per second
	SignalLoadCost     = "load_cost"     // per partition: work per record

	SignalLoadSpeed = "load_speed" // per member: work that it can do per second
	// SignalLoadPartitionSpeed is the work that a member can do per second for
	// one partition.
	SignalLoadPartitionSpeed = "load_partition_speed"
	// SignalLoadSlowdown is the factor by which a member has slowed down,
	// compared with its earlier speed.
	SignalLoadSlowdown = "load_slowdown"
	// SignalLoadDelay is the seconds that a member needs for the records that
	// wait now, or 0 below two seconds. Unlike [SignalLoadBacklog], it includes
	// bursts.
	SignalLoadDelay = "load_delay"
	// SignalLoadBurst is the longest delay that a member has cleared without
	// help in the last minutes, or 0 below two seconds.
	SignalLoadBurst = "load_burst"
)

// SignalUser is an optional interface for an [Assignor] that uses signals,
// which are runtime measurements such as lag. No signals are collected for an
// assignor that does not implement it. [WithSignals] adds it to any assignor.
type SignalUser interface {
	// Signals returns the names of the signals that the assignor uses, such as
	// [SignalLag]. It is called before each measurement, possibly concurrently
	// with Assign, and must not block.
	Signals() []string
}

// SignalsOf returns the names of the signals that the assignor uses, sorted and
// without duplicates. For a [*FallbackAssignor], it includes the signals of all
// its assignors.
func SignalsOf(a Assignor) []string { return collectNames[SignalUser](a, SignalUser.Signals) }

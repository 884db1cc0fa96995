package strategy

import (
	"context"
	"maps"
	"slices"
	"time"
)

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

// SignalEstimated precedes the name of a partition signal that the leader could
// measure for only a part of a topic. The other partitions get the mean as an
// estimate, and the list with this prefix has a 1 for each of them. An estimate
// is good enough for a weight, but no constraint should read one; see
// [Topic.WithoutEstimates].
const SignalEstimated = "estimated "

// WithoutEstimates returns the topic without the signals that are estimated for
// one of the given partitions, or for any partition if none is given.
func (t *Topic) WithoutEstimates(partitions ...int32) Topic {
	measured := *t
	for name := range t.Signals {
		marks := t.Signals[SignalEstimated+name]
		isMarked := func(partition int32) bool { return marks[partition] != 0 }
		if len(marks) > 0 && (len(partitions) == 0 || slices.ContainsFunc(partitions, isMarked)) {
			measured.Signals = maps.Clone(measured.Signals)
			delete(measured.Signals, name)
		}
	}
	return measured
}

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

// Signals configures how the group's leader measures the values that assignors
// use; see [SignalUser]. The leader measures only the signals that the
// group's assignor uses. Two partition signals are built in:
//
//   - [SignalLag] is the number of offsets from the committed offset to the end
//     of the log. Without a committed offset, it counts from the start offset
//     that the leader would use. Open transactions count only if the leader
//     reads uncommitted records.
//   - [SignalRate] is the number of new offsets per second since the
//     previous measurement. The first rate counts the records whose timestamps are
//     within the last Interval.
//
// Members report [SignalUptime] themselves, if one of their assignors
// uses that signal. Members of packages consumer and saramagroup likewise report
// the load signals, such as [SignalLoadWork].
//
// An assignment waits at most Timeout for a measurement. The assignor then runs
// without the missing values, and the leader warns. All rounds of one rebalance
// see the same values, unless they are older than MaxAge.
//
// While the group is stable, the leader does a dry run of the assignor after
// each measurement, without applying the result. If two dry runs in a row would
// move partitions, the leader triggers a rebalance. After a change of
// [SignalActive], one such dry run is enough. While a member has slowed
// down, it takes four. If a dry run times out, the leader runs no more dry runs until
// the next assignment.
//
// Further rules apply:
//
//   - Values of Measure may come too late for Rejoin, or for a wait that the
//     group's timeouts have cut short. If they would move partitions, the leader
//     then rebalances again, whatever HoldDown is, at most three times in a row.
//   - Partitions on an unresponsive broker get their topic's average, if at
//     least half of the topic was measured. So do new partitions that a source
//     does not list yet. Constraints and spread treat such an estimate as
//     missing; see [SignalEstimated].
//   - The leader starts no rebalance for signals while it has fewer
//     measurements than it had for the last assignment.
//   - If partitions are unassigned because a signal was missing, the leader
//     triggers a rebalance as soon as it is measured, whatever HoldDown is. It
//     does the same if spread has put off moves for that reason.
//   - A new leader starts without the delay of HoldDown.
//   - Uptime compares the member's clock with the leader's, and is never
//     negative. A static member that reports it causes a rebalance when it
//     restarts.
type Signals struct {
	// Measure lists the application's own signals. A signal named "lag" or
	// "rate" replaces the built-in signal of that name.
	Measure []Signal
	// Interval is the time between two measurements. The default is 30 s, or 1
	// s if an assignor uses load signals.
	Interval time.Duration
	// Timeout is how long an assignment waits for a measurement, if earlier
	// values are missing or too old, or if Rejoin was called and the assignor
	// uses one of Measure. The group must not lose its leader meanwhile, so the
	// wait ends at a third of the rebalance timeout at the latest. Under
	// saramawrap and franzbalancer, the same holds for the session timeout. The
	// measurement still gets all of Timeout. The default is 1 s, or less if the
	// group's timeouts are below 6 s.
	Timeout time.Duration
	// MaxAge is how long a measured value stays usable. The default is twice
	// Interval, or 10 s with the default Interval for load signals.
	MaxAge time.Duration
	// HoldDown is the minimum time between two rebalances that signals trigger.
	// The time doubles after each such rebalance that does not stabilize the
	// assignment, up to 64 times HoldDown. It resets once a dry run proposes no
	// moves, or with lag, once none has for HoldDown. Changes of [SignalActive]
	// do not double it. The doubling does not apply once the highest lag of any
	// member is 50% above that at each of those rebalances. With load signals,
	// dry runs must propose moves for all that time, and it halves only after
	// two minutes without such a dry run. If HoldDown is negative, neither
	// signals nor a change of rules or a plugin trigger a rebalance, but other
	// rebalances still use them. The return of a missing signal can trigger one
	// all the same; see the rules above. The default is 5 min, or 3 s if an
	// assignor uses load signals.
	HoldDown time.Duration
}

// A Signal is a value that the application measures. Set either Partitions or
// Members to the function that measures it. The leader calls the function on a
// separate goroutine, once per Interval and whenever an assignment needs the
// value. A member never makes two calls at once, but members that share a
// function may call it concurrently.
//
// The context ends when the result would be too late or is no longer needed. If
// the function keeps running after that, it is not called again until it has
// returned. Errors, panics and invalid values are logged, and the last good
// values are used until they are older than MaxAge. The function may leave out
// topics or members. That counts as a failure only if the assignor needs their
// values and has no default; see [InputOptional].
type Signal struct {
	Name string // the name that assignors use, such as [SignalActive]

	// Partitions returns a finite number for each partition, by topic. Topics that
	// it leaves out have no value.
	Partitions func(ctx context.Context, topics []Topic) (map[string][]float64, error)
	// Members returns a finite number for each member, by id. Members that it
	// leaves out have no value.
	Members func(ctx context.Context, members []Member) (map[string]float64, error)
}

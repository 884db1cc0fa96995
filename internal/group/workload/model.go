package workload

import (
	"cmp"
	"math"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

const (
	// TargetUtilisation is the utilisation that [Model.MembersNeeded] aims for.
	TargetUtilisation = 0.8
	// ClearlySlower is the smallest slowdown that is not treated as noise.
	ClearlySlower = 1.5
	// LeastDelay is the delay, in seconds, from which a member counts as
	// behind.
	LeastDelay = 2
)

// HotAdvice is the advice shown for a partition that no member can keep up
// with.
const HotAdvice = "use (more) Workers, or a key that spreads its records over more partitions"

// UnmeasuredAdvice is the advice shown for a partition whose records cannot be
// timed.
const UnmeasuredAdvice = "the load is uncertain; mark each record after handling it"

// A Member holds a member's load signals.
type Member struct{ Speed, PartitionSpeed, Slowdown, Delay, Burst float64 }

// Utilisation returns the fraction of the member's processing capacity that a
// partition with the given work uses. The work is capped at PartitionSpeed, the
// rate at which the member can process a single partition.
func (m Member) Utilisation(work float64) float64 { return min(work, m.PartitionSpeed) / m.Speed }

// times returns a copy of m with its speeds multiplied by n.
func (m Member) times(n float64) Member {
	return Member{Speed: m.Speed * n, PartitionSpeed: m.PartitionSpeed * n, Slowdown: m.Slowdown}
}

// Recovering returns m with its speed doubled the given number of times, up to
// its usual speed. Slowdown is unchanged, as the recovery is only a guess.
func (m Member) Recovering(doublings float64) Member {
	return m.times(min(math.Exp2(doublings), max(1, m.Slowdown)))
}

// A Model holds a group's load signals, indexed as in its [strategy.Table].
type Model struct {
	Work, Backlog []float64
	Members       []Member
}

// ModelOf returns the model of a group, or nil if no partition has measured
// work. A member without signals gets the median signals of the other members.
func ModelOf(t *strategy.Table) *Model {
	g := t.Group
	measured := func(t strategy.Topic) bool {
		return slices.ContainsFunc(t.Signals[strategy.SignalLoadWork], isPositive) ||
			slices.ContainsFunc(t.Signals[strategy.SignalLoadBacklog], isPositive)
	}
	if !slices.ContainsFunc(g.Topics, measured) {
		return nil
	}

	return &Model{
		Work: signalOf(t, strategy.SignalLoadWork), Backlog: signalOf(t, strategy.SignalLoadBacklog),
		Members: membersOf(g.Members),
	}
}

// membersOf reads the members' load signals, and fills in the unknown ones.
func membersOf(members []strategy.Member) []Member {
	list := make([]Member, len(members))
	for i := range members {
		signals := members[i].Signals
		if speed := signals[strategy.SignalLoadSpeed]; isPositive(speed) {
			list[i] = Member{Speed: speed, PartitionSpeed: speed, Slowdown: 1}
			if n := signals[strategy.SignalLoadPartitionSpeed]; isPositive(n) {
				list[i].PartitionSpeed = min(n, speed)
			}
			if n := signals[strategy.SignalLoadSlowdown]; isPositive(n) {
				list[i].Slowdown = n
			}
		}
	}

	fillUnknown(list, members)
	for i := range members {
		list[i].Delay = max(0, members[i].Signals[strategy.SignalLoadDelay])
		list[i].Burst = max(0, members[i].Signals[strategy.SignalLoadBurst])
	}
	return list
}

// isPositive reports whether n is positive and large enough to divide by
// without overflow.
func isPositive(n float64) bool { return n > 1e-30 }

func signalOf(t *strategy.Table, name string) []float64 {
	values := make([]float64, t.Len())
	for topic := range t.Group.Topics {
		for p, n := range t.Group.Topics[topic].Signals[name] {
			values[t.Base(topic)+p] = max(0, n)
		}
	}
	return values
}

// fillUnknown gives each member without a measured speed the median speed,
// scaled by the member's capacity.
func fillUnknown(list []Member, members []strategy.Member) {
	capacity := func(i int) float64 { return float64(max(1, members[i].Capacity)) }
	var known []Member
	for i, m := range list {
		if m.Speed > 0 {
			m.Speed /= capacity(i)
			known = append(known, m)
		}
	}

	t := typical(known)
	for i := range list {
		if list[i].Speed == 0 {
			speed := t.Speed * capacity(i)
			list[i] = Member{Speed: speed, PartitionSpeed: min(t.PartitionSpeed, speed), Slowdown: t.Slowdown}
		}
	}
}

// typical returns the median of each signal. For an even count it takes the
// better of the two middle values, so that one slow member in a pair does not
// make the group look slow.
func typical(members []Member) Member {
	if len(members) == 0 {
		return Member{Speed: 1, PartitionSpeed: 1, Slowdown: 1}
	}

	at := func(i int, signal func(Member) float64) float64 {
		values := make([]float64, len(members))
		for k, m := range members {
			values[k] = signal(m)
		}
		slices.Sort(values)
		return values[i]
	}

	n := len(members)
	return Member{
		Speed:          at(n/2, func(m Member) float64 { return m.Speed }),
		PartitionSpeed: at(n/2, func(m Member) float64 { return m.PartitionSpeed }),
		Slowdown:       at((n-1)/2, func(m Member) float64 { return m.Slowdown }),
	}
}

// Typical returns a Member that holds the median of each load signal.
func (m *Model) Typical() Member { return typical(m.Members) }

// Utilisation returns each member's incoming work as a fraction of its speed.
// The argument holds the index of each partition's owner, or a negative number
// for none.
func (m *Model) Utilisation(owner []int32) []float64 {
	list := make([]float64, len(m.Members))
	for i, o := range owner {
		if o >= 0 {
			list[o] += m.Members[o].Utilisation(m.Work[i])
		}
	}
	return list
}

// MembersNeeded returns how many typical members the arriving work needs, at
// TargetUtilisation. It is at least 1. No partition needs more than one member.
// The estimate uses the members' speed before any recent slowdown. A [Gauge]
// also counts lasting slowdowns and backlogs.
func (m *Model) MembersNeeded() float64 {
	before := make([]Member, len(m.Members))
	for i, member := range m.Members {
		before[i] = member.times(member.Slowdown)
	}

	t := m.Typical()
	usual := typical(before)
	if usual.Speed > t.Speed {
		t = usual
	}
	return t.needed(m.Work)
}

// needed returns how many members like m the partitions' work needs.
func (m Member) needed(work []float64) float64 {
	var needed, large float64
	for _, w := range work {
		share := m.Utilisation(w)
		needed += min(1, share/TargetUtilisation)
		if share > 0.5 {
			large++ // no two such partitions fit on one member
		}
	}
	return max(1, needed, large)
}

// TooHot returns the partitions that no member could keep up with, even at its
// usual speed, the hottest first.
func (m *Model) TooHot() (hot []int) {
	best := 0.0
	for _, member := range m.Members {
		best = max(best, member.PartitionSpeed*max(1, member.Slowdown))
	}

	for i, work := range m.Work {
		if best > 0 && work > best {
			hot = append(hot, i)
		}
	}
	slices.SortStableFunc(hot, func(a, b int) int { return cmp.Compare(m.Work[b], m.Work[a]) })
	return hot
}

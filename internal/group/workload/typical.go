package workload

import (
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// WithTypicalSignals gives members without a speed the load signals of a
// typical member, as [Survey.Apply] does for a leader. It adds only the signals
// that matter: those that a measured member has, and a limiting partition
// speed. It does not modify its argument.
func WithTypicalSignals(members []strategy.Member) []strategy.Member {
	measured := func(m strategy.Member) bool { return isPositive(m.Signals[strategy.SignalLoadSpeed]) }
	unmeasured := func(m strategy.Member) bool { return !measured(m) }
	if !slices.ContainsFunc(members, measured) || !slices.ContainsFunc(members, unmeasured) {
		return members
	}

	used := map[string]bool{}
	for _, m := range slices.DeleteFunc(slices.Clone(members), unmeasured) {
		for name := range m.Signals {
			used[name] = true
		}
	}

	members = slices.Clone(members)
	for i, model := range membersOf(members) {
		m := &members[i]
		if measured(*m) {
			continue
		}
		m.Signals = cloneOrMake(m.Signals)
		limits := model.PartitionSpeed < model.Speed
		for name, value := range MemberSignals {
			if used[name] || limits && name == strategy.SignalLoadPartitionSpeed {
				m.Signals[name] = value(model)
			}
		}
	}
	return members
}

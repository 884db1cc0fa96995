package diagnose

import (
	"maps"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/strategy"
)

// Absent returns the inputs that a group lacks in all of the given states. The
// first argument is the result of [Reads]. Absent omits optional inputs,
// and "member.labels" if it can name a label instead.
func Absent(reads []string, states ...*strategy.Group) []string {
	states = slices.DeleteFunc(slices.Clone(states), isEmpty) // Has finds every input in those
	if len(states) == 0 {
		return nil
	}

	var names []string
	for _, name := range reads {
		has := func(g *strategy.Group) bool { return Has(g, name) }
		if !isOptional(name, reads) && !slices.ContainsFunc(states, has) {
			names = append(names, name)
		}
	}

	if slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, labelPrefix) }) {
		names = slices.DeleteFunc(names, func(name string) bool { return name == strategy.InputLabels })
	}
	return names
}

// isOptional reports whether an input that the assignor reads may be absent
// without a warning. Two kinds of signal may:
//
//   - a load signal that only refines the measured work, if the assignor reads
//     that too, as the lack of the work is then reported;
//   - a signal of the application for which the assignor has a default.
//
// No default excuses a signal that a live leader would measure, as a preview
// without it would differ from the live group.
func isOptional(name string, reads []string) bool {
	signal, isSignal := strings.CutPrefix(name, signalPrefix)
	switch signal {
	case strategy.SignalActive, strategy.SignalLag, strategy.SignalRate, strategy.SignalUptime:
		return false
	case strategy.SignalLoadBurst, strategy.SignalLoadCost, strategy.SignalLoadDelay,
		strategy.SignalLoadPartitionSpeed, strategy.SignalLoadSlowdown, strategy.SignalLoadSpeed:
		return slices.Contains(reads, signalPrefix+strategy.SignalLoadWork)
	}
	return isSignal && !workload.IsSignal(signal) && slices.Contains(reads, strategy.InputOptional+name)
}

const topicPrefix = "topic "

// IsOfTopic reports whether a missing input is a result of [AbsentOfTopics].
func IsOfTopic(input string) bool { return strings.Contains(input, topicPrefix) }

// AbsentOfTopics complements [Absent]. It returns the topics that an assignor's
// policy names but no state has. It also names each signal that some topics
// have and another never has, with one such topic.
func AbsentOfTopics(a strategy.Assignor, states ...*strategy.Group) []string {
	names := absentTopics(a, states)
	reads := Reads(a)
	for _, signal := range strategy.SignalsOf(a) {
		// These have defaults, so a topic may do without them.
		if signal == strategy.SignalActive || workload.IsSignal(signal) || isOptional(signalPrefix+signal, reads) {
			continue
		}
		if topic := topicWithout(signal, states); topic != "" {
			names = append(names, signalPrefix+signal+" of "+topicPrefix+topic)
		}
	}
	return names
}

// topicWithout returns the first topic that never has a signal which others
// have, or "". A signal that no topic has is left to [Absent].
func topicWithout(signal string, states []*strategy.Group) string {
	has := map[string]bool{}
	for _, g := range states {
		for _, t := range g.Topics {
			has[t.Name] = has[t.Name] || topicHas(&t, signal)
		}
	}

	lacking := slices.DeleteFunc(slices.Sorted(maps.Keys(has)), func(name string) bool { return has[name] })
	if len(lacking) == 0 || len(lacking) == len(has) {
		return ""
	}
	return lacking[0]
}

// topicHas reports whether a topic has a signal. Weights stand in for lag.
func topicHas(t *strategy.Topic, signal string) bool {
	return len(t.Signals[signal]) > 0 || signal == strategy.SignalLag && len(t.Weights) > 0
}

// absentTopics returns the topics that the assignor's policy names, but that no
// state has. Such a name may be misspelt.
func absentTopics(a strategy.Assignor, states []*strategy.Group) (names []string) {
	named := describe.Trait(a, func(t call.Traits) bool { return t.NamedTopics != nil }).NamedTopics
	if named == nil {
		return nil
	}

	for _, name := range named() {
		has := func(g *strategy.Group) bool {
			return slices.ContainsFunc(g.Topics, func(t strategy.Topic) bool { return t.Name == name })
		}
		if !slices.ContainsFunc(states, has) {
			names = append(names, topicPrefix+name)
		}
	}
	return names
}

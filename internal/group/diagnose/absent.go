package diagnose

import (
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/optional"
	"github.com/assignkit/assignkit/strategy"
)

// Absent returns the inputs that a group lacks in all of the given states. The
// first argument is the result of [Reads]. Absent omits optional load signals,
// and "member.labels" if it can name a label instead.
func Absent(reads []string, states ...*strategy.Group) []string {
	states = slices.DeleteFunc(slices.Clone(states), isEmpty)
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

// isOptional reports whether an input only refines the measured work, and the
// assignor reads that too.
func isOptional(name string, reads []string) bool {
	switch strings.TrimPrefix(name, signalPrefix) {
	case strategy.SignalLoadBurst, strategy.SignalLoadCost, strategy.SignalLoadDelay,
		strategy.SignalLoadPartitionSpeed, strategy.SignalLoadSlowdown, strategy.SignalLoadSpeed:
		return slices.Contains(reads, signalPrefix+strategy.SignalLoadWork)
	}
	return false
}

// TopicPrefix marks a topic in a list of missing inputs.
const TopicPrefix = "topic "

// AbsentTopics returns the topics that an assignor's policy names, and that a group
// lacks in all of the given states. Each name has the [TopicPrefix].
func AbsentTopics(a strategy.Assignor, states ...*strategy.Group) (names []string) {
	namer, ok := strategy.As[optional.TopicNamer](a)
	if !ok {
		return nil
	}
	for _, name := range namer.NamedTopics() {
		has := func(g *strategy.Group) bool {
			return slices.ContainsFunc(g.Topics, func(t strategy.Topic) bool { return t.Name == name })
		}
		if !slices.ContainsFunc(states, has) {
			names = append(names, TopicPrefix+name)
		}
	}
	return names
}

// Package diagnose finds the inputs that an assignor reads but a group lacks,
// the partitions that it left without an owner, and the units that it split. It
// words the warnings, so that every host of an assignor reports them alike.
package diagnose

import (
	"slices"
	"strings"
	"sync"

	"github.com/assignkit/assignkit/strategy"
)

// MissingMessage is the log message for the result of [Inputs.Missing].
const MissingMessage = "the assignor reads inputs that are missing here"

const (
	signalPrefix = "signal "
	labelPrefix  = strategy.InputLabels + "."
)

// Reads returns the names of the inputs and signals that the assignor reads.
// Signal names have a prefix, as in "signal lag".
func Reads(a strategy.Assignor) []string {
	names := strategy.InputsOf(a)
	for _, name := range strategy.SignalsOf(a) {
		names = append(names, signalPrefix+name)
	}
	return names
}

// WithoutDefaults makes the optional names in a result of [Reads] required. It
// is for a host whose members cannot send labels, so defaults would always
// apply.
func WithoutDefaults(reads []string) (names []string) {
	for _, name := range reads {
		names = append(names, strings.TrimPrefix(name, strategy.InputOptional))
	}
	return names
}

// Has reports whether any member or topic has an input that [Reads] named. It
// inspects the group, because the inputs that a client supplies depend on its
// version and settings. It returns true for a group with nothing to assign.
func Has(group *strategy.Group, input string) bool {
	anyMember := func(has func(strategy.Member) bool) bool { return slices.ContainsFunc(group.Members, has) }
	anyTopic := func(has func(strategy.Topic) bool) bool { return slices.ContainsFunc(group.Topics, has) }
	if isEmpty(group) {
		return true
	}

	if label, ok := strings.CutPrefix(input, labelPrefix); ok {
		return anyMember(func(m strategy.Member) bool { _, ok := m.Labels[label]; return ok })
	}
	switch input {
	case strategy.InputGroupName:
		return group.Name != ""
	case strategy.InputInstanceID:
		return anyMember(func(m strategy.Member) bool { return m.InstanceID != "" })
	case strategy.InputLabels:
		return anyMember(func(m strategy.Member) bool { return len(m.Labels) > 0 })
	case strategy.InputMemberRack:
		return anyMember(func(m strategy.Member) bool { return m.Rack != "" })
	case strategy.InputRacks:
		return anyTopic(func(t strategy.Topic) bool { return slices.ContainsFunc(t.Racks, hasRack) })
	case strategy.InputLeaderRacks:
		return anyTopic(func(t strategy.Topic) bool { return hasRack(t.LeaderRacks) })
	case strategy.InputWeights:
		return anyTopic(func(t strategy.Topic) bool { return len(t.Weights) > 0 })
	case signalPrefix + strategy.SignalUptime:
		return anyMember(func(m strategy.Member) bool { return m.Uptime > 0 })
	}

	name, signal := strings.CutPrefix(input, signalPrefix)
	if !signal {
		return true // the group cannot show that any other input is missing
	}
	if name == strategy.SignalLag && Has(group, strategy.InputWeights) {
		return true // weights stand in for lag
	}
	return anyTopic(func(t strategy.Topic) bool { return len(t.Signals[name]) > 0 }) ||
		anyMember(func(m strategy.Member) bool { _, ok := m.Signals[name]; return ok })
}

// isEmpty reports whether g has no members or no partitions.
func isEmpty(g *strategy.Group) bool {
	return len(g.Members) == 0 ||
		!slices.ContainsFunc(g.Topics, func(t strategy.Topic) bool { return t.Partitions > 0 })
}

func hasRack(racks []string) bool {
	return slices.ContainsFunc(racks, func(rack string) bool { return rack != "" })
}

// Inputs remembers which missing assignor inputs have been reported. The zero
// value is ready, and it is safe for concurrent use.
type Inputs struct{ reported sync.Map }

// Missing returns the assignor inputs that g lacks, and that no earlier call
// returned, so that each is logged once and not at every rebalance. reads is
// the result of [Reads]. The inputs in unknown always count as missing. Pass an
// input there if its absence cannot be detected from g, as with
// [strategy.InputDraining].
func (in *Inputs) Missing(reads []string, g *strategy.Group, unknown ...string) (names []string) {
	for _, name := range reads {
		if Has(g, name) && !slices.Contains(unknown, name) {
			continue
		}
		_, reported := in.reported.LoadOrStore(name, true)
		if !reported {
			names = append(names, name)
		}
	}
	return names
}

// MissingWarning returns the result of [Inputs.Missing] as one line, or "".
func MissingWarning(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return MissingMessage + ": " + strings.Join(names, ", ")
}

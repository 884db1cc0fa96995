// Package diagnose finds the inputs that an assignor reads but a group lacks,
// the partitions that it left without an owner, and the units that it split. It
// words the warnings, so that every host of an assignor reports them alike.
package diagnose

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/strategy"
)

// MissingMessage is the log message for the result of [Inputs.Missing].
const MissingMessage = "the assignor reads inputs that are missing here"

// SpreadInput is the missing input of an assignor that could not tell its classes.
const SpreadInput = "a signal for spread (classes are not spread until it is declared and measured)"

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
// version and settings. It returns true for a group with nothing to assign,
// which needs no input and so no warning.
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

// Absent returns the inputs that a group lacks in all of the given states, such
// as the steps of a simulation. The first argument is the result of [Reads].
// Absent omits optional inputs. It also omits "member.labels" if it names a
// missing label, which says more.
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

// Witnesses reduces a long series of a group's states to the few that matter
// for finding absent inputs, so that a simulation need not keep them all. A
// witness is the first state that has an input, a topic or a topic's signal.
// The zero value is ready.
type Witnesses struct {
	// States gives the same results in [Absent] and [AbsentOfTopics] as all
	// states that were added.
	States []*strategy.Group

	hasMembers bool                 // States has a group with something to assign
	inputs     map[string]bool      // those that States has
	topics     map[topicSignal]bool // likewise
}

// A topicSignal is a signal of a topic, or with an empty signal the topic
// itself.
type topicSignal struct{ topic, signal string }

// Add adds the next state of a group that has the given assignor.
func (w *Witnesses) Add(a strategy.Assignor, g *strategy.Group) {
	if w.inputs == nil {
		w.inputs = map[string]bool{}
		w.topics = map[topicSignal]bool{}
	}

	if w.addInputs(Reads(a), g) {
		w.States = append(w.States, g)
	}

	// Only the new topics are kept, in a group without members. AbsentOfTopics
	// reads that, and Absent ignores it.
	if topics := w.addTopics(strategy.SignalsOf(a), g.Topics); topics != nil {
		w.States = append(w.States, &strategy.Group{Topics: topics})
	}
}

// addInputs notes the inputs that g has, and reports whether g is a witness.
// The first state with something to assign always is, because [Absent] reports
// nothing without one.
func (w *Witnesses) addInputs(reads []string, g *strategy.Group) bool {
	if isEmpty(g) {
		return false
	}

	isWitness := !w.hasMembers
	w.hasMembers = true
	for _, name := range reads {
		if !w.inputs[name] && Has(g, name) {
			w.inputs[name] = true
			isWitness = true
		}
	}
	return isWitness
}

// addTopics notes topics and their signals, and returns the topics that are new
// or have a new signal.
func (w *Witnesses) addTopics(signals []string, topics []strategy.Topic) (witnesses []strategy.Topic) {
	for i := range topics {
		topic := &topics[i]
		known := len(w.topics)
		w.topics[topicSignal{topic: topic.Name}] = true
		for _, signal := range signals {
			if topicHas(topic, signal) {
				w.topics[topicSignal{topic.Name, signal}] = true
			}
		}

		if len(w.topics) > known {
			witnesses = append(witnesses, *topic)
		}
	}
	return witnesses
}

package diagnose

import "github.com/assignkit/assignkit/strategy"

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

package simulation

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/strategy"
)

// Measure updates the weights and signals of topics and triggers a rebalance.
type Measure struct{ Topics map[string]Measured }

// Measured holds new weights and signals for a topic's partitions. Anything
// that it omits is unchanged.
type Measured struct {
	Weights Numbers
	Signals map[string]Numbers // keyed by signal name
}

// Numbers holds per-partition values for a topic. The zero value sets none.
type Numbers struct {
	// All sets the values of all partitions. If the list is shorter than the
	// partition count, it repeats. An empty, non-nil list marks the values as
	// unknown.
	All []float64
	// Some is used if All is nil. It sets the values of the listed partitions
	// and leaves the others unchanged.
	Some map[int32]float64
}

func (n Numbers) isZero() bool { return n.All == nil && n.Some == nil }

func (e Measure) String() string {
	var list []string
	for _, topic := range slices.Sorted(maps.Keys(e.Topics)) {
		var what []string
		if !e.Topics[topic].Weights.isZero() {
			what = append(what, "weights")
		}
		what = append(what, slices.Sorted(maps.Keys(e.Topics[topic].Signals))...)
		list = append(list, fmt.Sprintf("%s of %s", strings.Join(what, " and "), topic))
	}
	return "measure " + enumerate(list)
}

func (e Measure) changes(*state) ([]change, error) {
	if len(e.Topics) == 0 {
		return nil, fail("", "names no topics")
	}
	for _, topic := range slices.Sorted(maps.Keys(e.Topics)) {
		if m := e.Topics[topic]; m.Weights.isZero() && len(m.Signals) == 0 {
			return nil, fail(topic, "topic %q: nothing to measure; set signals or weights", topic)
		}
	}
	return []change{{text: e.String(), topics: func(t *state) error { return t.measure(e.Topics) }}}, nil
}

// measure updates the weights and signals of topics.
func (t *state) measure(of map[string]Measured) error {
	if err := t.spend(len(t.topics)); err != nil {
		return err
	}
	topics := slices.Clone(t.topics)
	for _, name := range slices.Sorted(maps.Keys(of)) {
		i, err := t.topic(name)
		if err != nil {
			return err
		}
		if err := t.enter(&topics[i], of[name]); err != nil {
			return err
		}
		if err := checkTopic(&topics[i]); err != nil {
			return err
		}
	}
	return t.setTopics(topics)
}

func (t *state) enter(topic *strategy.Topic, m Measured) (err error) {
	if !m.Weights.isZero() {
		before := topic.Weights
		if len(before) == 0 && m.Weights.All == nil {
			before = slices.Repeat([]float64{1}, int(topic.Partitions)) // the default weight
		}
		topic.Weights, err = t.numbers(topic, "weights", m.Weights, before)
		if err != nil {
			return err
		}
	}
	if len(m.Signals) == 0 {
		return nil
	}
	signals := make(map[string][]float64, len(topic.Signals)+len(m.Signals))
	maps.Copy(signals, topic.Signals)
	for _, name := range slices.Sorted(maps.Keys(m.Signals)) {
		if m.Signals[name].All == nil && len(signals[name]) == 0 {
			return fail(topic.Name, "topic %q: signal %q has no values yet; list it for all partitions first",
				topic.Name, name)
		}
		list, err := t.numbers(topic, fmt.Sprintf("signal %q", name), m.Signals[name], signals[name])
		if err != nil {
			return err
		}
		signals[name] = list
		if len(list) == 0 {
			delete(signals, name)
		}
	}
	topic.Signals = signals
	return nil
}

// numbers returns a copy of the previous values, updated from n. It returns nil
// if n marks the values as unknown.
func (t *state) numbers(topic *strategy.Topic, what string, n Numbers, before []float64) ([]float64, error) {
	size := int(topic.Partitions)
	if err := t.spend(size); err != nil {
		return nil, err
	}
	if n.All != nil {
		if len(n.All) > size {
			return nil, fail(topic.Name, "topic %q: %s has %d items for %d partitions", topic.Name, what, len(n.All), size)
		}
		if len(n.All) == 0 || size == 0 {
			return nil, nil
		}
		return slices.Repeat(n.All, size/len(n.All)+1)[:size:size], nil
	}
	list := slices.Clone(before)
	for _, p := range slices.Sorted(maps.Keys(n.Some)) {
		if p < 0 || int(p) >= size {
			return nil, fail(topic.Name, "topic %q: cannot set %s of partition %d: the topic has %d partitions",
				topic.Name, what, p, size)
		}
		list[p] = n.Some[p]
	}
	return list, nil
}

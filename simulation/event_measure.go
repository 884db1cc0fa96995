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
	// partition count, it repeats. An empty, non-nil list makes the values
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
		var measured []string
		if !e.Topics[topic].Weights.isZero() {
			measured = append(measured, "weights")
		}
		measured = append(measured, slices.Sorted(maps.Keys(e.Topics[topic].Signals))...)
		list = append(list, fmt.Sprintf("%s of %s", strings.Join(measured, " and "), topic))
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
func (s *state) measure(byTopic map[string]Measured) error {
	if err := s.spend(len(s.topics)); err != nil {
		return err
	}

	topics := slices.Clone(s.topics)
	for _, name := range slices.Sorted(maps.Keys(byTopic)) {
		i, err := s.topic(name)
		if err != nil {
			return err
		}
		if err := s.applyMeasured(&topics[i], byTopic[name]); err != nil {
			return err
		}
		if err := checkTopic(&topics[i]); err != nil {
			return err
		}
	}

	return s.setTopics(topics)
}

// applyMeasured stores new weights and signals in a topic. It replaces the
// topic's slices and map, because earlier steps share them.
func (s *state) applyMeasured(topic *strategy.Topic, measured Measured) (err error) {
	if !measured.Weights.isZero() {
		before := topic.Weights
		if len(before) == 0 && measured.Weights.All == nil {
			// Partitions that the event omits keep the default weight of 1.
			before = slices.Repeat([]float64{1}, int(topic.Partitions))
		}
		topic.Weights, err = s.numbers(topic, "weights", measured.Weights, before)
		if err != nil {
			return err
		}
	}

	if len(measured.Signals) == 0 {
		return nil
	}
	signals := make(map[string][]float64, len(topic.Signals)+len(measured.Signals))
	maps.Copy(signals, topic.Signals)
	for _, name := range slices.Sorted(maps.Keys(measured.Signals)) {
		// A signal has no default for the partitions that the event omits.
		if measured.Signals[name].All == nil && len(signals[name]) == 0 {
			return fail(topic.Name, "topic %q: signal %q has no values yet; list it for all partitions first",
				topic.Name, name)
		}

		values, err := s.numbers(topic, fmt.Sprintf("signal %q", name), measured.Signals[name], signals[name])
		if err != nil {
			return err
		}
		signals[name] = values
		if len(values) == 0 {
			delete(signals, name)
		}
	}

	topic.Signals = signals
	return nil
}

// numbers returns a copy of the previous values with the update applied. It
// returns nil if the update marks the values as unknown.
func (s *state) numbers(topic *strategy.Topic, what string, update Numbers, before []float64) ([]float64, error) {
	size := int(topic.Partitions)
	if err := s.spend(size); err != nil {
		return nil, err
	}

	if update.All != nil {
		if len(update.All) > size {
			return nil, fail(topic.Name, "topic %q: %s has %d items for %d partitions",
				topic.Name, what, len(update.All), size)
		}
		if len(update.All) == 0 || size == 0 {
			return nil, nil
		}
		repeated := slices.Repeat(update.All, size/len(update.All)+1)
		return repeated[:size:size], nil
	}

	values := slices.Clone(before)
	for _, partition := range slices.Sorted(maps.Keys(update.Some)) {
		if partition < 0 || int(partition) >= size {
			return nil, fail(topic.Name, "topic %q: cannot set %s of partition %d: the topic has %d partitions",
				topic.Name, what, partition, size)
		}
		values[partition] = update.Some[partition]
	}
	return values, nil
}

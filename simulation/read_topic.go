package simulation

import (
	"slices"
	"strconv"

	"github.com/assignkit/assignkit/strategy"
)

// topic decodes a topic from its fields, or from its partition count alone.
func (d *decoder) topic(name string, value *node) (strategy.Topic, error) {
	topic := strategy.Topic{Name: name}
	decodeCount := func(v *node) error {
		parsed, err := d.number(v, "a number of partitions", 0, strategy.MaxPartitions)
		topic.Partitions = int32(parsed)
		return err
	}
	if value.kind() != mapping {
		err := decodeCount(value)
		return topic, err
	}

	// The lists need the partition count, which may follow them in the file.
	var partitions, racks, weights, leaders, signals *node
	err := d.fields(value, "a topic", map[string]func(v *node) error{
		"partitions":   func(v *node) error { partitions = v; return decodeCount(v) },
		"racks":        later(&racks),
		"weights":      later(&weights),
		"leader_racks": later(&leaders),
		"signals":      later(&signals),
	})
	if err != nil {
		return topic, err
	}
	if partitions == nil {
		return topic, d.at(value, "topic %q needs the field partitions", name)
	}

	topic.Racks, err = perPartition(d, racks, "racks", &topic, d.racks)
	if err != nil {
		return topic, err
	}
	topic.Weights, err = perPartition(d, weights, "weights", &topic, d.weight)
	if err != nil {
		return topic, err
	}
	topic.LeaderRacks, err = perPartition(d, leaders, "leader_racks", &topic, d.leaderRack)
	if err == nil && signals != nil {
		topic.Signals, err = d.topicSignals(signals, &topic)
	}
	return topic, err
}

// perPartition decodes a list of per-partition values, and repeats a short list
// to cover all partitions.
func perPartition[T any](
	d *decoder, value *node, what string, topic *strategy.Topic, decode func(*node) (T, error),
) ([]T, error) {
	switch {
	case value == nil:
		return nil, nil
	case value.kind() != list:
		return nil, d.at(value, "%s must be a list with an item for each partition, not %s", what, value)
	case len(value.Content) == 0 || topic.Partitions == 0:
		return nil, nil
	case len(value.Content) > int(topic.Partitions):
		return nil, d.at(value, "%s has %d items for %d partitions", what, len(value.Content), topic.Partitions)
	}

	// Check the limit before allocating: a short list can stand for very many
	// values.
	d.values += int(topic.Partitions)
	if d.values > maxValues {
		return nil, d.at(value, "racks, weights and signals of more than %d partitions in all", maxValues)
	}

	pattern, err := decodeEach(value.items(), decode)
	if err != nil {
		return nil, err
	}
	size := int(topic.Partitions)
	return slices.Repeat(pattern, size/len(pattern)+1)[:size:size], nil
}

func (d *decoder) racks(n *node) ([]string, error) {
	if n.kind() != list {
		return nil, d.at(n, "the racks of a partition must be a list, not %s", n)
	}
	return d.names(n, "a rack")
}

func (d *decoder) weight(n *node) (float64, error) {
	if w, ok := float(n); ok && w >= 0 && w <= strategy.MaxWeight {
		return w, nil
	}
	return 0, d.at(n, "a weight must be a number within 0..%v, not %s", strategy.MaxWeight, n)
}

// float parses an unquoted number.
func float(n *node) (float64, bool) {
	if n.kind() != scalar || n.quoted() {
		return 0, false
	}
	x, err := strconv.ParseFloat(n.Value, 64)
	return x, err == nil
}

// leaderRack decodes a rack; null means unknown.
func (d *decoder) leaderRack(n *node) (string, error) {
	if n.kind() == null {
		return "", nil
	}
	return d.name(n, "a rack")
}

// topicSignals decodes a topic's signals, and omits those without values.
func (d *decoder) topicSignals(n *node, topic *strategy.Topic) (map[string][]float64, error) {
	signals := map[string][]float64{}
	err := d.eachSignal(n, func(name string, v *node) error {
		values, err := perPartition(d, v, "signal "+clip(name), topic, d.signal)
		if len(values) > 0 {
			signals[name] = values
		}
		return err
	})
	return signals, err
}

// eachSignal calls decode for each entry of a mapping keyed by signal name.
func (d *decoder) eachSignal(value *node, decode func(name string, v *node) error) error {
	if value.kind() != mapping {
		return d.at(value, "signals must be a mapping of names to values, not %s", value)
	}

	for _, entry := range value.pairs() {
		name, err := d.name(entry.key, "a signal's name")
		if err != nil {
			return err
		}
		if err := decode(name, entry.value); err != nil {
			return err
		}
	}
	return nil
}

func (d *decoder) signal(n *node) (float64, error) {
	if x, ok := float(n); ok && isSignal(x) {
		return x, nil
	}
	return 0, d.at(n, "a signal must be a number within ±%v, not %s", strategy.MaxWeight, n)
}

// measure decodes a Measure event.
func (d *decoder) measure(value *node) (Event, error) {
	if value.kind() != mapping || len(value.pairs()) == 0 {
		return nil, d.at(value, "measure must be a mapping of topics to their weights and signals, not %s", value)
	}

	event := Measure{Topics: make(map[string]Measured, len(value.Content)/2)}
	for _, topic := range value.pairs() {
		var measured Measured
		err := d.fields(topic.value, "a measurement", map[string]func(v *node) error{
			"weights": func(v *node) (err error) {
				measured.Weights, err = d.numbers(v, "weights", d.weight)
				return err
			},
			"signals": func(v *node) error {
				measured.Signals = map[string]Numbers{}
				return d.eachSignal(v, func(name string, v *node) (err error) {
					measured.Signals[name], err = d.numbers(v, "signal "+clip(name), d.signal)
					return err
				})
			},
		})
		if err != nil {
			return nil, err
		}

		d.subject(topic.key.Value, topic.key)
		event.Topics[topic.key.Value] = measured
	}
	return event, nil
}

// numbers decodes a list of values, or a mapping from partition to value.
func (d *decoder) numbers(value *node, what string, decode func(*node) (float64, error)) (Numbers, error) {
	switch value.kind() {
	case list:
		all, err := decodeEach(value.items(), decode)
		return Numbers{All: all}, err
	case mapping:
		some := make(map[int32]float64, len(value.Content)/2)
		for _, entry := range value.pairs() {
			partition, err := d.partition(entry.key)
			if err != nil {
				return Numbers{}, err
			}
			some[partition], err = decode(entry.value)
			if err != nil {
				return Numbers{}, err
			}
		}
		return Numbers{Some: some}, nil
	}

	return Numbers{}, d.at(value,
		"%s must be a list with an item for each partition, or a mapping of partitions to values, not %s", what, value)
}

// relocate decodes the new racks of partitions, by topic.
func (d *decoder) relocate(value *node) (Event, error) {
	if value.kind() != mapping || len(value.pairs()) == 0 {
		return nil, d.at(value, "relocate must be a mapping of topics to partitions, not %s", value)
	}

	event := Relocate{Topics: make(map[string]map[int32][]string, len(value.Content)/2)}
	for _, topic := range value.pairs() {
		if topic.value.kind() != mapping {
			return nil, d.at(topic.value,
				"relocate: topic %q must be a mapping of partitions to racks, such as {0: [a, b]}, not %s",
				clip(topic.key.Value), topic.value)
		}

		racks := make(map[int32][]string, len(topic.value.Content)/2)
		for _, entry := range topic.value.pairs() {
			partition, err := d.partition(entry.key)
			if err != nil {
				return nil, err
			}
			racks[partition], err = d.racks(entry.value)
			if err != nil {
				return nil, err
			}
		}

		d.subject(topic.key.Value, topic.key)
		event.Topics[topic.key.Value] = racks
	}
	return event, nil
}

func (d *decoder) partition(n *node) (int32, error) {
	x, err := d.number(n, "a partition", 0, strategy.MaxPartitions-1)
	return int32(x), err
}

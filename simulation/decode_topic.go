package simulation

import (
	"strconv"

	"github.com/assignkit/assignkit/strategy"
)

func (d *decoder) topic(name string, n *node) (strategy.Topic, error) {
	t := strategy.Topic{Name: name}
	count := func(v *node) error {
		x, err := d.number(v, "a number of partitions", 0, strategy.MaxPartitions)
		t.Partitions = int32(x)
		return err
	}
	if n.kind != mapping {
		return t, count(n)
	}
	var partitions, racks, weights, leaders, signals *node
	err := d.fields(n, "a topic", map[string]func(v *node) error{
		"partitions":   func(v *node) error { partitions = v; return count(v) },
		"racks":        later(&racks),
		"weights":      later(&weights),
		"leader_racks": later(&leaders),
		"signals":      later(&signals),
	})
	if err != nil {
		return t, err
	}
	if partitions == nil {
		return t, d.at(n, "topic %q needs the field partitions", name)
	}
	if racks != nil {
		t.Racks, err = facts(d, racks, "racks", &t, (*decoder).racks)
		if err != nil {
			return t, err
		}
	}
	if weights != nil {
		t.Weights, err = facts(d, weights, "weights", &t, (*decoder).weight)
		if err != nil {
			return t, err
		}
	}
	if leaders != nil {
		t.LeaderRacks, err = facts(d, leaders, "leader_racks", &t, (*decoder).leaderRack)
		if err != nil {
			return t, err
		}
	}
	if signals != nil {
		t.Signals, err = d.topicSignals(signals, &t)
	}
	return t, err
}

// facts decodes a list of per-partition values, and repeats a short list to
// cover all partitions.
func facts[T any](d *decoder, n *node, what string, t *strategy.Topic, decode func(*decoder, *node) (T, error)) ([]T, error) {
	switch {
	case n.kind != list:
		return nil, d.at(n, "%s must be a list with an item for each partition, not %s", what, n)
	case len(n.items) == 0 || t.Partitions == 0:
		return nil, nil
	case len(n.items) > int(t.Partitions):
		return nil, d.at(n, "%s has %d items for %d partitions", what, len(n.items), t.Partitions)
	}
	d.facts += int(t.Partitions)
	if d.facts > maxFacts {
		return nil, d.at(n, "racks, weights and signals of more than %d partitions in all", maxFacts)
	}
	out := make([]T, t.Partitions)
	for i, item := range n.items {
		x, err := decode(d, item)
		if err != nil {
			return nil, err
		}
		out[i] = x
	}
	for i := len(n.items); i < len(out); i++ {
		out[i] = out[i-len(n.items)]
	}
	return out, nil
}

func (d *decoder) racks(n *node) ([]string, error) {
	if n.kind != list {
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
	if n.kind != scalar || n.quoted {
		return 0, false
	}
	x, err := strconv.ParseFloat(n.text, 64)
	return x, err == nil
}

// leaderRack decodes a rack; null means unknown.
func (d *decoder) leaderRack(n *node) (string, error) {
	if n.kind == null {
		return "", nil
	}
	return d.name(n, "a rack")
}

func (d *decoder) topicSignals(n *node, t *strategy.Topic) (map[string][]float64, error) {
	signals := map[string][]float64{}
	err := d.byName(n, func(name string, v *node) error {
		list, err := facts(d, v, "signal "+clip(name), t, (*decoder).signal)
		if len(list) > 0 {
			signals[name] = list
		}
		return err
	})
	return signals, err
}

// byName calls f for each entry of a mapping keyed by signal name.
func (d *decoder) byName(n *node, f func(name string, v *node) error) error {
	if n.kind != mapping {
		return d.at(n, "signals must be a mapping of names to values, not %s", n)
	}
	for _, p := range n.pairs {
		name, err := d.name(p.key, "a signal's name")
		if err != nil {
			return err
		}
		if err := f(name, p.value); err != nil {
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
func (d *decoder) measure(n *node) (Event, error) {
	if n.kind != mapping || len(n.pairs) == 0 {
		return nil, d.at(n, "measure must be a mapping of topics to their weights and signals, not %s", n)
	}
	e := Measure{Topics: make(map[string]Measured, len(n.pairs))}
	for _, p := range n.pairs {
		var m Measured
		err := d.fields(p.value, "a measurement", map[string]func(v *node) error{
			"weights": func(v *node) (err error) { m.Weights, err = d.numbers(v, "weights", (*decoder).weight); return err },
			"signals": func(v *node) error {
				m.Signals = map[string]Numbers{}
				return d.byName(v, func(name string, v *node) (err error) {
					m.Signals[name], err = d.numbers(v, "signal "+clip(name), (*decoder).signal)
					return err
				})
			},
		})
		if err != nil {
			return nil, err
		}
		d.subject(p.key.text, p.key)
		e.Topics[p.key.text] = m
	}
	return e, nil
}

// numbers decodes a list of values, or a mapping from partition to value.
func (d *decoder) numbers(n *node, what string, decode func(*decoder, *node) (float64, error)) (Numbers, error) {
	switch n.kind {
	case list:
		all := make([]float64, len(n.items))
		for i, item := range n.items {
			x, err := decode(d, item)
			if err != nil {
				return Numbers{}, err
			}
			all[i] = x
		}
		return Numbers{All: all}, nil
	case mapping:
		some := make(map[int32]float64, len(n.pairs))
		for _, p := range n.pairs {
			partition, err := d.number(p.key, "a partition", 0, strategy.MaxPartitions-1)
			if err != nil {
				return Numbers{}, err
			}
			some[int32(partition)], err = decode(d, p.value)
			if err != nil {
				return Numbers{}, err
			}
		}
		return Numbers{Some: some}, nil
	}
	return Numbers{}, d.at(n,
		"%s must be a list with an item for each partition, or a mapping of partitions to values, not %s", what, n)
}

// relocate decodes the new racks of partitions, by topic.
func (d *decoder) relocate(n *node) (Event, error) {
	if n.kind != mapping || len(n.pairs) == 0 {
		return nil, d.at(n, "relocate must be a mapping of topics to partitions, not %s", n)
	}
	e := Relocate{Topics: make(map[string]map[int32][]string, len(n.pairs))}
	for _, topic := range n.pairs {
		if topic.value.kind != mapping {
			return nil, d.at(topic.value,
				"relocate: topic %q must be a mapping of partitions to racks, such as {0: [a, b]}, not %s",
				clip(topic.key.text), topic.value)
		}
		racks := make(map[int32][]string, len(topic.value.pairs))
		for _, p := range topic.value.pairs {
			partition, err := d.number(p.key, "a partition", 0, strategy.MaxPartitions-1)
			if err != nil {
				return nil, err
			}
			racks[int32(partition)], err = d.racks(p.value)
			if err != nil {
				return nil, err
			}
		}
		d.subject(topic.key.text, topic.key)
		e.Topics[topic.key.text] = racks
	}
	return e, nil
}

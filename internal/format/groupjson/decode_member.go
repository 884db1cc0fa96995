package groupjson

import (
	"math"
	"time"

	"github.com/assignkit/assignkit/internal/format/jsonread"
	"github.com/assignkit/assignkit/strategy"
)

func (d *decoder) members() (err error) {
	ids := map[string]int{}
	d.result.Members, err = d.List(func() (strategy.Member, error) {
		m := strategy.Member{Generation: strategy.NoGeneration}
		if d.Peek() != '{' {
			return m, d.Expected("an object with an id")
		}
		if err := d.member(&m); err != nil {
			return m, err
		}
		if m.ID == "" {
			return m, jsonread.Within("id", problem("is missing"))
		}
		if first, ok := ids[m.ID]; ok {
			return m, jsonread.Within("id", problem("%q is already used by members%s", m.ID, jsonread.Index(first)))
		}
		ids[m.ID] = len(ids)
		return m, nil
	})
	return err
}

// member reads one member's object. It skips unknown fields.
func (d *decoder) member(member *strategy.Member) error {
	var fields jsonread.KeySet
	return d.Entries(func(key string) error {
		// The value is read only after the check for a repeated key, which
		// applies only to known fields.
		var read func() error
		switch key {
		case "id":
			read = func() (err error) { member.ID, err = d.ReadString(); return err }
		case "instance":
			read = func() (err error) { member.InstanceID, err = d.optional(); return err }
		case "rack":
			read = func() (err error) { member.Rack, err = d.optional(); return err }
		case "topics":
			read = func() (err error) { member.Topics, err = d.subscribe(); return err }
		case "owned":
			read = func() (err error) { member.Owned, err = d.owned(); return err }
		case "labels":
			read = func() (err error) { member.Labels, err = d.labels(); return err }
		case "generation":
			read = func() (err error) {
				if !d.Null() {
					member.Generation, err = d.int()
				}
				return err
			}
		case "capacity":
			read = func() error { return d.capacity(member) }
		case "uptime":
			read = func() (err error) { member.Uptime, err = d.uptime(); return err }
		case "signals":
			read = func() (err error) { member.Signals, err = d.memberSignals(); return err }
		default:
			d.skipField(key, memberKeys)
			return nil
		}

		if !fields.Add(key) {
			return jsonread.Within(key, problem("appears twice"))
		}
		err := read()
		return jsonread.Within(key, err)
	})
}

// capacity reads a capacity; 0 marks a draining member.
func (d *decoder) capacity(m *strategy.Member) error {
	if d.Null() {
		return nil
	}
	n, err := d.int()
	switch {
	case err != nil:
		return err
	case n < 0 || n > strategy.MaxCapacity:
		return problem("%d is not within 0..%d", n, strategy.MaxCapacity)
	}
	m.Capacity, m.Draining = n, n == 0
	return nil
}

// uptime reads a number of seconds.
func (d *decoder) uptime() (time.Duration, error) {
	if d.Null() {
		return 0, nil
	}
	token, err := d.Numeral("a number")
	if err != nil {
		return 0, err
	}
	x, err := parseFloat(token)
	if err != nil {
		return 0, err
	}
	if most := math.MaxInt64 / float64(time.Second); !(x >= 0 && x < most) {
		return 0, problem("%v is not within 0..%.0f", x, most)
	}
	// ParseDuration avoids rounding errors, but does not accept exponents.
	if exact, err := time.ParseDuration(string(token) + "s"); err == nil {
		return exact, nil
	}
	return time.Duration(math.Round(x * float64(time.Second))), nil
}

func (d *decoder) memberSignals() (map[string]float64, error) {
	var signals map[string]float64
	err := d.Object(jsonread.Key, func(name string) error {
		x, err := d.boundedFloat(-strategy.MaxWeight)
		if signals == nil {
			signals = map[string]float64{}
		}
		signals[name] = x
		return err
	})
	return signals, err
}

func (d *decoder) subscribe() ([]string, error) {
	text := d.Value()
	if d.subscription != nil && string(text) == string(d.subscription) {
		return d.subscribed, nil
	}
	d.topicList.Reset(text)
	list, err := d.topicList.List(d.topicList.ReadString)
	if err == nil {
		d.subscription, d.subscribed = text, list
	}
	return list, err
}

func (d *decoder) strings() ([]string, error) { return d.List(d.ReadString) }

func (d *decoder) owned() ([]strategy.TopicPartitions, error) {
	var list []strategy.TopicPartitions
	err := d.Object(jsonread.Key, func(topic string) error {
		partitions, err := d.List(d.int)
		list = append(list, strategy.TopicPartitions{Topic: topic, Partitions: partitions})
		return err
	})
	return list, err
}

func (d *decoder) labels() (map[string]string, error) {
	var labels map[string]string
	err := d.Object(jsonread.Key, func(key string) error {
		value, err := d.ReadString()
		if labels == nil {
			labels = map[string]string{}
		}
		labels[key] = value
		return err
	})
	return labels, err
}

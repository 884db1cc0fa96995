package groupjson

import (
	"slices"

	"github.com/assignkit/assignkit/internal/format/jsonscan"
	"github.com/assignkit/assignkit/strategy"
)

// Decode reads a group from one line. Its error is an [*Error]. What it returns passes [strategy.Group.Check]; claims may still be
// odd, as a member may claim anything.
//
// Fields are as they stand in the line: topics, members, subscriptions and claims in its order.
func Decode(line []byte) (*strategy.Group, error) {
	return decode(line, strategy.MaxPartitions)
}

// decode is Decode with a limit of partitions in all.
func decode(line []byte, limit int) (*strategy.Group, error) {
	d := decoder{limit: limit}
	return d.decode(line)
}

func (d *decoder) decode(line []byte) (_ *strategy.Group, err error) {
	if d.Reader, err = newReader(line); err != nil {
		return nil, err
	}
	if d.Peek() != '{' {
		return nil, d.Expected("an object with topics and members")
	}
	d.topics = map[string]int{}
	if err := d.group(); err != nil {
		return nil, err
	}
	return &d.result, nil
}

type decoder struct {
	*jsonscan.Reader
	limit  int
	result strategy.Group
	topics map[string]int // where each topic stands in result

	measured int // numbers of signals

	warnings map[string]string // by their subject; nil unless they are wanted

	// The topics of the last member, as text and as list: members mostly subscribe to the same, and share the list then.
	subscription []byte
	subscribed   []string
}

// factKeys are fields about topics, in the order in which they are read.
var factKeys = []string{"racks", "weights", "leader_racks", "signals"}

// group reads the line. What it has about topics may stand before the topics, so it is read last.
func (d *decoder) group() error {
	var fields jsonscan.KeySet
	facts := map[string]int{} // where they stand
	err := d.Entries(func(key string, _ int) error {
		var read func() error
		switch key {
		case "topics":
			read = d.counts
		case "members":
			read = d.members
		default:
			if !slices.Contains(factKeys, key) {
				d.skipField(key, groupKeys)
				return nil
			}
			read = func() error { facts[key] = d.Start(); d.Skip(); return nil }
		}
		if !fields.Add(key) {
			return jsonscan.Within(key, problem("appears twice"))
		}
		return jsonscan.Within(key, read())
	})
	if err != nil {
		return err
	}
	for _, key := range []string{"topics", "members"} {
		if !fields.Has(key) {
			return jsonscan.Within(key, problem("is missing"))
		}
	}
	for _, key := range factKeys {
		at, some := facts[key]
		if !some {
			continue
		}
		d.Pos = at
		var err error
		switch key {
		case "racks":
			err = d.facts(d.racks)
		case "weights":
			err = d.facts(d.weights)
		case "leader_racks":
			err = d.facts(d.leaderRacks)
		case "signals":
			err = d.signals()
		}
		if err != nil {
			return jsonscan.Within(key, err)
		}
	}
	return nil
}

// counts reads the topics.
func (d *decoder) counts() error {
	total := 0
	return d.Entries(func(name string, _ int) error {
		if name == "" {
			return problem("a topic has no name")
		}
		if _, ok := d.topics[name]; ok {
			return jsonscan.Within(jsonscan.Key(name), problem("appears twice"))
		}
		n, err := d.int()
		switch {
		case err != nil:
			return jsonscan.Within(jsonscan.Key(name), err)
		case n < 0:
			return jsonscan.Within(jsonscan.Key(name), problem("invalid partition count %d", n))
		}
		if total += int(n); total > d.limit {
			return jsonscan.Within(jsonscan.Key(name), problem("more than %d partitions in total", d.limit))
		}
		d.topics[name] = len(d.result.Topics)
		d.result.Topics = append(d.result.Topics, strategy.Topic{Name: name, Partitions: n})
		return nil
	})
}

// facts reads what an object has about topics.
func (d *decoder) facts(read func(t *strategy.Topic) error) error {
	return d.Object(jsonscan.Key, func(name string) error {
		i, ok := d.topics[name]
		if !ok {
			return problem("is not among the topics")
		}
		return read(&d.result.Topics[i])
	})
}

func (d *decoder) racks(t *strategy.Topic) error {
	lists, err := jsonscan.List(d.Reader, d.strings)
	if err != nil {
		return err
	}
	t.Racks, err = repeat(lists, t.Partitions)
	return err
}

func (d *decoder) weights(t *strategy.Topic) error {
	list, err := d.floats(0)
	if err != nil {
		return err
	}
	t.Weights, err = repeat(list, t.Partitions)
	return err
}

// floats reads a list of numbers from least to the largest that a group may have.
func (d *decoder) floats(least float64) ([]float64, error) {
	return jsonscan.List(d.Reader, func() (float64, error) { return d.boundedFloat(least) })
}

// boundedFloat reads a number from least to the largest that a group may have.
func (d *decoder) boundedFloat(least float64) (float64, error) {
	x, err := d.float()
	if err == nil && (x < least || x > strategy.MaxWeight) {
		err = problem("%v is not within %v..%v", x, least, strategy.MaxWeight)
	}
	return x, err
}

func (d *decoder) leaderRacks(t *strategy.Topic) error {
	list, err := jsonscan.List(d.Reader, d.optional)
	if err != nil {
		return err
	}
	t.LeaderRacks, err = repeat(list, t.Partitions)
	return err
}

// signals reads what was measured, by name and topic. One of a topic without numbers is not known.
func (d *decoder) signals() error {
	return d.Object(jsonscan.Key, func(name string) error {
		return d.facts(func(t *strategy.Topic) error {
			list, err := d.floats(-strategy.MaxWeight)
			if err != nil {
				return err
			}
			if d.measured += int(t.Partitions); d.measured > d.limit {
				return problem("more than %d signal values in total", d.limit)
			}
			list, err = repeat(list, t.Partitions)
			if len(list) > 0 {
				if t.Signals == nil {
					t.Signals = map[string][]float64{}
				}
				t.Signals[name] = list
			}
			return err
		})
	})
}

// repeat makes a list as long as there are partitions.
func repeat[T any](list []T, partitions int32) ([]T, error) {
	n := int(partitions)
	switch {
	case len(list) > n:
		return nil, problem("lists %d partitions of %d", len(list), n)
	case len(list) == 0, len(list) == n:
		return list, nil
	}
	out := make([]T, n)
	for i := range out {
		out[i] = list[i%len(list)]
	}
	return out, nil
}

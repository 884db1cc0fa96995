package groupjson

import (
	"bytes"
	"math"
	"slices"
	"strconv"

	"github.com/assignkit/assignkit/internal/format/jsonread"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// Decode reads a group from one line. Any error is an [*Error]. The group
// passes [strategy.Group.Check], but its ownership claims may be stale or
// conflicting. Topics, members, subscriptions and claims keep their input
// order.
func Decode(line []byte) (*strategy.Group, error) {
	return decode(line, strategy.MaxPartitions)
}

// Read is like [Decode], for the next value of a larger document.
func Read(r *jsonread.Reader) (*strategy.Group, error) {
	d := decoder{limit: strategy.MaxPartitions}
	return d.read(r)
}

// decode is like Decode, with a custom limit on the total number of partitions.
func decode(line []byte, limit int) (*strategy.Group, error) {
	d := decoder{limit: limit}
	return d.decode(line)
}

func (d *decoder) decode(line []byte) (*strategy.Group, error) {
	if err := checkSyntax(line); err != nil {
		return nil, err
	}
	r := &jsonread.Reader{Names: map[string]string{}}
	r.Reset(line)
	return d.read(r)
}

func (d *decoder) read(r *jsonread.Reader) (*strategy.Group, error) {
	d.Reader = r
	d.topicList.Names = d.Names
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
	*jsonread.Reader
	limit  int
	result strategy.Group
	topics map[string]int // indexes into result.Topics

	signalValues int // number of signal values read so far, checked against limit

	warnings map[string]string // keyed by the topic or field concerned; nil disables warnings

	// The previous member's subscription, as JSON and decoded. Consecutive
	// members with the same subscription share one slice.
	subscription []byte
	subscribed   []string
	topicList    jsonread.Reader // decodes a subscription that differs
}

// topicFields lists the fields with per-topic data, in decoding order.
var topicFields = []string{"racks", "weights", "leader_racks", "signals"}

// group reads the top-level object. It decodes topicFields last, because they
// depend on "topics", which may come later in the line.
func (d *decoder) group() error {
	var fields jsonread.KeySet
	deferred := map[string][]byte{} // values of the topicFields
	err := d.Entries(func(key string) error {
		var read func() error
		switch key {
		case "topics":
			read = d.counts
		case "members":
			read = d.members
		default:
			if !slices.Contains(topicFields, key) {
				d.skipField(key, groupKeys)
				return nil
			}
			read = func() error {
				deferred[key] = d.Value()
				return nil
			}
		}

		if !fields.Add(key) {
			return jsonread.Within(key, problem("appears twice"))
		}
		err := read()
		return jsonread.Within(key, err)
	})
	if err != nil {
		return err
	}

	for _, key := range []string{"topics", "members"} {
		if !fields.Has(key) {
			return jsonread.Within(key, problem("is missing"))
		}
	}

	// The topics are known now, so go back to the fields that were skipped.
	// The first reader must stay after the group, for its caller.
	d.Reader = &jsonread.Reader{Names: d.Names}
	for _, key := range topicFields {
		text, present := deferred[key]
		if !present {
			continue
		}
		d.Reset(text)
		var err error
		switch key {
		case "racks":
			err = d.byTopic(d.racks)
		case "weights":
			err = d.byTopic(d.weights)
		case "leader_racks":
			err = d.byTopic(d.leaderRacks)
		case "signals":
			err = d.signals()
		}
		if err != nil {
			return jsonread.Within(key, err)
		}
	}
	return nil
}

// counts reads the topics and their partition counts.
func (d *decoder) counts() error {
	total := 0
	return d.Entries(func(name string) error {
		if name == "" {
			return problem("a topic has no name")
		}
		if _, ok := d.topics[name]; ok {
			return jsonread.Within(jsonread.Key(name), problem("appears twice"))
		}
		n, err := d.int()
		switch {
		case err != nil:
			return jsonread.Within(jsonread.Key(name), err)
		case n < 0:
			return jsonread.Within(jsonread.Key(name), problem("invalid partition count %d", n))
		}
		total += int(n)
		if total > d.limit {
			return jsonread.Within(jsonread.Key(name), problem("more than %d partitions in total", d.limit))
		}
		d.topics[name] = len(d.result.Topics)
		d.result.Topics = append(d.result.Topics, strategy.Topic{Name: name, Partitions: n})
		return nil
	})
}

// byTopic reads an object keyed by topic name, calling read for each value.
func (d *decoder) byTopic(read func(t *strategy.Topic) error) error {
	return d.Object(jsonread.Key, func(name string) error {
		i, ok := d.topics[name]
		if !ok {
			return problem("is not among the topics")
		}
		return read(&d.result.Topics[i])
	})
}

func (d *decoder) racks(t *strategy.Topic) error {
	lists, err := d.List(d.strings)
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

// floats reads a list of numbers in the range [least, MaxWeight].
func (d *decoder) floats(least float64) ([]float64, error) {
	return d.List(func() (float64, error) { return d.boundedFloat(least) })
}

// boundedFloat reads a number in the range [least, MaxWeight].
func (d *decoder) boundedFloat(least float64) (float64, error) {
	x, err := d.float()
	if err == nil && (x < least || x > strategy.MaxWeight) {
		err = problem("%v is not within %v..%v", x, least, strategy.MaxWeight)
	}
	return x, err
}

func (d *decoder) leaderRacks(t *strategy.Topic) error {
	list, err := d.List(d.optional)
	if err != nil {
		return err
	}
	t.LeaderRacks, err = repeat(list, t.Partitions)
	return err
}

// signals reads partition signals by name and topic. An empty list means that
// the signal is unknown for the topic.
func (d *decoder) signals() error {
	return d.Object(jsonread.Key, func(name string) error {
		return d.byTopic(func(t *strategy.Topic) error {
			list, err := d.floats(-strategy.MaxWeight)
			if err != nil {
				return err
			}
			d.signalValues += int(t.Partitions)
			if d.signalValues > d.limit {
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

// repeat repeats a non-empty list until it has one entry per partition.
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

// An Error describes an invalid value and gives its path.
type Error = jsonread.Error

func problem(format string, args ...any) error { return jsonread.Errorf(0, format, args...) }

// checkSyntax also limits the nesting depth of text.
func checkSyntax(text []byte) error {
	if column, err := jsonread.Check(text); err != nil {
		return problem("not JSON: %v (byte %d)", err, column)
	}
	return nil
}

// optional reads a string, or "" for null.
func (d *decoder) optional() (string, error) {
	if d.Null() {
		return "", nil
	}
	return d.ReadString()
}

func (d *decoder) int() (int32, error) {
	token, err := d.Numeral("a whole number")
	if err != nil {
		return 0, err
	}
	if bytes.ContainsAny(token, ".eE") {
		return 0, problem("expected a whole number without fraction or exponent, not %s", truncate(token))
	}
	n, err := strconv.ParseInt(string(token), 10, 32)
	if err != nil {
		return 0, problem("%s is not within %d..%d", truncate(token), math.MinInt32, math.MaxInt32)
	}
	return int32(n), nil
}

func (d *decoder) float() (float64, error) {
	token, err := d.Numeral("a number")
	if err != nil {
		return 0, err
	}
	return parseFloat(token)
}

func parseFloat(token []byte) (float64, error) {
	f, err := strconv.ParseFloat(string(token), 64)
	if err != nil {
		return 0, problem("%s is out of range for a number", truncate(token))
	}
	return f, nil
}

// truncate shortens a token for an error message.
func truncate(token []byte) string { return words.Clip(string(token), 40) }

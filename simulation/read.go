package simulation

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/assignkit/assignkit/internal/format/strictyaml"
	"github.com/assignkit/assignkit/internal/format/topicname"
	"github.com/assignkit/assignkit/strategy"
)

// Read reads a scenario from YAML. The file name is used only in errors. Any
// problem in the scenario, including an event that names an absent member, is a
// [*SyntaxError]. An error from r is returned unchanged.
//
// Parsing is strict, because ignoring part of a scenario would change its
// meaning. Unknown fields, unknown topics and values of the wrong type are
// errors. So are anchors, aliases, merge keys, tags and multiple documents.
func Read(file string, r io.Reader) (*Scenario, error) {
	src, err := load(file, r)
	if err != nil {
		return nil, err
	}
	root, err := src.parse()
	if err != nil {
		return nil, err
	}

	d := decoder{source: src, topics: map[string]bool{}}
	scenario, err := d.scenario(root)
	if err != nil {
		return nil, err
	}

	// These checks need the whole scenario, because events change which topics
	// and members exist.
	if err := d.references(); err != nil {
		return nil, err
	}
	if err := scenario.Check(); err != nil {
		return nil, d.locate(err)
	}
	return scenario, nil
}

// A decoder turns YAML nodes into a scenario.
type decoder struct {
	*source
	values int             // the number of per-partition values read so far; see maxValues
	topics map[string]bool // topics that exist in at least one step
	named  []*node         // the topic names that appear in members' fields
	places []place         // file positions of the initial state and of each event
}

// A place holds an event's position in the file. It also records where the
// event last mentions each member, pattern and topic.
type place struct {
	node     *node
	subjects map[string]*node
}

// begin starts recording file positions for the initial state or the next
// event.
func (d *decoder) begin(n *node) {
	d.places = append(d.places, place{node: n, subjects: map[string]*node{}})
}

// subject records where the current event mentions a member, pattern or topic.
func (d *decoder) subject(name string, n *node) {
	d.places[len(d.places)-1].subjects[name] = n
}

// locate converts an EventError to a SyntaxError with a file position.
func (d *decoder) locate(err error) error {
	var eventErr *EventError
	if !errors.As(err, &eventErr) {
		return err
	}

	// Point to the offending name if it was recorded, or else to the event.
	event := d.places[eventErr.Event]
	position := event.node
	if n := event.subjects[eventErr.subject]; n != nil {
		position = n
	}
	return d.at(position, "%s", eventErr.Problem)
}

// references checks that every topic in a member's fields exists in at least
// one step.
func (d *decoder) references() error {
	for _, n := range d.named {
		if !d.topics[n.Value] {
			names := slices.Sorted(maps.Keys(d.topics))
			return d.at(n, "no topic %q at any step%s", clip(n.Value), nearest(n.Value, names))
		}
	}
	return nil
}

// scenario decodes the whole file.
func (d *decoder) scenario(root *node) (*Scenario, error) {
	if root == nil || root.kind() == null {
		return nil, &SyntaxError{File: d.file, Problem: "is empty: a scenario needs at least the field topics"}
	}

	scenario := &Scenario{}
	d.begin(root)
	var topics, pods, events *node
	err := d.fields(root, aScenario, map[string]func(v *node) error{
		"group": func(v *node) (err error) {
			scenario.Group.Name, err = d.name(v, "the group's name")
			return err
		},
		"topics": func(v *node) (err error) {
			topics = v
			scenario.Group.Topics, err = d.topicList(v)
			return err
		},
		"members":    func(v *node) error { return d.initialMembers(v, scenario) },
		"pods":       later(&pods),
		"host_label": func(v *node) (err error) { scenario.HostLabel, err = d.name(v, "host_label"); return err },
		"strategy": func(v *node) (err error) {
			scenario.Strategies, err = d.names(v, "a strategy")
			for _, item := range items(v) {
				position := fmt.Sprintf("%s:%d:%d", d.file, item.Line, item.Column)
				scenario.strategiesAt = append(scenario.strategiesAt, position)
			}
			return err
		},
		"events": later(&events),
		"assert": func(v *node) (err error) { scenario.Assertions, err = d.assertions(v); return err },
	})
	if err != nil {
		return nil, err
	}

	if topics == nil {
		return nil, d.at(root, "there are no topics")
	}
	if len(scenario.Group.Topics) == 0 {
		return nil, d.at(topics, "there are no topics")
	}

	if pods != nil {
		if err := d.pods(pods, scenario); err != nil {
			return nil, err
		}
	}

	// Decode the events last, wherever they are in the file. Each begins a new
	// place, and the initial members and topics belong to the first.
	if events != nil {
		scenario.Events, err = d.events(events)
	}
	return scenario, err
}

// aScenario is what errors call the top level of a file.
const aScenario = "a scenario"

// rulesFields are the fields with which a rules file usually begins.
var rulesFields = []string{"name", "eligible", "weight"}

const rulesHint = "; if this is a rules file, give it as the strategy rules:"

// fields decodes a mapping with known keys. It calls each key's function in the
// order of the file. Errors refer to the mapping as what.
func (d *decoder) fields(value *node, what string, known map[string]func(v *node) error) error {
	names := slices.Sorted(maps.Keys(known))
	if value.kind() != mapping {
		return d.at(value, "%s must be a mapping of %s, not %s", what, strings.Join(names, ", "), value)
	}

	for _, field := range value.pairs() {
		decode, ok := known[field.key.Value]
		if !ok {
			hint := strictyaml.Suggest(field.key.Value, names)
			if what == aScenario && slices.Contains(rulesFields, field.key.Value) {
				hint += rulesHint + d.file
			}
			return d.at(field.key, "%s has no field %q; %s", what, clip(field.key.Value), hint)
		}

		if err := decode(field.value); err != nil {
			return err
		}
	}
	return nil
}

// name decodes a non-empty string. It accepts an unquoted number as text.
func (d *decoder) name(value *node, what string) (string, error) {
	switch {
	case value.kind() != scalar:
		return "", d.at(value, "%s must be a string, not %s", what, value)
	case value.Value == "":
		return "", d.at(value, "%s is empty", what)
	case len(value.Value) > MaxName:
		return "", d.at(value, "%s is longer than %d bytes", what, MaxName)
	case strings.ContainsFunc(value.Value, unicode.IsControl):
		return "", d.at(value, "%s %q contains control characters", what, clip(value.Value))
	}
	return value.Value, nil
}

// items returns a list's items. It treats any other value as a one-item list.
func items(n *node) []*node {
	if n.kind() == list {
		return n.items()
	}
	return []*node{n}
}

// names decodes a name or a list of names.
func (d *decoder) names(n *node, what string) ([]string, error) {
	return decodeEach(items(n), func(item *node) (string, error) { return d.name(item, what) })
}

// isCount reports whether a value is a bare number.
func isCount(n *node) bool {
	if n.kind() != scalar || n.quoted() {
		return false
	}

	// A number that is out of range still counts, so that it is rejected as a
	// number and not taken for a name.
	_, err := strconv.ParseFloat(strings.ReplaceAll(n.Value, "_", ""), 64)
	return err == nil || errors.Is(err, strconv.ErrRange)
}

// number decodes a whole number within bounds.
func (d *decoder) number(value *node, what string, least, most int64) (int64, error) {

	// Accept only plain decimal numbers. In YAML, a leading zero may mean
	// octal.
	text := value.Value
	digits := strings.TrimPrefix(text, "-")
	if value.kind() != scalar || value.quoted() || digits == "" || strings.Trim(digits, "0123456789") != "" {
		return 0, d.at(value, "%s must be an integer, not %s", what, value)
	}
	if len(digits) > 1 && digits[0] == '0' {
		return 0, d.at(value, "%s must be an integer without leading zeros, not %s", what, value)
	}

	parsed, err := strconv.ParseInt(text, 10, 64)
	if err != nil || parsed < least || parsed > most {
		return 0, d.at(value, "%s %s is not within %d..%d", what, clip(text), least, most)
	}
	return parsed, nil
}

// topicList decodes a mapping of topics, and records that they exist.
func (d *decoder) topicList(value *node) ([]strategy.Topic, error) {
	if value.kind() != mapping {
		return nil, d.at(value,
			"topics must be a mapping of names to partition counts, such as {orders: 12}, not %s", value)
	}

	topics := make([]strategy.Topic, 0, len(value.Content)/2)
	for _, entry := range value.pairs() {
		name, err := d.name(entry.key, "a topic's name")
		if err != nil {
			return nil, err
		}
		if err := topicname.Check(name); err != nil {
			return nil, d.at(entry.key, "%v", err)
		}
		topic, err := d.topic(name, entry.value)
		if err != nil {
			return nil, err
		}

		d.topics[name] = true
		d.subject(name, entry.key)
		topics = append(topics, topic)
	}
	return topics, nil
}

// later returns a decoder that only saves a field's YAML node. The caller
// decodes that node after the fields that it depends on.
func later(kept **node) func(v *node) error {
	return func(v *node) error { *kept = v; return nil }
}

// decodeEach decodes the items of a list, and stops at the first error.
func decodeEach[T any](list []*node, decode func(*node) (T, error)) ([]T, error) {
	out := make([]T, len(list))
	for i, item := range list {
		decoded, err := decode(item)
		if err != nil {
			return nil, err
		}
		out[i] = decoded
	}
	return out, nil
}

package simulation

import (
	"errors"
	"fmt"
	"io"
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
	if _, _, err := scenario.dryRun(); err != nil {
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
		if !d.topics[n.text] {
			names := make([]string, 0, len(d.topics))
			for name := range d.topics {
				names = append(names, name)
			}
			return d.at(n, "no topic %q at any step%s", clip(n.text), nearest(n.text, sorted(names)))
		}
	}
	return nil
}

// scenario decodes the whole file.
func (d *decoder) scenario(root *node) (*Scenario, error) {
	if root == nil || root.kind == null {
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
				position := fmt.Sprintf("%s:%d:%d", d.file, item.line, item.column)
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

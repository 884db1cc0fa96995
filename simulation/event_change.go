package simulation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// Change combines everything that happens to a group between two rebalances.
// The recorded history of a real group consists of Change events; scenario
// files cannot contain them. Topics change first. Then Leave, Set and Join are
// applied, in that order, so one member can both leave and join.
type Change struct {
	Label string   // an optional prefix for the description, such as "generation 7"
	Leave []string // the exact ids of the members that leave; patterns are not expanded
	// Stop names those in Leave that shut down in order, as with the event
	// [Leave]. The others vanish without draining, as in a crash.
	Stop []string
	// Set holds new metadata for existing members. Their owned partitions and
	// instance ids do not change.
	Set  []strategy.Member
	Join []strategy.Member // new members, as in [Join.Members]
	// Topics, if not nil, replaces all topics. Partition counts may shrink.
	Topics []strategy.Topic
	// Uptimes holds new uptimes by member id, for members that Leave and Set do
	// not name. They are not part of the description.
	Uptimes map[string]time.Duration
}

var _ Event = Change{}

// String describes the event. It does not detail topic changes, because those
// depend on the group's state.
func (e Change) String() string {
	topics := ""
	if e.Topics != nil {
		topics = "topics change"
	}
	return e.describe(topics)
}

// describe is like String, with the given text for the topic changes.
func (e Change) describe(topics string) string {
	var parts []string
	add := func(what string, names []string) {
		if len(names) > 0 {
			parts = append(parts, what+" "+enumerate(names))
		}
	}

	// Draining members are listed apart, because assignkit's members give up
	// their partitions before they leave.
	var drain, set []string
	for i := range e.Set {
		if m := &e.Set[i]; m.Draining {
			drain = append(drain, m.ID)
		} else {
			set = append(set, m.ID)
		}
	}

	add("leave", e.Leave)
	add("drain", drain)
	add("set", set)
	add("join", ids(e.Join))
	if topics != "" {
		parts = append(parts, topics)
	}

	text := cmp.Or(strings.Join(parts, "; "), "nothing changes")
	if e.Label != "" {
		text = e.Label + ": " + text
	}
	return text
}

func (e Change) changes(current *state) ([]change, error) {
	if err := current.spend(len(e.Leave) + len(e.Set) + len(e.Join) + len(e.Topics) + len(e.Uptimes)); err != nil {
		return nil, err
	}
	step := change{leave: e.Leave, stop: e.Stop, join: e.Join, replace: make([]strategy.Member, len(e.Set))}

	// Leave, Set and Uptimes together may name each existing member only once.
	seen := make(map[string]bool, len(e.Leave)+len(e.Set))
	checkMember := func(id string) error {
		if _, ok := current.known[id]; !ok {
			return current.unknownMember(id)
		}
		if seen[id] {
			return fail(id, "member %q is named twice", id)
		}
		seen[id] = true
		return nil
	}
	for _, id := range e.Leave {
		if err := checkMember(id); err != nil {
			return nil, err
		}
	}

	for _, id := range e.Stop {
		if !seen[id] {
			return nil, fail(id, "member %q is in Stop, but not in Leave", id)
		}
	}

	// Set replaces the metadata. The member keeps its identity and what earlier
	// rebalances gave it.
	for i, updated := range e.Set {
		if err := checkMember(updated.ID); err != nil {
			return nil, err
		}
		old := current.find(updated.ID, current.known[updated.ID].instance)
		updated.InstanceID = old.InstanceID
		updated.Owned = old.Owned
		updated.Generation = old.Generation
		updated.UserData = old.UserData
		step.replace[i] = updated
	}

	for _, id := range slices.Sorted(maps.Keys(e.Uptimes)) {
		err := checkMember(id)
		if err != nil {
			return nil, err
		}
		updated := current.editable(current.find(id, current.known[id].instance))
		updated.Uptime = e.Uptimes[id]
		step.replace = append(step.replace, updated)
	}

	topics := ""
	if e.Topics != nil {
		topics = compareTopics(current, e.Topics)
		step.topics = func(t *state) error { return t.replaceTopics(e.Topics) }
	}
	step.text = e.describe(topics)
	return []change{step}, nil
}

// replaceTopics replaces all topics. If it fails, the topics are unchanged.
func (s *state) replaceTopics(list []strategy.Topic) error {

	// Start from no topics, because create rejects a name that exists.
	s.topics = nil
	s.topicNames = nil
	s.partitions = 0
	return s.create(list)
}

// compareTopics describes how the given topics differ from the current topics.
// It does not describe a missing topic as deleted, because the topic may only
// have lost its subscribers.
func compareTopics(current *state, topics []strategy.Topic) string {
	after := make(map[string]bool, len(topics))
	var created, grown, shrunk, updated, gone []string
	for i := range topics {
		topic := &topics[i]
		after[topic.Name] = true
		old, ok := slices.BinarySearch(current.topicNames, topic.Name)
		switch {
		case !ok:
			created = append(created, fmt.Sprintf("%s with %d", topic.Name, topic.Partitions))
		case current.topics[old].Partitions < topic.Partitions:
			grown = append(grown, fmt.Sprintf("%s to %d", topic.Name, topic.Partitions))
		case current.topics[old].Partitions > topic.Partitions:
			shrunk = append(shrunk, fmt.Sprintf("%s to %d", topic.Name, topic.Partitions))
		case !sameTopic(&current.topics[old], topic):
			updated = append(updated, topic.Name)
		}
	}

	for _, name := range current.topicNames {
		if !after[name] {
			gone = append(gone, name)
		}
	}

	var parts []string
	add := func(what string, names []string) {
		if len(names) > 0 {
			slices.Sort(names)
			parts = append(parts, what+" "+enumerate(names))
		}
	}
	add("topic", created)
	add("grow", grown)
	add("shrink", shrunk)
	add("racks, weights or signals of", updated)
	add("no topic", gone)
	return strings.Join(parts, "; ")
}

func sameTopic(a, b *strategy.Topic) bool {
	return a.Partitions == b.Partitions &&
		slices.Equal(a.Weights, b.Weights) &&
		slices.EqualFunc(a.Racks, b.Racks, slices.Equal) &&
		slices.Equal(a.LeaderRacks, b.LeaderRacks) &&
		maps.EqualFunc(a.Signals, b.Signals, slices.Equal)
}

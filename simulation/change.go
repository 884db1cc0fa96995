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
	var drain, set []string
	for i := range e.Set {
		if m := &e.Set[i]; m.Draining {
			drain = append(drain, m.ID)
		} else {
			set = append(set, m.ID)
		}
	}
	add("leave", e.Leave)
	add("drain", drain) // assignkit's members give up their partitions before they leave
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

func (e Change) changes(s *state) ([]change, error) {
	if err := s.spend(len(e.Leave) + len(e.Set) + len(e.Join) + len(e.Topics) + len(e.Uptimes)); err != nil {
		return nil, err
	}
	c := change{leave: e.Leave, join: e.Join, replace: make([]strategy.Member, len(e.Set))}
	seen := make(map[string]bool, len(e.Leave)+len(e.Set))
	present := func(id string) error {
		if _, ok := s.known[id]; !ok {
			return s.unknownMember(id)
		}
		if seen[id] {
			return fail(id, "member %q is named twice", id)
		}
		seen[id] = true
		return nil
	}
	for _, id := range e.Leave {
		if err := present(id); err != nil {
			return nil, err
		}
	}
	for i, m := range e.Set {
		if err := present(m.ID); err != nil {
			return nil, err
		}
		old := s.find(m.ID, s.known[m.ID].instance)
		m.InstanceID = old.InstanceID
		m.Owned = old.Owned
		m.Generation = old.Generation
		m.UserData = old.UserData
		c.replace[i] = m
	}
	for _, id := range slices.Sorted(maps.Keys(e.Uptimes)) {
		err := present(id)
		if err != nil {
			return nil, err
		}
		m := s.raw(s.find(id, s.known[id].instance))
		m.Uptime = e.Uptimes[id]
		c.replace = append(c.replace, m)
	}
	topics := ""
	if e.Topics != nil {
		topics = compareTopics(s, e.Topics)
		c.topics = func(t *state) error { return t.replaceTopics(e.Topics) }
	}
	c.text = e.describe(topics)
	return []change{c}, nil
}

// replaceTopics replaces all topics.
func (t *state) replaceTopics(list []strategy.Topic) error {
	before := t.topics
	names := t.topicNames
	partitions := t.partitions
	t.topics = nil
	t.topicNames = nil
	t.partitions = 0
	if err := t.create(list); err != nil {
		t.topics = before
		t.topicNames = names
		t.partitions = partitions
		return err
	}
	return nil
}

// compareTopics describes how the given topics differ from the current topics.
// It does not describe a missing topic as deleted, because the topic may only
// have lost its subscribers.
func compareTopics(s *state, list []strategy.Topic) string {
	after := make(map[string]bool, len(list))
	var created, grown, shrunk, facts, gone []string
	for i := range list {
		n := &list[i]
		after[n.Name] = true
		k, ok := slices.BinarySearch(s.topicNames, n.Name)
		switch {
		case !ok:
			created = append(created, fmt.Sprintf("%s with %d", n.Name, n.Partitions))
		case s.topics[k].Partitions < n.Partitions:
			grown = append(grown, fmt.Sprintf("%s to %d", n.Name, n.Partitions))
		case s.topics[k].Partitions > n.Partitions:
			shrunk = append(shrunk, fmt.Sprintf("%s to %d", n.Name, n.Partitions))
		case !sameTopic(&s.topics[k], n):
			facts = append(facts, n.Name)
		}
	}
	for _, name := range s.topicNames {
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
	add("racks, weights or signals of", facts)
	add("no topic", gone)
	return strings.Join(parts, "; ")
}

func sameTopic(a, b *strategy.Topic) bool {
	return a.Partitions == b.Partitions && slices.Equal(a.Weights, b.Weights) && slices.EqualFunc(a.Racks, b.Racks, slices.Equal) &&
		slices.Equal(a.LeaderRacks, b.LeaderRacks) && maps.EqualFunc(a.Signals, b.Signals, slices.Equal)
}

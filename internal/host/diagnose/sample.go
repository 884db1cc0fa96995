package diagnose

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// maxProbed is the most partitions with which a group is probed whole.
const maxProbed = 1024

// The size of a sample, before it gets the group's outliers.
const (
	samplePartitions = 256
	sampleTopics     = 128
	sampleMembers    = 16
)

// Sample returns a small part of a large group, as probing it can take twenty
// runs of the assignor. It returns g if that is small or invalid. It also does
// if the assignor fails on the part, which would then show nothing.
//
// A policy may act only above a threshold, or only on some members. So the part
// has the extremes of each signal and of the weights, the owners of those
// partitions, and a member for each value of a label that has few values. Its
// partitions are renumbered.
func (p Probe) Sample(g *strategy.Group) *strategy.Group {
	t, err := strategy.Tabulate(g)
	if err != nil || t.Len() <= maxProbed {
		return g
	}

	s := sample{table: t, members: indexSet{}, partitions: map[int]indexSet{}}
	s.members.spread(len(g.Members), sampleMembers)
	s.addExtremePartitions()
	s.addExtremeMembers()
	s.addLabels()
	s.fillTopics()

	part := s.group()
	if p.owners(part) == nil {
		return g
	}
	return part
}

// A sample selects members and partitions of a table.
type sample struct {
	table      *strategy.Table
	members    indexSet
	partitions map[int]indexSet // by topic
}

type indexSet map[int]bool

// spread adds evenly spaced indexes below n, until the set has the given size.
func (s indexSet) spread(n, size int) {
	size = min(size, n)
	for i := 0; len(s) < size; i++ {
		s[i*n/size] = true
	}
}

func (s indexSet) sorted() []int { return slices.Sorted(maps.Keys(s)) }

// extremes holds the lowest and the highest reading of each input.
type extremes map[string]*[2]reading

type reading struct {
	index int
	value float64
}

// add notes an input's values, which have consecutive indexes from firstIndex
// on.
func (e extremes) add(input string, firstIndex int, values ...float64) {
	for i, value := range values {
		r := reading{firstIndex + i, value}
		switch pair := e[input]; {
		case pair == nil:
			e[input] = &[2]reading{r, r}
		case value < pair[0].value:
			pair[0] = r
		case value > pair[1].value:
			pair[1] = r
		}
	}
}

func (e extremes) indexes() indexSet {
	set := indexSet{}
	for _, pair := range e {
		set[pair[0].index], set[pair[1].index] = true, true
	}
	return set
}

// topic adds a topic, and returns its selected partitions.
func (s *sample) topic(i int) indexSet {
	if s.partitions[i] == nil {
		s.partitions[i] = indexSet{}
	}
	return s.partitions[i]
}

// addExtremePartitions selects the partitions with the lowest and highest
// weight and value of each signal, as a policy with a threshold acts on those.
// Their owners come too, so that the assignor can be seen to move them. A topic
// without subscribers is never assigned, so it is skipped.
func (s *sample) addExtremePartitions() {
	found := extremes{}
	for i, t := range s.table.Group.Topics {
		if len(s.table.Subscribers(i)) == 0 {
			continue
		}
		found.add(strategy.InputWeights, s.table.Base(i), t.Weights...)
		for name, values := range t.Signals {
			found.add(signalPrefix+name, s.table.Base(i), values...)
		}
	}

	for i := range found.indexes() {
		topic, partition := s.table.Locate(i)
		s.topic(topic)[int(partition)] = true
		if owner := s.table.Owner(i); owner >= 0 {
			s.members[owner] = true
		}
	}
}

// addExtremeMembers selects the members with the lowest and highest uptime and
// value of each signal.
func (s *sample) addExtremeMembers() {
	found := extremes{}
	for i, m := range s.table.Group.Members {
		found.add(strategy.SignalUptime, i, m.Uptime.Seconds())
		for name, value := range m.Signals {
			found.add(signalPrefix+name, i, value)
		}
	}
	maps.Copy(s.members, found.indexes())
}

// addLabels selects a member for each value of each label, as a policy may act
// only on members with one value. It skips a label with many values, such as a
// host name, which would select most of the group.
func (s *sample) addLabels() {
	holders := map[string]map[string]int{} // a member, by label and value
	for i, m := range s.table.Group.Members {
		for label, value := range m.Labels {
			if holders[label] == nil {
				holders[label] = map[string]int{}
			}
			holders[label][value] = i
		}
	}

	for _, byValue := range holders {
		if len(byValue) > sampleMembers {
			continue
		}
		for _, member := range byValue {
			s.members[member] = true
		}
	}
}

// fillTopics adds evenly spaced topics and partitions, up to the sample's size.
// It selects a subscriber for each topic that has none among the selected
// members, as the topic would otherwise not be assigned.
func (s *sample) fillTopics() {
	topics := indexSet{}
	for i := range s.partitions {
		topics[i] = true
	}
	topics.spread(len(s.table.Group.Topics), sampleTopics)

	selected := func(member int32) bool { return s.members[int(member)] }
	for _, i := range topics.sorted() {
		s.topic(i).spread(int(s.table.Group.Topics[i].Partitions), samplePartitions/len(topics))
		subscribers := s.table.Subscribers(i)
		if len(subscribers) > 0 && !slices.ContainsFunc(subscribers, selected) {
			s.members[int(subscribers[0])] = true
		}
	}
}

// group returns the selection as a group, with the leader among its members.
// Each topic's partitions are renumbered from 0, and ownership and
// subscriptions are cut to match. Moves under way (Releasing and Expecting) are
// dropped, as they have the old numbers.
func (s *sample) group() *strategy.Group {
	whole := s.table.Group
	g := &strategy.Group{Name: whole.Name, Generation: whole.Generation, Leader: whole.Leader}

	owned := map[int][]strategy.TopicPartition{}
	topics := slices.Sorted(maps.Keys(s.partitions))
	for _, i := range topics {
		kept := s.partitions[i].sorted()
		t := cutTopic(whole.Topics[i], kept)
		g.Topics = append(g.Topics, t)
		for number, p := range kept {
			owner := s.table.Owner(s.table.Base(i) + p)
			owned[owner] = append(owned[owner], strategy.TopicPartition{Topic: t.Name, Partition: int32(number)})
		}
	}

	for i, m := range whole.Members {
		if !s.members[i] && m.ID != whole.Leader {
			continue
		}
		m.Owned = strategy.ByTopic(owned[i])
		m.Releasing, m.Expecting = nil, nil
		m.Topics = []string{}
		for _, topic := range topics {
			if s.table.Subscribed(i, topic) {
				m.Topics = append(m.Topics, whole.Topics[topic].Name)
			}
		}
		g.Members = append(g.Members, m)
	}
	return g
}

// cutTopic returns t with only the given partitions.
func cutTopic(t strategy.Topic, kept []int) strategy.Topic {
	t.Partitions = int32(len(kept))
	t.Racks = pick(t.Racks, kept)
	t.LeaderRacks = pick(t.LeaderRacks, kept)
	t.Weights = pick(t.Weights, kept)
	t.Signals = maps.Clone(t.Signals)
	for name, values := range t.Signals {
		t.Signals[name] = pick(values, kept)
	}
	return t
}

// pick returns the values at the indexes. An optional list that is empty stays
// so.
func pick[T any](values []T, indexes []int) (picked []T) {
	for _, i := range indexes {
		if i < len(values) {
			picked = append(picked, values[i])
		}
	}
	return picked
}

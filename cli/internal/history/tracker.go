package history

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// A tracker goes through generations, and knows who had which partition last. A partition that is withheld for a round stays with its last owner.
type tracker struct {
	topics map[string]*tracked
	number map[string]int32 // of members, by their keys
	ids    []string         // the last id of each
	step   int32
	room   int // for further partitions: those that a record claims there are need not be
}

// maxTracked is how many partitions there may be in all topics. Those beyond are passed over.
const maxTracked = 1 << 21

// A tracked topic has as many partitions as were seen.
type tracked struct {
	owner []int32 // number of the member, -1 is nobody
	held  []int32 // the step in which it was assigned last
	reads bool    // some member does, in this step
}

func newTracker() *tracker {
	return &tracker{topics: map[string]*tracked{}, number: map[string]int32{}, room: maxTracked}
}

// A change is what a generation does to partitions.
type change struct {
	moves            []Move
	placed, withheld int
	grown            []Growth
}

// follow goes on to a generation. Members of a group that was empty, or is anew, take over from nobody.
func (t *tracker) follow(s *Snapshot) change {
	var c change
	t.step++
	if len(s.Members) == 0 {
		for _, topic := range t.topics {
			for p := range topic.owner {
				topic.owner[p] = -1
			}
		}
		return c
	}
	before := t.sizes()
	if s.Topics != nil {
		t.become(s.Topics)
	}
	for _, topic := range t.topics {
		topic.reads = false
	}
	present := make(map[int32]*Member, len(s.Members))
	for _, m := range s.Members {
		present[t.member(m)] = m
		for _, name := range m.Topics {
			if topic := t.topics[name]; topic != nil {
				topic.reads = true
			}
		}
	}
	for _, m := range s.Members {
		to := t.number[m.Key()]
		for i := range m.Assigned {
			t.give(&c, &m.Assigned[i], to, present)
		}
	}
	c.grown = t.growth(before)
	for _, topic := range t.topics {
		if topic.reads {
			for _, at := range topic.held {
				if at != t.step {
					c.withheld++
				}
			}
		}
	}
	slices.SortFunc(c.moves, func(a, b Move) int { return a.Compare(b.TopicPartition) })
	return c
}

// become takes the topics as a source tells them. One that was deleted and created again may be smaller.
func (t *tracker) become(topics []strategy.Topic) {
	gone := t.topics
	t.topics = make(map[string]*tracked, len(topics))
	for i := range topics {
		name := topics[i].Name
		if t.topics[name] = gone[name]; gone[name] == nil {
			t.topics[name] = &tracked{}
		}
		delete(gone, name)
		t.resize(t.topics[name], int(max(0, topics[i].Partitions)))
	}
	for _, topic := range gone {
		t.resize(topic, 0)
	}
}

// resize gives a topic n partitions, if there is room for them.
func (t *tracker) resize(topic *tracked, n int) bool {
	more := n - len(topic.owner)
	if more > t.room {
		return false
	}
	t.room -= more
	if more > 0 {
		topic.owner = append(topic.owner, slices.Repeat([]int32{-1}, more)...)
		topic.held = append(topic.held, make([]int32, more)...)
	}
	topic.owner, topic.held = topic.owner[:n], topic.held[:n]
	return true
}

// give has a member own partitions of a topic.
func (t *tracker) give(c *change, tp *strategy.TopicPartitions, to int32, present map[int32]*Member) {
	topic := t.topics[tp.Topic]
	if topic == nil {
		topic = &tracked{}
		t.topics[tp.Topic] = topic
	}
	topic.reads = true
	for _, p := range tp.Partitions {
		if int(p) >= len(topic.owner) && !t.resize(topic, int(p)+1) {
			continue
		}
		switch from := topic.owner[p]; {
		case from == to:
		case from < 0:
			c.placed++
		default:
			old := present[from]
			_, reads := slices.BinarySearch(topicsOf(old), tp.Topic)
			c.moves = append(c.moves, Move{
				TopicPartition: strategy.TopicPartition{Topic: tp.Topic, Partition: p}, From: t.ids[from], To: t.ids[to], Forced: !reads,
			})
		}
		topic.owner[p], topic.held[p] = to, t.step
	}
}

func topicsOf(m *Member) []string {
	if m == nil {
		return nil
	}
	return m.Topics
}

// member numbers a member.
func (t *tracker) member(m *Member) int32 {
	n, ok := t.number[m.Key()]
	if !ok {
		n = int32(len(t.ids))
		t.number[m.Key()] = n
		t.ids = append(t.ids, "")
	}
	t.ids[n] = m.ID
	return n
}

func (t *tracker) sizes() map[string]int32 {
	sizes := make(map[string]int32, len(t.topics))
	for name, topic := range t.topics {
		sizes[name] = int32(len(topic.owner))
	}
	return sizes
}

// growth lists topics that were known and have another number of partitions. Where partitions were withheld from the beginning that only shows now.
func (t *tracker) growth(before map[string]int32) (list []Growth) {
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if topic := t.topics[name]; topic != nil && len(topic.owner) != int(before[name]) {
			list = append(list, Growth{Topic: name, From: before[name], To: int32(len(topic.owner))})
		}
	}
	return list
}

// group is the group as an assignor was asked in this generation: members own what they had in the one before.
func (t *tracker) group(name string, s, before *Snapshot) *strategy.Group {
	g := &strategy.Group{Name: name, Generation: s.Generation, Leader: s.Leader, Members: make([]strategy.Member, len(s.Members))}
	had := map[string]*Member{}
	if before != nil {
		for _, m := range before.Members {
			had[m.Key()] = m
		}
	}
	reads := map[string]bool{}
	for i, m := range s.Members {
		to := &g.Members[i]
		*to = strategy.Member{
			ID: m.ID, InstanceID: m.InstanceID, Rack: m.Rack, Topics: m.Topics, Generation: strategy.NoGeneration,
			Capacity: m.Capacity, Draining: m.Draining, Labels: m.Labels,
		}
		if old := had[m.Key()]; old != nil && len(old.Assigned) > 0 {
			to.Owned, to.Generation = old.Assigned, before.Generation
		}
		for _, topic := range m.Topics {
			reads[topic] = true
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(reads)) {
		if known := t.topics[topic]; known != nil && len(known.owner) > 0 {
			g.Topics = append(g.Topics, strategy.Topic{Name: topic, Partitions: int32(len(known.owner))})
		}
	}
	return g
}

// answer is what the group was assigned. What nobody got though a member reads it is withheld, if another member still has it.
func answer(g *strategy.Group, s *Snapshot) *strategy.Assignment {
	a := &strategy.Assignment{Members: make(map[string][]strategy.TopicPartitions, len(s.Members))}
	given := map[strategy.TopicPartition]bool{}
	owned := map[strategy.TopicPartition]bool{}
	mark := func(set map[strategy.TopicPartition]bool, list []strategy.TopicPartitions) {
		for i := range list {
			for _, p := range list[i].Partitions {
				set[strategy.TopicPartition{Topic: list[i].Topic, Partition: p}] = true
			}
		}
	}
	for i, m := range s.Members {
		a.Members[m.ID] = m.Assigned
		mark(given, m.Assigned)
		mark(owned, g.Members[i].Owned)
	}
	for i := range g.Topics {
		for p := range g.Topics[i].Partitions {
			at := strategy.TopicPartition{Topic: g.Topics[i].Name, Partition: p}
			switch {
			case given[at]:
			case owned[at]:
				a.Unassigned = append(a.Unassigned, strategy.Unassigned{Topic: at.Topic, Partition: p, Reason: strategy.ReasonWithheld})
			default:
				a.Unassigned = append(a.Unassigned, strategy.Unassigned{Topic: at.Topic, Partition: p, Reason: strategy.ReasonIneligible})
			}
		}
	}
	return a
}

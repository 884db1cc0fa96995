package history

import (
	"cmp"
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// A tracker follows each partition's owner across generations. A partition that
// is unassigned between two cooperative rounds keeps its last owner, so that
// its move counts once.
type tracker struct {
	topics  map[string]*trackedTopic
	number  map[string]int32 // member number by [Member.Key]
	members []trackedMember  // indexed by member number
	present []int32          // the number of each member of the last snapshot
	step    int32
	room    int    // how many more partitions can be tracked within maxTracked
	moves   []Move // the buffer of the last change

	subscribers subscribers
}

// maxTracked limits the partitions over all topics, in case records are
// corrupt. Further partitions are ignored.
const maxTracked = 1 << 21

// A trackedTopic holds per-partition state, and grows as partitions appear.
type trackedTopic struct {
	owner []int32 // each partition's owner as a member number, or -1 if unowned
	held  []int32 // the last step in which each partition had an owner
	reads bool    // the topic has a subscriber in this step
	known int32   // the partition count before this step, or -1 if the topic is new
}

// A trackedMember is a member as of the last step in which it was in the group.
type trackedMember struct {
	*Member
	step int32

	// topics has the topic of each entry of resolved.Assigned. Most members do
	// not change from one snapshot to the next, and need no lookups.
	topics   []*trackedTopic
	resolved *Member
}

func newTracker() *tracker {
	return &tracker{topics: map[string]*trackedTopic{}, number: map[string]int32{}, room: maxTracked}
}

// A change describes how one generation changed the partitions and their
// owners.
type change struct {
	moves            []Move // valid until the tracker follows the next snapshot
	placed, withheld int
	grown            []Growth
}

// follow advances to the next snapshot. An empty group clears all owners, so
// partitions in the next assignment count as newly assigned, not as moved.
func (t *tracker) follow(snapshot *Snapshot) change {
	changes := change{moves: t.moves[:0]}
	t.step++
	if len(snapshot.Members) == 0 {
		for _, topic := range t.topics {
			for p := range topic.owner {
				topic.owner[p] = -1
			}
		}
		return changes
	}

	// If the snapshot lists no topics, give infers their sizes from the
	// assigned partitions.
	for _, topic := range t.topics {
		topic.known = int32(len(topic.owner))
	}
	if snapshot.Topics != nil {
		t.setTopics(snapshot.Topics)
	}

	// Register all members first: whether a move is forced depends on the old
	// owner's current subscription.
	t.subscribers.update(snapshot.Members)
	for name, topic := range t.topics {
		topic.reads = t.subscribers.topics[name] > 0
	}
	t.present = t.present[:0]
	for _, m := range snapshot.Members {
		t.present = append(t.present, t.member(m))
	}

	for i, m := range snapshot.Members {
		for k, topic := range t.assignedTopics(t.present[i], m) {
			t.give(&changes, topic, &m.Assigned[k], t.present[i])
		}
	}
	changes.grown = t.growth()

	// give has marked every assigned partition with this step.
	for _, topic := range t.topics {
		if topic.reads {
			for _, heldIn := range topic.held {
				if heldIn != t.step {
					changes.withheld++
				}
			}
		}
	}

	t.moves = changes.moves
	return changes
}

// setTopics takes the partition counts from the given topics. A count may fall
// if the topic was recreated.
func (t *tracker) setTopics(topics []strategy.Topic) {
	gone := t.topics
	t.topics = make(map[string]*trackedTopic, len(topics))
	for i := range topics {
		name := topics[i].Name
		t.topics[name] = gone[name]
		if gone[name] == nil {
			t.topics[name] = &trackedTopic{known: -1}
		}
		delete(gone, name)
		t.resize(t.topics[name], int(max(0, topics[i].Partitions)))
	}
	for _, topic := range gone {
		t.resize(topic, 0)
	}

	// The members must not refer to topics that are gone.
	for i := range t.members {
		t.members[i].resolved = nil
	}
}

// resize sets a topic's partition count to n. It returns false if that would
// exceed maxTracked.
func (t *tracker) resize(topic *trackedTopic, n int) bool {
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

// assignedTopics returns the topic of each entry of m.Assigned, and begins to
// track those that are new.
func (t *tracker) assignedTopics(number int32, m *Member) []*trackedTopic {
	tracked := &t.members[number]
	if tracked.resolved == m {
		return tracked.topics
	}

	tracked.resolved = m
	tracked.topics = tracked.topics[:0]
	for _, tp := range m.Assigned {
		topic := t.topics[tp.Topic]
		if topic == nil {
			topic = &trackedTopic{known: -1}
			t.topics[tp.Topic] = topic
		}
		tracked.topics = append(tracked.topics, topic)
	}
	return tracked.topics
}

// give assigns one topic's partitions to a member, and records the moves in c.
func (t *tracker) give(c *change, topic *trackedTopic, tp *strategy.TopicPartitions, to int32) {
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
			old := &t.members[from]
			_, subscribed := slices.BinarySearch(old.Topics, tp.Topic)
			c.moves = append(c.moves, Move{
				Topic: tp.Topic, Partition: p,
				From: old.ID, To: t.members[to].ID, Forced: old.step != t.step || !subscribed,
			})
		}
		topic.owner[p], topic.held[p] = to, t.step
	}
}

// member marks m as present, and returns its number, allocating one on first
// use.
func (t *tracker) member(m *Member) int32 {
	n, ok := t.number[m.Key()]
	if !ok {
		n = int32(len(t.members))
		t.number[m.Key()] = n
		t.members = append(t.members, trackedMember{})
	}
	t.members[n].Member = m
	t.members[n].step = t.step
	return n
}

// growth lists the known topics whose partition count changed. If counts are
// inferred from assignments, an existing partition can look new when it is
// first assigned.
func (t *tracker) growth() (list []Growth) {
	for name, topic := range t.topics {
		if count := int32(len(topic.owner)); topic.known >= 0 && count != topic.known {
			list = append(list, Growth{Topic: name, From: topic.known, To: count})
		}
	}
	slices.SortFunc(list, func(a, b Growth) int { return cmp.Compare(a.Topic, b.Topic) })
	return list
}

// group reconstructs the assignor's input for s, which the tracker has just
// followed. Each member owns what it had in the previous snapshot.
func (t *tracker) group(name string, s, before *Snapshot) *strategy.Group {
	g := &strategy.Group{
		Name: name, Generation: s.Generation, Leader: s.Leader, Members: make([]strategy.Member, len(s.Members)),
	}
	had := before.byKey()
	for i, m := range s.Members {
		to := &g.Members[i]
		*to = strategy.Member{
			ID: m.ID, InstanceID: m.InstanceID, Rack: m.Rack, Topics: m.Topics, Generation: strategy.NoGeneration,
			Capacity: m.Capacity, Draining: m.Deploy.SeemsDraining(m.Draining), Labels: m.Labels,
			Uptime: protocol.Uptime(m.Started, s.Time),
		}
		if old := had[m.Key()]; old != nil && len(old.Assigned) > 0 {
			to.Owned, to.Generation = old.Assigned, before.Generation
		}
	}
	g.Topics = slices.Grow(g.Topics, len(t.subscribers.topics))
	for _, topic := range t.subscribers.names() {
		if known := t.topics[topic]; known != nil && len(known.owner) > 0 {
			g.Topics = append(g.Topics, strategy.Topic{Name: topic, Partitions: int32(len(known.owner))})
		}
	}
	return g
}

// assignmentOf reconstructs the assignor's output for s. An unassigned
// partition gets [strategy.ReasonWithheld] if a member still owns it, and
// [strategy.ReasonIneligible] if no member does.
func assignmentOf(g *strategy.Group, s *Snapshot) *strategy.Assignment {
	a := &strategy.Assignment{Members: make(map[string][]strategy.TopicPartitions, len(s.Members))}

	// An assigned partition has no reason.
	reasons := make(map[string][]strategy.Reason, len(g.Topics))
	for _, t := range g.Topics {
		reasons[t.Name] = slices.Repeat([]strategy.Reason{strategy.ReasonIneligible}, int(t.Partitions))
	}
	mark := func(list []strategy.TopicPartitions, reason strategy.Reason) {
		for _, tp := range list {
			ofTopic := reasons[tp.Topic]
			for _, p := range tp.Partitions {
				if int(p) < len(ofTopic) {
					ofTopic[p] = reason
				}
			}
		}
	}
	for i := range g.Members {
		mark(g.Members[i].Owned, strategy.ReasonWithheld)
	}
	for _, m := range s.Members {
		a.Members[m.ID] = m.Assigned
		mark(m.Assigned, "")
	}

	for _, t := range g.Topics {
		for p, reason := range reasons[t.Name] {
			if reason != "" {
				a.Unassigned = append(a.Unassigned,
					strategy.Unassigned{Topic: t.Name, Partition: int32(p), Reason: reason})
			}
		}
	}
	return a
}

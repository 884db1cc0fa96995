package bench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Subscriptions selects the pattern in which members subscribe to topics.
type Subscriptions string

// The subscription patterns.
const (
	Equal    Subscriptions = "equal"    // every member reads every topic
	Half     Subscriptions = "half"     // each member reads each topic with probability 1/2
	Disjoint Subscriptions = "disjoint" // five sets of members each read their own topics
	Nested   Subscriptions = "nested"   // each member reads the previous member's topics, and may add more
)

// maxDisjointSets is the maximum number of member sets in a [Disjoint] group.
const maxDisjointSets = 5

// A Shape describes a generated group by its size and subscription pattern.
type Shape struct {
	// Topics is the number of topics. Partitions is the number per topic, or
	// the mean if Skewed is set.
	Topics, Partitions int
	Members            int
	Subscriptions      Subscriptions
	Skewed             bool `json:",omitempty"` // a tenth of the topics have half of all partitions
	// Racks is the number of racks that members are spread over. Each partition
	// has replicas in two racks. 0 means that racks are unknown.
	Racks int `json:",omitempty"`
	// Capacities gives each member a random capacity from 0 (draining) up to
	// this value. If it is 0, all members have capacity 1.
	Capacities int32
	// Seed determines member ids and all random choices.
	Seed uint64 `json:",omitempty"`
}

// String names the shape, as in half/topics=100/partitions=10000/members=100.
func (s Shape) String() string {
	name := fmt.Sprintf("%s/topics=%d/partitions=%d/members=%d",
		s.Subscriptions, s.Topics, s.Topics*s.Partitions, s.Members)
	if s.Skewed {
		name += "/skewed"
	}
	if s.Racks > 0 {
		name += fmt.Sprintf("/racks=%d", s.Racks)
	}
	if s.Capacities > 0 {
		name += fmt.Sprintf("/capacities=0..%d", s.Capacities)
	}
	if s.Seed > 0 {
		name += fmt.Sprintf("/seed=%d", s.Seed)
	}
	return name
}

// phases lists the starting states for an assignment, in order. See
// [Shape.Group].
var phases = []string{"fresh", "stable", "join", "join-many", "leave", "leave-many", "growth", "arbitrary"}

// Group returns a group of this shape in the given phase:
//
//   - "fresh": no member owns any partition.
//   - "stable": members own what the assignor gave them.
//   - "join", "leave": one member has joined or left the stable group.
//   - "join-many", "leave-many": a fifth of the members have joined or left.
//   - "growth": a tenth of the topics have doubled their partitions.
//   - "arbitrary": each partition is owned by a random subscriber.
//
// An unknown phase is an error.
func (s Shape) Group(ctx context.Context, phase string, assignor strategy.Assignor) (*strategy.Group, error) {
	generator := newMaker(s)
	fresh := generator.fresh()
	switch phase {
	case "fresh":
		return fresh, nil
	case "arbitrary":
		return arbitrary(fresh, s.Seed)
	}
	if !slices.Contains(phases, phase) {
		return nil, fmt.Errorf("bench: unknown phase %q; choose from %v", phase, phases)
	}

	// The other phases start from the assignor's own result.
	assignment, err := preview.Assign(ctx, assignor, preview.Subscribed(fresh))
	if err != nil {
		return nil, err
	}
	group := preview.Own(fresh, &assignment)

	change := generator.change(phase, group)
	group.Members = applyMembership(group.Members, change)
	if change.Topics != nil {
		group.Topics = change.Topics
	}
	return group.Canonical(), nil
}

// applyMembership returns the members after a change's leaves and joins. It
// reuses the memory of members.
func applyMembership(members []strategy.Member, change simulation.Change) []strategy.Member {
	members = slices.DeleteFunc(members, func(m strategy.Member) bool { return slices.Contains(change.Leave, m.ID) })
	return append(members, change.Join...)
}

// Workload returns a workload that takes a group of this shape through all
// phases except "arbitrary". Each phase starts from the measured assignor's
// result for the previous one. The run's seed replaces s.Seed.
func (s Shape) Workload() Workload {
	return Workload{
		Name: "grid/" + s.String(), Summary: s.describe(), Source: "apache/kafka PR 23491",
		New: func(seed uint64) (*Sequence, error) {
			// Concurrent runs share the workload, so each needs its own copy.
			s := s
			s.Seed = seed
			generator := newMaker(s)
			group := generator.fresh()
			sequence := &Sequence{Scenario: &simulation.Scenario{Group: *group}}

			// The first phase is the initial group, and the last is
			// "arbitrary". Track the members, so that only present ones leave.
			members := slices.Clone(group.Members)
			for _, phase := range phases[1 : len(phases)-1] {
				current := strategy.Group{Topics: group.Topics, Members: members}
				change := generator.change(phase, &current)
				members = applyMembership(members, change)
				change.Label = phase
				sequence.Scenario.Events = append(sequence.Scenario.Events, change)
			}
			return sequence, nil
		},
	}
}

// describe returns the summary of the shape's workload.
func (s Shape) describe() string {
	topics := fmt.Sprintf("%d topics of %d partitions", s.Topics, s.Partitions)
	if s.Skewed {
		topics = fmt.Sprintf("%d topics, few of them large, with %d partitions", s.Topics, s.Topics*s.Partitions)
	}

	text := fmt.Sprintf("%d members, %s, %s subscriptions", s.Members, topics, s.Subscriptions)
	if s.Racks > 0 {
		text += fmt.Sprintf(", %d racks", s.Racks)
	}
	return text
}

// A maker generates a shape's members, topics and changes.
type maker struct {
	Shape
	random *rand.Rand
	topics []strategy.Topic
	names  []string
}

func newMaker(s Shape) *maker {
	m := &maker{Shape: s, random: rand.New(rand.NewPCG(61, 62+s.Seed))}
	for i, n := range s.sizes() {
		m.names = append(m.names, fmt.Sprintf("topic-%05d", i))
		t := strategy.Topic{Name: m.names[i], Partitions: n}
		m.topics = append(m.topics, m.replicated(t, i))
	}
	return m
}

// sizes returns the partition count of each topic.
func (s Shape) sizes() []int32 {
	large := 0
	if s.Skewed {
		large = max(1, s.Topics/10)
	}

	// Skew needs both large and small topics, and enough partitions that no
	// small one is empty.
	if large == 0 || large == s.Topics || s.Partitions < 2 {
		return slices.Repeat([]int32{int32(s.Partitions)}, s.Topics)
	}

	// The halves are rounded in opposite directions, so that an odd total loses
	// no partition.
	all := s.Topics * s.Partitions
	sizes := make([]int32, s.Topics)
	divide(sizes[:large], all-all/2)
	divide(sizes[large:], all/2)
	return sizes
}

// divide spreads n evenly over list. The first entries get the remainder.
func divide(list []int32, n int) {
	for i := range list {
		list[i] = int32((n + len(list) - 1 - i) / len(list))
	}
}

// replicated places each partition of a topic in two racks. The topic's number
// shifts the racks, so that topics start in different ones.
func (m *maker) replicated(topic strategy.Topic, number int) strategy.Topic {
	if m.Racks == 0 {
		return topic
	}

	topic.Racks = make([][]string, topic.Partitions)
	for p := range topic.Racks {
		topic.Racks[p] = []string{rack((number + p) % m.Racks), rack((number + p + 1) % m.Racks)}
	}
	return topic
}

func rack(i int) string { return fmt.Sprintf("rack-%d", i) }

// fresh generates a group in which no member owns a partition.
func (m *maker) fresh() *strategy.Group {
	g := &strategy.Group{Name: "bench", Generation: 2, Topics: slices.Clone(m.topics)}
	for i := range m.Members {
		g.Members = append(g.Members, m.member(i))
	}
	return g.Canonical()
}

// member generates a member with a random id. Its position, from 0 to
// Members-1, determines its rack and its disjoint or nested subscription.
func (m *maker) member(position int) strategy.Member {
	id := fmt.Sprintf("consumer-%d-%08x", position, m.random.Uint32())
	member := strategy.Member{ID: id, Topics: m.names, Generation: strategy.NoGeneration}

	switch m.Subscriptions {
	case Half:
		member.Topics = []string{} // nil would mean all topics
		for _, name := range m.names {
			if m.random.IntN(2) == 0 {
				member.Topics = append(member.Topics, name)
			}
		}
	case Disjoint:
		sets := min(maxDisjointSets, m.Topics, m.Members)
		set := position % sets
		member.Topics = m.names[set*m.Topics/sets : (set+1)*m.Topics/sets]
	case Nested:
		member.Topics = m.names[:1+position*(m.Topics-1)/m.Members]
	}

	if m.Racks > 0 {
		member.Rack = rack(position % m.Racks)
	}
	if m.Capacities > 0 {
		member.Capacity = m.random.Int32N(m.Capacities + 1)
		member.Draining = member.Capacity == 0
	}
	return member
}

// change returns the change that a phase applies to a group. If it affects
// several members or topics, they are evenly spaced.
func (m *maker) change(phase string, group *strategy.Group) simulation.Change {
	var change simulation.Change
	many := max(1, m.Members/5)
	switch phase {
	case "join":
		change.Join = append(change.Join, m.member(m.Members/2))
	case "join-many":
		for i := range many {
			change.Join = append(change.Join, m.member(i*m.Members/many))
		}
	case "leave":
		change.Leave = append(change.Leave, group.Members[len(group.Members)/3].ID)
	case "leave-many":
		for i := range many {
			change.Leave = append(change.Leave, group.Members[i*len(group.Members)/many].ID)
		}
	case "growth":
		change.Topics = slices.Clone(group.Topics)
		growing := max(1, m.Topics/10)
		for i := range growing {
			number := i * m.Topics / growing
			topic := change.Topics[number]
			topic.Partitions *= 2
			change.Topics[number] = m.replicated(topic, number)
		}
	}
	return change
}

// arbitrary gives each partition to a random subscriber.
func arbitrary(g *strategy.Group, seed uint64) (*strategy.Group, error) {
	random := rand.New(rand.NewPCG(63, 64+seed))
	table, err := strategy.Tabulate(g)
	if err != nil {
		return nil, err
	}

	owner := table.Unowned()
	for i := range owner {
		topic, _ := table.Locate(i)
		if subscribers := table.Subscribers(topic); len(subscribers) > 0 {
			owner[i] = subscribers[random.IntN(len(subscribers))]
		}
	}

	assignment := table.Assignment(owner)
	return preview.Own(table.Group, &assignment), nil
}

// Grid returns the standard shapes for comparing assignors. They combine
// different numbers of members, topics and total partitions. Topic sizes are
// equal or skewed, and subscriptions are equal, disjoint or nested. A few
// shapes have racks.
func Grid() []Shape {
	var shapes []Shape
	for _, subscriptions := range []Subscriptions{Equal, Disjoint, Nested} {
		for _, members := range []int{20, 200} {
			for _, topics := range []int{10, 100} {
				for _, partitions := range []int{1000, 10000} {
					even := Shape{
						Topics: topics, Partitions: partitions / topics, Members: members, Subscriptions: subscriptions,
					}
					skewed := even
					skewed.Skewed = true
					shapes = append(shapes, even, skewed)
				}
			}
		}
		shapes = append(shapes, Shape{Topics: 100, Partitions: 10, Members: 20, Subscriptions: subscriptions, Racks: 3})
	}
	return shapes
}

package bench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/assignkit/assignkit/internal/group/preview"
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

// parts is the maximum number of member sets in a [Disjoint] group.
const parts = 5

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
	name := fmt.Sprintf("%s/topics=%d/partitions=%d/members=%d", s.Subscriptions, s.Topics, s.Topics*s.Partitions, s.Members)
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

// Phases lists the starting states for an assignment, in order. See
// [Shape.Group].
var Phases = []string{"fresh", "stable", "join", "join-many", "leave", "leave-many", "growth", "arbitrary"}

// Group returns a group of this shape in the given phase:
//
//   - "fresh": no member owns any partition.
//   - "stable": members own what the assignor a gave them.
//   - "join", "leave": one member has joined or left the stable group.
//   - "join-many", "leave-many": a fifth of the members have joined or left.
//   - "growth": a tenth of the topics have doubled their partitions.
//   - "arbitrary": each partition is owned by a random subscriber.
//
// An unknown phase is an error.
func (s Shape) Group(ctx context.Context, phase string, a strategy.Assignor) (*strategy.Group, error) {
	m := newMaker(s)
	fresh := m.fresh()
	switch phase {
	case "fresh":
		return fresh, nil
	case "arbitrary":
		return arbitrary(fresh, s.Seed)
	}
	if !slices.Contains(Phases, phase) {
		return nil, fmt.Errorf("bench: unknown phase %q; choose from %v", phase, Phases)
	}
	answer, err := a.Assign(ctx, preview.Subscribed(fresh))
	if err != nil {
		return nil, err
	}
	g := Own(fresh, &answer)
	change := m.change(phase, g)
	g.Members = append(slices.DeleteFunc(g.Members, func(m strategy.Member) bool { return slices.Contains(change.Leave, m.ID) }), change.Join...)
	if change.Topics != nil {
		g.Topics = change.Topics
	}
	return g.Canonical(), nil
}

// Workload returns a workload that takes a group of this shape through all
// phases except "arbitrary". Each phase starts from the measured assignor's
// result for the previous one. The run's seed replaces s.Seed.
func (s Shape) Workload() Workload {
	return Workload{
		Name: "grid/" + s.String(), Summary: s.describe(), Source: "apache/kafka PR 23491",
		New: func(seed uint64) (*Sequence, error) {
			s := s
			s.Seed = seed
			m := newMaker(s)
			g := m.fresh()
			q := &Sequence{Scenario: &simulation.Scenario{Group: *g}}
			members := slices.Clone(g.Members)
			for _, phase := range Phases[1 : len(Phases)-1] {
				now := strategy.Group{Topics: g.Topics, Members: members}
				change := m.change(phase, &now)
				members = append(slices.DeleteFunc(members, func(m strategy.Member) bool { return slices.Contains(change.Leave, m.ID) }), change.Join...)
				change.Label = phase
				q.Scenario.Events = append(q.Scenario.Events, change)
			}
			return q, nil
		},
	}
}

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
	list := make([]int32, s.Topics)
	large := 0
	if s.Skewed {
		large = max(1, s.Topics/10)
	}
	if large == 0 || large == s.Topics || s.Partitions < 2 {
		for i := range list {
			list[i] = int32(s.Partitions)
		}
		return list
	}
	all := s.Topics * s.Partitions
	deal(list[:large], all-all/2)
	deal(list[large:], all/2)
	return list
}

// deal divides n evenly over list. The first entries get the remainder.
func deal(list []int32, n int) {
	for i := range list {
		list[i] = int32((n + len(list) - 1 - i) / len(list))
	}
}

// replicated places each partition of a topic in two racks.
func (m *maker) replicated(t strategy.Topic, number int) strategy.Topic {
	if m.Racks == 0 {
		return t
	}
	t.Racks = make([][]string, t.Partitions)
	for p := range t.Racks {
		t.Racks[p] = []string{rack((number + p) % m.Racks), rack((number + p + 1) % m.Racks)}
	}
	return t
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

// member generates a member with a random id for position i.
func (m *maker) member(i int) strategy.Member {
	c := strategy.Member{ID: fmt.Sprintf("consumer-%d-%08x", i, m.random.Uint32()), Topics: m.names, Generation: strategy.NoGeneration}
	switch m.Subscriptions {
	case Half:
		c.Topics = []string{}
		for _, name := range m.names {
			if m.random.IntN(2) == 0 {
				c.Topics = append(c.Topics, name)
			}
		}
	case Disjoint:
		n := min(parts, m.Topics, m.Members)
		part := i % n
		c.Topics = m.names[part*m.Topics/n : (part+1)*m.Topics/n]
	case Nested:
		c.Topics = m.names[:1+i*(m.Topics-1)/m.Members]
	}
	if m.Racks > 0 {
		c.Rack = rack(i % m.Racks)
	}
	if m.Capacities > 0 {
		c.Capacity = m.random.Int32N(m.Capacities + 1)
		c.Draining = c.Capacity == 0
	}
	return c
}

// change returns the change that a phase applies to g.
func (m *maker) change(phase string, g *strategy.Group) simulation.Change {
	var c simulation.Change
	many := max(1, m.Members/5)
	switch phase {
	case "join":
		c.Join = append(c.Join, m.member(m.Members/2))
	case "join-many":
		for i := range many {
			c.Join = append(c.Join, m.member(i*m.Members/many))
		}
	case "leave":
		c.Leave = append(c.Leave, g.Members[len(g.Members)/3].ID)
	case "leave-many":
		for i := range many {
			c.Leave = append(c.Leave, g.Members[i*len(g.Members)/many].ID)
		}
	case "growth":
		c.Topics = slices.Clone(g.Topics)
		n := max(1, m.Topics/10)
		for i := range n {
			t := &c.Topics[i*m.Topics/n]
			t.Partitions *= 2
			*t = m.replicated(*t, i*m.Topics/n)
		}
	}
	return c
}

// Own returns the group in the next generation, with each member owning its
// partitions from the given assignment. The result shares memory with both
// arguments.
func Own(g *strategy.Group, a *strategy.Assignment) *strategy.Group {
	next := *g
	next.Members = slices.Clone(g.Members)
	for i := range next.Members {
		next.Members[i].Owned, next.Members[i].Generation = a.Members[next.Members[i].ID], g.Generation
	}
	next.Generation++
	return &next
}

// arbitrary gives each partition to a random subscriber.
func arbitrary(g *strategy.Group, seed uint64) (*strategy.Group, error) {
	r := rand.New(rand.NewPCG(63, 64+seed))
	t, err := strategy.Tabulate(g)
	if err != nil {
		return nil, err
	}
	owner := t.Unowned()
	for i := range owner {
		topic, _ := t.Locate(i)
		if list := t.Subscribers(topic); len(list) > 0 {
			owner[i] = list[r.IntN(len(list))]
		}
	}
	a := t.Assignment(owner)
	return Own(t.Group, &a), nil
}

// Grid returns the standard shapes for comparing assignors. They combine
// different numbers of members, topics and total partitions. Topic sizes are
// equal or skewed, and subscriptions are equal, disjoint or nested. A few
// shapes have racks.
func Grid() []Shape {
	var list []Shape
	for _, subscriptions := range []Subscriptions{Equal, Disjoint, Nested} {
		for _, members := range []int{20, 200} {
			for _, topics := range []int{10, 100} {
				for _, partitions := range []int{1000, 10000} {
					s := Shape{Topics: topics, Partitions: partitions / topics, Members: members, Subscriptions: subscriptions}
					skewed := s
					skewed.Skewed = true
					list = append(list, s, skewed)
				}
			}
		}
		list = append(list, Shape{Topics: 100, Partitions: 10, Members: 20, Subscriptions: subscriptions, Racks: 3})
	}
	return list
}

package strategytest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/memberid"
	"github.com/assignkit/assignkit/strategy"
)

const (
	madeUpGroups = 60 // the number of small generated groups
	memberRacks  = 3
)

// madeUpTraits has the traits that the small groups get in turns, from plain to odd.
var madeUpTraits = []traits{
	0, withRacks, withSubscriptions, withSubscriptions, withCapacities, withWeights, withStaticMembers,
	withRacks | withSubscriptions, withOddities, withOddities, withOddities | withSubscriptions,
	withOddities | withSubscriptions,
}

// madeUp returns a small random group, and its traits.
func madeUp(seed int) (testGroup, traits) {
	random := rand.New(rand.NewPCG(uint64(seed), 2026))
	small := shape{
		topics: 1 + random.IntN(5), partitions: 1 + random.IntN(9), members: 1 + random.IntN(7),
		with: madeUpTraits[seed%len(madeUpTraits)],
	}
	return testGroup{fmt.Sprintf("made up %d", seed), small.make(random)}, small.with
}

// generated returns random groups from fixed seeds.
func generated() []testGroup {
	var all []testGroup
	for seed := range madeUpGroups {
		group, _ := madeUp(seed)
		all = append(all, group)
	}

	for k, large := range []shape{
		{topics: 1, partitions: 3000, members: 40},
		{topics: 50, partitions: 100, members: 60, with: withSubscriptions},
		{topics: 1500, partitions: 2, members: 8, with: withOddities},
		{topics: 100, partitions: 30, members: 300, with: withSubscriptions | withOddities},
	} {
		random := rand.New(rand.NewPCG(uint64(k), 2027))
		group := large.make(random)
		all = append(all, testGroup{fmt.Sprintf("large %d", k), group})
	}
	return all
}

// A shape holds the parameters of a generated group.
type shape struct {
	topics, partitions, members int // the partition count is a maximum per topic
	with                        traits
}

// gives reports whether one member or topic gets a trait. Among oddities, one
// in so many does.
func (s shape) gives(random *rand.Rand, trait traits, oneIn int) bool {
	return s.with&trait != 0 || s.with&withOddities != 0 && random.IntN(oneIn) == 0
}

// make generates a group of this shape.
func (s shape) make(random *rand.Rand) *strategy.Group {
	group := &strategy.Group{Name: "group", Generation: 9}
	form := random.IntN(len(topicForms))
	for n := range s.topics {
		topic := strategy.Topic{Name: topicName(form+n/2, n), Partitions: int32(s.partitions)}
		if s.topics > 1 {
			topic.Partitions = int32(random.IntN(s.partitions + 1))
			if s.partitions > 20 { // in a large group, keep each topic close to the maximum size
				topic.Partitions = int32(s.partitions - random.IntN(5))
			}
		}
		s.describe(random, &topic)
		group.Topics = append(group.Topics, topic)
	}

	for m := range s.members {
		group.Members = append(group.Members, s.member(random, group.Topics, m))
	}
	group.Leader = group.Members[0].ID

	s.claim(random, group)
	if s.with&withOddities != 0 {
		disturb(random, group)
		measure(random, group)
	}
	return group
}

// describe gives a topic its racks and weights.
func (s shape) describe(random *rand.Rand, topic *strategy.Topic) {
	racks := s.gives(random, withRacks, 2)
	weights := s.gives(random, withWeights, 3)
	for range topic.Partitions {
		if racks {
			// Among oddities, a rack may be unknown or have no member.
			replicaRacks := []string{rackName(random.IntN(memberRacks))}
			if s.with&withOddities != 0 {
				replicaRacks = append(replicaRacks, rackName(random.IntN(memberRacks+1)))[random.IntN(3):]
			}
			topic.Racks = append(topic.Racks, replicaRacks)
		}
		if weights {
			topic.Weights = append(topic.Weights, float64(random.IntN(20))/4)
		}
	}
}

// member generates a member that owns nothing yet.
func (s shape) member(random *rand.Rand, topics []strategy.Topic, number int) strategy.Member {
	member := strategy.Member{ID: memberID(clientID(number), number), Generation: strategy.NoGeneration}
	for n := range topics {
		if s.with&withSubscriptions == 0 || random.IntN(3) > 0 {
			member.Topics = append(member.Topics, topics[n].Name)
		}
	}

	if s.gives(random, withStaticMembers, 4) {
		member.InstanceID = fmt.Sprintf("billing-%d.eu-west-1", s.members-number)
		member.ID = memberID(member.InstanceID, number)
	}
	if s.gives(random, withRacks, 2) {
		member.Rack = rackName(random.IntN(memberRacks))
	}
	if s.gives(random, withCapacities, 3) {
		member.Capacity = int32(1 + random.IntN(4))
	}
	if s.with&withOddities == 0 {
		return member
	}

	member.Draining = random.IntN(6) == 0
	if random.IntN(3) == 0 {
		member.Labels = map[string]string{
			"zone": member.Rack,
			"host": fmt.Sprintf("host-%d", random.IntN(4)),
			"tier": []string{"gold", "silver"}[random.IntN(2)],
		}
	}
	return member
}

// claim gives most partitions an owner. One member gets no partitions, as if it
// had just joined.
func (s shape) claim(random *rand.Rand, group *strategy.Group) {
	newcomer := &group.Members[random.IntN(s.members)]
	for n := range group.Topics {
		for p := range group.Topics[n].Partitions {
			member := &group.Members[random.IntN(s.members)]
			if random.IntN(8) == 0 || member == newcomer || !slices.Contains(member.Topics, group.Topics[n].Name) {
				continue
			}
			own(member, group.Topics[n].Name, p)
			member.Generation = 8 // test groups are in generation 9
		}
	}
}

// own adds a partition to a member's Owned list.
func own(m *strategy.Member, topic string, partition int32) {
	for k := len(m.Owned) - 1; k >= 0; k-- {
		if m.Owned[k].Topic == topic {
			m.Owned[k].Partitions = append(m.Owned[k].Partitions, partition)
			return
		}
	}
	m.Owned = append(m.Owned, strategy.TopicPartitions{Topic: topic, Partitions: []int32{partition}})
}

// disturb adds ownership claims that are stale, conflict or name unknown
// partitions.
func disturb(random *rand.Rand, group *strategy.Group) {
	for i := range group.Members {
		member := &group.Members[i]
		if random.IntN(4) == 0 {
			member.Generation = int32(random.IntN(9)) - 1
		}
		if random.IntN(3) == 0 {
			// The numbers run from -1 to two past the topic's last partition.
			topic := &group.Topics[random.IntN(len(group.Topics))]
			for range 1 + random.IntN(3) {
				own(member, topic.Name, int32(random.IntN(int(topic.Partitions)+3))-1)
			}
		}
		if random.IntN(6) == 0 {
			own(member, "unknown", int32(random.IntN(3)))
		}
	}
}

// measure adds signals, leader racks and uptimes to some topics and members.
func measure(random *rand.Rand, group *strategy.Group) {
	for n := range group.Topics {
		topic := &group.Topics[n]
		if random.IntN(3) == 0 {
			for range topic.Partitions {
				topic.LeaderRacks = append(topic.LeaderRacks, []string{"", rackName(0), rackName(1)}[random.IntN(3)])
			}
		}

		for _, name := range []string{strategy.SignalLag, strategy.SignalActive, "depth"} {
			if random.IntN(2) == 0 {
				continue
			}
			list := make([]float64, topic.Partitions)
			for p := range list {
				list[p] = float64(random.IntN(4) * random.IntN(300))
			}
			if topic.Signals == nil {
				topic.Signals = map[string][]float64{}
			}
			topic.Signals[name] = list
		}
	}

	for i := range group.Members {
		if random.IntN(2) == 0 {
			member := &group.Members[i]
			member.Uptime = time.Duration(random.IntN(3600)) * time.Second
			member.Signals = map[string]float64{
				"cpu":         float64(random.IntN(9)) / 8,
				"temperature": float64(random.IntN(60) - 20),
			}
		}
	}
}

// traits is a set of the ways in which a group differs from alike members on
// alike partitions. Most generated groups have one, so that a note can name it.
type traits uint8

const (
	withRacks traits = 1 << iota
	withSubscriptions
	withCapacities
	withWeights
	withStaticMembers
	withOddities // some of each but withSubscriptions, and labels, signals, draining members and invalid claims
	withLike
)

var traitNames = []string{
	"racks", "unequal subscriptions", "capacities", "weights", "static members", "mixed metadata", "Options.Like",
}

func (t traits) String() string {
	var names []string
	for bit, name := range traitNames {
		if t&(1<<bit) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, " and ")
}

// covers reports whether a group with these traits may have all the others.
func (t traits) covers(others traits) bool {
	if t&withOddities != 0 {
		t |= withRacks | withCapacities | withWeights | withStaticMembers
	}
	return others&^t == 0
}

// The forms of generated names. Real names have dots, hyphens, underscores,
// capitals and digits in any place, and one may begin with another. That breaks
// code that joins and splits them.
var (
	topicForms = []struct{ name, suffix string }{
		{"billing-events-%d", "-retry"},
		{"orders.v%d", ".DLT"},
		{"%d_audit_log", "2"},
		{"db1.public.table_%d", "-1"},
		{"app-KSTREAM-%010d", "-repartition"},
		{"ClickStream%d", "EU"},
	}
	clientForms = []string{"consumer-billing.eu-%d", "web-7d9f8c-%d", "kafka-python-2.0.%d", "app_%d@10.0.0.1"}
)

// topicName returns a different name for each number. That of an odd number
// begins with the one before.
func topicName(form, number int) string {
	chosen := topicForms[form%len(topicForms)]
	name := fmt.Sprintf(chosen.name, number/2)
	if number%2 == 1 {
		name += chosen.suffix
	}
	return name
}

// rackName returns a different name for each number from 0 to 25.
func rackName(number int) string { return fmt.Sprintf("eu-west-1%c", 'a'+number) }

// clientID returns a different client id for each number.
func clientID(number int) string {
	return fmt.Sprintf(clientForms[number%len(clientForms)], number)
}

// memberID returns an id as Kafka makes it: the client id, or a static member's
// instance id, and a UUID.
func memberID(prefix string, number int) string {
	return prefix + "-" + memberid.DrawUUID(rand.New(rand.NewPCG(uint64(number), 2029)))
}

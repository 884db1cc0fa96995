package strategytest

import (
	"math/rand/v2"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// A history is a group, and what happens to it.
type history struct {
	start  testGroup
	with   traits
	events []event
}

// histories returns all histories. Small and plain groups come first, because
// their messages are the easiest to read.
func histories(like *strategy.Group) []history {
	all := growing()
	random := rand.New(rand.NewPCG(1, 2030))
	add := func(start testGroup, with traits) {
		h := history{start: start, with: with, events: []event{join}}
		for range 3 {
			h.events = append(h.events, events[random.IntN(len(events))])
		}
		all = append(all, h)
	}

	for _, with := range slices.Compact(slices.Clone(madeUpTraits)) {
		for seed := range madeUpGroups {
			if group, has := madeUp(seed); has == with {
				add(group, with)
			}
		}
	}

	for i, group := range groupsLike(like) {
		playable := group.Check() == nil && len(group.Members) > 0 && len(group.Topics) > 0
		if playable && (i == 0 || i%4 == 1 && !group.large()) {
			add(group, withLike)
		}
	}
	return all
}

// growing returns histories in which one member grows to five, and two leave. A
// quota that is rounded wrongly shows only for some counts, so they try each.
func growing() []history {
	var all []history
	random := rand.New(rand.NewPCG(2, 2030))
	add := func(with traits, topics ...strategy.Topic) {
		start := testGroup{"a growing group", alikeOn(1, topics)}
		if with == withRacks {
			shape{with: with}.describe(random, &start.Topics[0])
			start.Members[0].Rack = rackName(0)
		}
		all = append(all, history{start: start, with: with, events: []event{join, join, join, join, crash, stop}})
	}

	for partitions := int32(2); partitions <= 12; partitions++ {
		add(0, strategy.Topic{Name: "t", Partitions: partitions})
	}
	add(0, strategy.Topic{Name: "t", Partitions: 1}, strategy.Topic{Name: "u", Partitions: 1})
	add(0, strategy.Topic{Name: "t", Partitions: 1}, strategy.Topic{Name: "u", Partitions: 1},
		strategy.Topic{Name: "v", Partitions: 3})
	add(0, strategy.Topic{Name: "t", Partitions: 4}, strategy.Topic{Name: "u", Partitions: 4})
	for partitions := int32(2); partitions <= 12; partitions++ {
		add(withRacks, strategy.Topic{Name: "t", Partitions: partitions})
	}
	add(withWeights, strategy.Topic{Name: "t", Partitions: 4, Weights: []float64{3, 1, 1, 1}})
	return all
}

// historyOn returns the same history for any names of its topics.
func historyOn(name func(number int) string) history {
	var topics []strategy.Topic
	for n := range 8 {
		topics = append(topics, strategy.Topic{Name: name(n), Partitions: 5})
	}
	start := testGroup{"topics like " + topics[0].Name, alikeOn(4, topics)}
	return history{start: start, events: []event{join, crash, join, stop, join, crash}}
}

//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

type dimensions struct{ members, partitions, topics int }

// A size has a second set of dimensions for jobs that visit each pair of a
// member and a partition.
type size struct {
	name            string
	plain, pairwise dimensions
}

var (
	usual   = size{name: "usual", plain: dimensions{100, 1000, 20}, pairwise: dimensions{100, 1000, 20}}
	tenfold = size{name: "tenfold", plain: dimensions{1000, 10_000, 200}, pairwise: dimensions{330, 3300, 66}}
)

// A shape is a kind of group, in the rebalance in which it grows to its size.
type shape struct {
	name          string
	doubles       bool // half of the members are new, and not just one
	subscriptions bool // each member reads a random half of the topics
	capacities    bool // capacities range from 1 to 8
	few           bool // there are only eight members
	crowded       bool // there are only as many partitions as members
}

var (
	join    = shape{name: "join"}
	unequal = shape{name: "unequal", doubles: true, subscriptions: true}
	shapes  = []shape{
		join,
		{name: "double", doubles: true},
		unequal,
		{name: "capacities", doubles: true, capacities: true},
		{name: "few", doubles: true, subscriptions: true, few: true},
		{name: "crowded", doubles: true, subscriptions: true, capacities: true, crowded: true},
	}
)

func (s shape) dimensions(of size, pairwise bool) dimensions {
	d := of.plain
	if pairwise && !s.few {
		d = of.pairwise
	}
	if s.few {
		d.members = 8
	}
	if s.crowded {
		d.partitions = d.members
	}
	return d
}

var racks = []string{"a", "b", "c"}

// newGroup returns a group with the topics, labels and signals that the
// manual's recipes read. Its older members own what sticky gave them.
func newGroup(ctx context.Context, random *rand.Rand, s shape, d dimensions) (*strategy.Group, error) {
	g := &strategy.Group{Name: groupName, Topics: newTopics(random, d)}
	for i := range d.members {
		g.Members = append(g.Members, newMember(random, s, g.Topics, i))
	}

	// The members can do a third more work than arrives.
	for i := range g.Members {
		g.Members[i].Signals = map[string]float64{strategy.SignalLoadSpeed: float64(d.partitions) / float64(d.members)}
	}

	older := *g
	older.Members = g.Members[:d.members-1]
	if s.doubles {
		older.Members = g.Members[:d.members/2]
	}
	before, err := sticky.Assignor{}.Assign(ctx, older.Clone())
	for i := range older.Members {
		g.Members[i].Owned, g.Members[i].Generation = before.Members[g.Members[i].ID], 1
	}
	return g, err
}

func newTopics(random *rand.Rand, d dimensions) []strategy.Topic {
	names := []string{"payments", "ledger", "audit", "signals.logs.noisy"}
	for i := len(names); i < d.topics; i++ {
		names = append(names, fmt.Sprintf("signals.logs.%c%c", 'a'+i/26, 'a'+i%26))
	}

	// Each topic has a partition. The first topics get most of the others.
	topics := make([]strategy.Topic, d.topics)
	for i := range d.partitions {
		at := i
		if i >= d.topics {
			at = int(random.Float64() * random.Float64() * float64(d.topics))
		}
		t := &topics[at]
		if t.Partitions == 0 {
			t.Name, t.Signals = names[at], map[string][]float64{}
		}
		t.Partitions++

		leader := random.IntN(len(racks))
		t.LeaderRacks = append(t.LeaderRacks, racks[leader])
		t.Racks = append(t.Racks, []string{racks[leader], racks[(leader+1)%len(racks)]})

		busy := float64(int(100*random.ExpFloat64())) / 100
		for name, value := range map[string]float64{
			strategy.SignalLag: float64(int(1000 * busy)), strategy.SignalActive: float64(min(1, int(busy))),
			strategy.SignalLoadWork: busy * 3 / 4, strategy.SignalLoadBacklog: 0, strategy.SignalRate: 500 * busy,
		} {
			t.Signals[name] = append(t.Signals[name], value)
		}
	}
	return topics
}

func newMember(random *rand.Rand, s shape, topics []strategy.Topic, ordinal int) strategy.Member {
	pick := func(values ...string) string { return values[random.IntN(len(values))] }
	own := topics[ordinal%len(topics)].Name
	m := strategy.Member{
		ID: fmt.Sprintf("app-%08x", random.Uint32()), Rack: pick(racks...), Generation: strategy.NoGeneration,
		Uptime: time.Duration(1+random.IntN(3600)) * time.Second,
		Labels: map[string]string{
			"host": "app-" + strconv.Itoa(ordinal), "topic": own, "tier": pick("gold", "silver", "silver"),
			"cpu": pick("2", "4", "16"), "bucket": pick("high", "low"), "site": pick("first", "second"),
			"tenant": pick("noisy", "ae", "af"), "priority": pick("1", "2", "10"), "region": pick("eu", "us"),
			"zone": pick("pci", "web"), "version": "stable",
		},
	}
	if ordinal%25 == 0 {
		m.Labels["version"] = "canary"
	}
	if s.capacities {
		m.Capacity = 1 + random.Int32N(8)
	}

	for _, t := range topics {
		if !s.subscriptions || t.Name == own || random.IntN(2) == 0 {
			m.Topics = append(m.Topics, t.Name)
		}
	}
	slices.Sort(m.Topics)
	return m
}

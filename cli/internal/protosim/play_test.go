package protosim

import (
	"context"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func sameOwners(a, b map[string][]strategy.TopicPartitions) bool {
	return maps.EqualFunc(a, b, func(a, b []strategy.TopicPartitions) bool {
		return slices.EqualFunc(a, b, strategy.TopicPartitions.Equal)
	})
}

// withoutPromises hides the announced moves, which a simulation keeps and members
// without hand-over do not report.
type withoutPromises struct{ strategy.Assignor }

func (w withoutPromises) Unwrap() strategy.Assignor { return w.Assignor }

func (w withoutPromises) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	g = g.Clone()
	for i := range g.Members {
		g.Members[i].Expecting = nil
	}
	return w.Assignor.Assign(ctx, g)
}

// After each step, members own the partitions that [simulation.Run] assigned to
// them.
func TestPlayEndsAsSimulated(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		topics := []strategy.Topic{{Name: "a", Partitions: rapid.Int32Range(1, 12).Draw(t, "a")}, {Name: "b", Partitions: rapid.Int32Range(1, 12).Draw(t, "b")}}
		s := &simulation.Scenario{Group: strategy.Group{Topics: topics, Members: simulation.NewMembers(nil, rapid.IntRange(1, 5).Draw(t, "members"))}}
		n, size := len(s.Group.Members), topics[0].Partitions
		for range rapid.IntRange(1, 4).Draw(t, "events") {
			switch kind := rapid.IntRange(0, 3).Draw(t, "event"); {
			case kind == 0:
				s.Events = append(s.Events, simulation.Join{Count: 1})
				n++
			case kind == 1 && n > 1 && len(s.Events) == 0:
				s.Events = append(s.Events, simulation.Leave{Members: []string{"member-1"}})
				n--
			case kind == 2:
				size += 20
				s.Events = append(s.Events, simulation.Grow{Topics: map[string]int32{"a": size}})
			default:
				capacity := rapid.Int32Range(0, 3).Draw(t, "capacity")
				s.Events = append(s.Events, simulation.Set{Members: []string{"member-*"}, Capacity: &capacity})
			}
		}
		protocol := rapid.SampledFrom([]Protocol{Eager, Cooperative, HandOver}).Draw(t, "protocol")
		var a strategy.Assignor = sticky.Assignor{}
		if protocol != Eager {
			a = strategy.Cooperative(a)
		}
		simulated := a
		if protocol == Cooperative {
			simulated = withoutPromises{a}
		}
		r, err := simulation.Run(t.Context(), s, "sticky", simulated)
		if err != nil {
			t.Fatal(err)
		}
		cfg := Config{Protocol: protocol, Seed: rapid.Uint64().Draw(t, "seed")}
		g, err := New(cfg, r.Steps[0].Group.Topics, a)
		if err != nil {
			t.Fatal(err)
		}
		var before *strategy.Group
		for i := range r.Steps {
			cost, err := g.Apply(t.Context(), difference(before, r.Steps[i].Group, false))
			if err != nil {
				t.Fatalf("step %d, %s: %v", i, r.Steps[i].Event, err)
			}
			if cost.Double != 0 || cost.Unowned < cost.LongestGap {
				t.Fatalf("step %d, %s costs %+v", i, r.Steps[i].Event, cost)
			}
			got := map[string][]strategy.TopicPartitions{}
			for _, m := range g.claims() {
				got[m.ID] = m.Owned
			}
			want := r.Steps[i].Assignment.Members
			if !sameOwners(got, want) {
				t.Fatalf("step %d, %s: members own %v, and the simulation says %v", i, r.Steps[i].Event, got, want)
			}
			before = r.Steps[i].Group
		}
	})
}

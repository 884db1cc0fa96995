package brokerassign

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

// changedGroup assigns a random group with the given assignor. It then adds a
// member, removes a member or grows a topic, and returns the changed group.
func changedGroup(t *testing.T, rng *rand.Rand, a strategy.Assignor, mixed bool) *strategy.Table {
	t.Helper()
	g := strategy.Group{}
	for i := range 1 + rng.IntN(5) {
		g.Topics = append(g.Topics, strategy.Topic{Name: fmt.Sprint("topic-", i), Partitions: 1 + rng.Int32N(24)})
	}
	member := func() strategy.Member {
		m := strategy.Member{ID: fmt.Sprintf("m%x", rng.Uint64())}
		for _, topic := range g.Topics {
			if !mixed || rng.IntN(3) > 0 {
				m.Topics = append(m.Topics, topic.Name)
			}
		}
		return m
	}
	for range 2 + rng.IntN(14) {
		g.Members = append(g.Members, member())
	}
	before, err := a.Assign(t.Context(), &g)
	if err != nil {
		t.Fatal(err)
	}
	for i := range g.Members {
		g.Members[i].Owned = before.Members[g.Members[i].ID]
	}
	switch rng.IntN(3) {
	case 0:
		g.Members = append(g.Members, member())
	case 1:
		g.Members = g.Members[1:]
	default:
		g.Topics[0].Partitions += 1 + rng.Int32N(12)
	}
	table, err := strategy.Tabulate(&g)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func TestConformance(t *testing.T) {
	for _, a := range []strategy.Assignor{Uniform{}, Range{}} {
		t.Run(a.Name(), func(t *testing.T) {
			strategytest.Options{Patience: time.Minute}.Run(t, func() strategy.Assignor { return a })
		})
	}
}

func TestUniformIsOptimalForEqualSubscriptions(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for range 500 {
		table := changedGroup(t, rng, Uniform{}, false)
		a, err := Uniform{}.Assign(t.Context(), table.Group)
		if err != nil {
			t.Fatal(err)
		}
		if m, err := table.Measure(&a); err != nil || m.Regret != 0 || m.Excess != 0 || m.Unassigned != 0 {
			t.Fatalf("%+v, %v for %+v", m, err, table.Group)
		}
	}
}

func TestRangeIgnoresRacks(t *testing.T) {
	a, err := Range{}.Assign(t.Context(), &strategy.Group{
		Topics: []strategy.Topic{{Name: "t", Partitions: 2, Racks: [][]string{{"west"}, {"east"}}}},
		Members: []strategy.Member{
			{ID: "a", Rack: "east", Topics: []string{"t"}}, {ID: "b", Rack: "west", Topics: []string{"t"}},
		},
	})
	if err != nil || !slices.Equal(a.Members["a"][0].Partitions, []int32{0}) {
		t.Errorf("%+v, %v; want partition 0 on member a", a.Members, err)
	}
}

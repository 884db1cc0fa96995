package advice

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/assignkit/assignkit/simulation"
	stickyassignor "github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// randomGroup has unequal capacities and subscriptions, and draining members.
func randomGroup(r *rand.Rand) *strategy.Group {
	g := &strategy.Group{}
	for i := range 1 + r.IntN(3) {
		g.Topics = append(g.Topics, strategy.Topic{Name: fmt.Sprint("t", i), Partitions: 1 + r.Int32N(12)})
	}
	for i := range 1 + r.IntN(4) {
		m := strategy.Member{ID: fmt.Sprint("m", i), Capacity: 1 + r.Int32N(3), Draining: r.IntN(6) == 0}
		for _, topic := range g.Topics {
			if r.IntN(4) > 0 {
				m.Topics = append(m.Topics, topic.Name)
			}
		}
		g.Members = append(g.Members, m)
	}
	return g
}

// The advice must work: per_topic leaves no topic that counts as lopsided.
func TestPerTopicLeavesNothingLopsided(t *testing.T) {
	lopsided := func(a stickyassignor.Assignor, g *strategy.Group) int {
		assignment, err := a.Assign(t.Context(), g)
		if err != nil {
			t.Fatal(err)
		}
		return len(lopsidedTopics(&simulation.Step{Group: g, Assignment: assignment}))
	}
	plain := 0
	for seed := range uint64(500) {
		g := randomGroup(rand.New(rand.NewPCG(seed, 0)))
		plain += lopsided(stickyassignor.Assignor{}, g)
		n := lopsided(stickyassignor.Assignor{PerTopic: true}, g)
		if n != 0 {
			t.Errorf("seed %d: lopsided topics with per_topic = %d, want 0", seed, n)
		}
	}
	if plain == 0 {
		t.Error("lopsided topics without per_topic = 0, want some")
	}
}

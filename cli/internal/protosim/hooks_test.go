package protosim

import (
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Sarama's sticky strategy knows the owners only from user data.
func TestHooksRun(t *testing.T) {
	create := func(*strategy.Member) (strategy.Assignor, error) {
		return strategy.Cooperative(saramagroup.Assignor(sarama.NewBalanceStrategySticky(), nil)), nil
	}
	shared, _ := create(nil)
	for _, p := range []Protocol{Eager, Cooperative, HandOver} {
		for _, a := range []strategy.Assignor{shared, simulation.PerMember(shared, create)} {
			if moved := movedByJoin(t, p, a); moved != 3 {
				t.Errorf("%s, %T: %d partitions moved, want 3", p, a, moved)
			}
		}
	}
}

func movedByJoin(t *testing.T, p Protocol, a strategy.Assignor) (moved int) {
	g, err := New(Config{Protocol: p}, []strategy.Topic{{Name: "t", Partitions: 12}}, a)
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close(t.Context())
	members := simulation.NewMembers(nil, 4)
	for i := range members {
		members[i].Topics = []string{"t"}
	}
	owners := map[strategy.TopicPartition]string{}
	for _, joining := range [][]strategy.Member{members[:3], members[3:]} {
		_, err := g.Apply(t.Context(), Change{Join: joining})
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range g.claims() {
			for partition := range callbacks.Each(m.Owned) {
				if was := owners[partition]; was != "" && was != m.ID {
					moved++
				}
				owners[partition] = m.ID
			}
		}
	}
	return moved
}

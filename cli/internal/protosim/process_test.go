package protosim

import (
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/sticky"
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

func TestPrepareGaps(t *testing.T) {
	const s = time.Second
	join, first := Change{Join: members(4, 5)}, []string{"m-0000"}
	for _, c := range []struct {
		name               string
		protocol           Protocol
		change             Change
		prepare, low, high time.Duration
	}{
		{"join", ZooKeeper, join, 30 * s, 30 * s, 40 * s},
		{"join", Eager, join, 30 * s, 30 * s, 34 * s},
		{"join", Cooperative, join, 30 * s, 30 * s, 34 * s},
		{"join", Consumer, join, 30 * s, 30 * s, 66 * s}, // a partition may wait for an earlier assign callback
		{"join", HandOver, join, 30 * s, 0, s / 5},
		{"longer than the rebalance timeout", HandOver, join, 90 * s, 0, s / 5},
		{"leave", HandOver, Change{Leave: first}, 3 * s, 0, s / 5},
		{"the leaving member gives up", HandOver, Change{Leave: first}, 30 * s, 20 * s, 24 * s},
		{"crash", HandOver, Change{Crash: first}, 30 * s, 72 * s, 79 * s},
	} {
		for seed := range uint64(5) {
			cfg := Config{Protocol: c.protocol, Prepare: c.prepare, Seed: seed}
			g, err := New(cfg, []strategy.Topic{{Name: "t", Partitions: 20}}, sticky.Assignor{})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := g.Apply(t.Context(), Change{Join: members(0, 4)}); err != nil {
				t.Fatal(err)
			}
			cost, err := g.Apply(t.Context(), c.change)
			if gap := cost.LongestGap; err != nil || gap < c.low || gap > c.high || cost.Double != 0 ||
				cost.Settle < c.prepare {
				t.Errorf("%s, %s, seed %d: %+v, %v", c.protocol, c.name, seed, cost, err)
			}
		}
	}
}

func TestPrepareDuringFailover(t *testing.T) {
	cfg, topics := Config{Protocol: HandOver, Prepare: 20 * time.Second}, []strategy.Topic{{Name: "t", Partitions: 12}}
	for _, phase := range Phases() {
		s, err := Failover(t.Context(), cfg, topics, sticky.Assignor{}, members(0, 4), Change{Join: members(4, 5)},
			phase, DefaultTakeover)
		if err != nil {
			t.Fatalf("%s: %v", phase, err)
		}
		if s.Cost.Double != 0 || s.Cost.LongestGap > time.Second || s.Cost.Settle < cfg.Prepare {
			t.Errorf("%s: %+v", phase, s.Cost)
		}
	}
}

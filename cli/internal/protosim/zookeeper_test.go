package protosim

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/strategy"
)

// Under ZooKeeper, one join makes all members stop consuming. The number of
// ZooKeeper operations grows quadratically with the group size.
func TestHerd(t *testing.T) {
	for n, operations := range map[int][2]int{100: {12_000, 16_000}, 200: {40_000, 48_000}} {
		g, err := New(Config{Protocol: ZooKeeper, Seed: 1}, []strategy.Topic{{Name: "t", Partitions: 1000}}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := g.Apply(t.Context(), Change{Join: members(0, n)}); err != nil {
			t.Fatal(err)
		}
		cost, err := g.Apply(t.Context(), Change{Join: members(n, n+1)})
		if err != nil || cost.Disturbed != n || cost.Requests < operations[0] || cost.Requests > operations[1] {
			t.Errorf("%d members: %+v, %v", n, cost, err)
		}
	}
}

// With slow watches or stale reads, a member can run out of retries. The other
// members do not notice, so its partitions stay unowned.
func TestGivingUp(t *testing.T) {
	for name, cfg := range map[string]Config{
		"slow watches": {Watch: 6 * time.Second, Backoff: 500 * time.Millisecond},
		"stale reads":  {Stale: 5 * time.Second},
	} {
		gaveUp, orphaned := 0, 0
		for seed := range uint64(20) {
			cfg.Protocol, cfg.Seed = ZooKeeper, seed
			g, err := New(cfg, []strategy.Topic{{Name: "t", Partitions: 100}}, nil)
			if err != nil {
				t.Fatal(err)
			}
			for _, c := range []Change{{Join: members(0, 20)}, {Join: members(20, 22)}, {Leave: []string{members(3, 4)[0].ID}}} {
				cost, err := g.Apply(t.Context(), c)
				if err != nil {
					t.Fatal(err)
				}
				gaveUp += cost.GaveUp
				orphaned += cost.Orphaned
			}
		}
		if gaveUp == 0 || orphaned == 0 {
			t.Errorf("%s: %d members gave up, %d partitions are with nobody", name, gaveUp, orphaned)
		}
	}
}

// No partition ever has two owners. If no read is stale and no member runs out
// of retries, every partition ends with exactly one owner.
func TestRegistry(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		cfg := Config{Protocol: ZooKeeper, Seed: rapid.Uint64().Draw(t, "seed")}
		if rapid.Bool().Draw(t, "stale") {
			cfg.Stale = 2 * time.Second
		}
		partitions := rapid.Int32Range(1, 30).Draw(t, "partitions")
		g, err := New(cfg, []strategy.Topic{{Name: "t", Partitions: partitions}}, nil)
		if err != nil {
			t.Fatal(err)
		}
		n := rapid.IntRange(1, 6).Draw(t, "members")
		from := 0
		changes := []Change{{Join: members(0, n)}}
		for range rapid.IntRange(0, 4).Draw(t, "changes") {
			switch rapid.IntRange(0, 3).Draw(t, "change") {
			case 0:
				changes = append(changes, Change{Join: members(n, n+2)})
				n += 2
			case 1, 2:
				if from < n {
					gone := []string{members(from, from+1)[0].ID}
					if rapid.Bool().Draw(t, "crash") {
						changes = append(changes, Change{Crash: gone})
					} else {
						changes = append(changes, Change{Leave: gone})
					}
					from++
				}
			default:
				partitions += 5
				changes = append(changes, Change{Topics: []strategy.Topic{{Name: "t", Partitions: partitions}}})
			}
		}
		for _, c := range changes {
			cost, err := g.Apply(t.Context(), c)
			if err != nil || cost.Double != 0 || cost.LongestGap > cost.Unowned {
				t.Fatalf("%+v: %+v, %v", c, cost, err)
			}
			owned, of := 0, map[int32]bool{}
			for _, m := range g.claims() {
				for _, tp := range m.Owned {
					for _, p := range tp.Partitions {
						owned++
						of[p] = true
					}
				}
			}
			if owned != len(of) || cfg.Stale == 0 && cost.GaveUp == 0 && len(g.claims()) > 0 && cost.Orphaned > 0 {
				t.Fatalf("%+v: %d nodes for %d partitions, %+v", c, owned, len(of), cost)
			}
		}
	})
}

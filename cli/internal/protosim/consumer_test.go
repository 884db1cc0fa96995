package protosim

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// TestServerCosts checks the cost of a join against a formula. Each moving
// partition waits for its new owner's next heartbeat.
func TestServerCosts(t *testing.T) {
	const (
		n     = 100
		moved = 9.0
		seeds = 60
	)
	unowned := 0.0
	for seed := range uint64(seeds) {
		g, err := New(Config{Protocol: Consumer, Seed: seed}, []strategy.Topic{{Name: "t", Partitions: 1000}}, sticky.Assignor{})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := g.Apply(t.Context(), Change{Join: members(0, n)}); err != nil {
			t.Fatal(err)
		}
		cost, err := g.Apply(t.Context(), Change{Join: members(n, n+1)})
		if err != nil || cost.Rounds != 1 || cost.Disturbed != moved || cost.Double != 0 {
			t.Fatalf("%+v, %v", cost, err)
		}
		unowned += cost.Unowned.Seconds() / seeds
	}
	want := moved * (5.0/2 + 0.1 + 1.5*0.002 + 0.005)
	t.Logf("%.3f partition-seconds, by the model %.3f", unowned, want)
	if unowned < want*0.9 || unowned > want*1.1 {
		t.Errorf("%.3f partition-seconds with nobody, want %.3f", unowned, want)
	}
}

// After any sequence of changes, each subscribed partition has one owner. No
// partition ever has two owners.
func TestServerSettles(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		seed, poll := rapid.Uint64().Draw(t, "seed"), rapid.SampledFrom([]time.Duration{0, 700 * time.Millisecond}).Draw(t, "poll")
		partitions := rapid.Int32Range(1, 30).Draw(t, "partitions")
		n := rapid.IntRange(1, 6).Draw(t, "members")
		from := 0
		changes := []Change{{Join: members(0, n)}}
		for range rapid.IntRange(0, 5).Draw(t, "changes") {
			switch rapid.IntRange(0, 4).Draw(t, "change") {
			case 0:
				changes = append(changes, Change{Join: members(n, n+2)})
				n += 2
			case 1, 2:
				if from < n {
					gone := []string{members(from, from+1)[0].ID}
					c := Change{Leave: gone}
					if rapid.Bool().Draw(t, "crash") {
						c = Change{Crash: gone}
					}
					changes = append(changes, c)
					from++
				}
			case 3:
				if from < n {
					set := members(from, from+1)
					set[0].Topics = nil
					changes = append(changes, Change{Set: set})
				}
			default:
				partitions += rapid.Int32Range(-3, 5).Draw(t, "more")
				partitions = max(1, partitions)
				changes = append(changes, Change{Topics: []strategy.Topic{{Name: "t", Partitions: partitions}}})
			}
		}
		enacted := func() (costs []Cost, last []strategy.Member) {
			g, err := New(Config{Protocol: Consumer, Seed: seed, Poll: poll}, []strategy.Topic{{Name: "t", Partitions: changes[0].partitions(partitions, changes)}}, nil)
			if err != nil {
				t.Fatal(err)
			}
			for _, c := range changes {
				cost, err := g.Apply(t.Context(), c)
				if err != nil || cost.Double != 0 || cost.LongestGap > cost.Unowned || cost.Orphaned != 0 {
					t.Fatalf("%+v: %+v, %v", c, cost, err)
				}
				costs = append(costs, cost)
			}
			return costs, g.claims()
		}
		costs, last := enacted()
		again, _ := enacted()
		for i := range costs {
			if costs[i] != again[i] {
				t.Fatalf("change %d costs %+v, and then %+v", i, costs[i], again[i])
			}
		}
		owned, readers := map[int32]int{}, 0
		for _, m := range last {
			readers += len(m.Topics)
			for _, tp := range m.Owned {
				for _, p := range tp.Partitions {
					owned[p]++
				}
			}
		}
		for p := range partitions {
			if readers > 0 && owned[p] != 1 || readers == 0 && owned[p] != 0 {
				t.Fatalf("%d of %d partitions: %d has %d owners", len(owned), partitions, p, owned[p])
			}
		}
	})
}

// partitions returns the initial partition count. It equals the final count,
// unless a change alters the topics.
func (c *Change) partitions(last int32, changes []Change) int32 {
	for i := range changes {
		if len(changes[i].Topics) > 0 {
			return 7
		}
	}
	return last
}

package protosim

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func members(from, to int) []strategy.Member {
	var list []strategy.Member
	for i := from; i < to; i++ {
		list = append(list, strategy.Member{ID: fmt.Sprintf("m-%04d", i), Topics: []string{"t"}})
	}
	return list
}

// TestJoinCosts checks the cost of a join against formulas, for 100 members
// with random heartbeat phases. Under [Eager], all partitions pause until the
// last member's heartbeat. Under [Cooperative], moving partitions pause until a
// second heartbeat. Under [HandOver], moving partitions pause only for the
// callbacks.
func TestJoinCosts(t *testing.T) {
	const (
		partitions = 1000.0
		n          = 100.0
		moved      = 9.0
	)
	h := 3.0
	r := 0.1
	rho := 0.002
	start := 0.005
	for p, want := range map[Protocol]float64{
		Eager:       partitions * (h*(n/(n+1)-0.5) + r + 3*rho + start),
		Cooperative: moved * (h + r + 3*rho + start), // the first members to rejoin determine the delay
		HandOver:    moved * (r + 3*rho + start),
	} {
		unowned := 0.0
		const seeds = 20
		for seed := range uint64(seeds) {
			g, err := New(Config{Protocol: p, Seed: seed}, []strategy.Topic{{Name: "t", Partitions: partitions}}, sticky.Assignor{})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := g.Apply(t.Context(), Change{Join: members(0, n)}); err != nil {
				t.Fatal(err)
			}
			cost, err := g.Apply(t.Context(), Change{Join: members(n, n+1)})
			if err != nil || cost.Double != 0 {
				t.Fatalf("%s: %+v, %v", p, cost, err)
			}
			unowned += cost.Unowned.Seconds() / seeds
		}
		t.Logf("%s: %.3f partition-seconds, by the model %.3f", p, unowned, want)
		if unowned < want*0.9 || unowned > want*1.1 {
			t.Errorf("%s: %.3f partition-seconds with nobody, want %.3f", p, unowned, want)
		}
	}
}

func BenchmarkJoin(b *testing.B) {
	for _, p := range Protocols() {
		b.Run(string(p), func(b *testing.B) {
			for b.Loop() {
				g, err := New(Config{Protocol: p, Seed: 1}, []strategy.Topic{{Name: "t", Partitions: 10_000}}, sticky.Assignor{})
				if err != nil {
					b.Fatal(err)
				}
				for _, c := range []Change{{Join: members(0, 1000)}, {Join: members(1000, 1001)}} {
					if _, err := g.Apply(b.Context(), c); err != nil {
						b.Fatal(err)
					}
				}
			}
		})
	}
}

func BenchmarkDeploy(b *testing.B) {
	for _, p := range []Protocol{Eager, Cooperative, HandOver} {
		b.Run(string(p), func(b *testing.B) {
			for b.Loop() {
				g, err := New(Config{Protocol: p, Seed: 1}, []strategy.Topic{{Name: "t", Partitions: 1_000}}, sticky.Assignor{})
				if err != nil {
					b.Fatal(err)
				}
				if _, err := g.Apply(b.Context(), Change{Join: members(0, 100)}); err != nil {
					b.Fatal(err)
				}
				for i := range 100 {
					for _, c := range []Change{{Leave: []string{members(i, i+1)[0].ID}}, {Join: members(100+i, 101+i)}} {
						if _, err := g.Apply(b.Context(), c); err != nil {
							b.Fatal(err)
						}
					}
				}
			}
		})
	}
}

func TestConflictingTimingsAreRefusedAfterLittleWork(t *testing.T) {
	const size = 30
	for name, cfg := range map[string]Config{
		"slow revoke":  {Protocol: Eager, Rebalance: 50 * time.Millisecond, Revoke: time.Second},
		"slow leader":  {Protocol: Cooperative, Plan: 2 * time.Minute},
		"slow network": {Protocol: HandOver, RoundTrip: 50 * time.Second},
	} {
		g, err := New(cfg, []strategy.Topic{{Name: "t", Partitions: 2 * size}}, sticky.Assignor{})
		if err != nil {
			t.Fatal(err)
		}

		_, err = g.Apply(t.Context(), Change{Join: members(0, size)})
		if err == nil {
			_, err = g.Apply(t.Context(), Change{Join: members(size, size+1)})
		}

		requests := g.simulator.(*classic).requests
		if !errors.Is(err, ErrUnsettled) || requests > 300*size {
			t.Errorf("%s: Apply() = %v after %d requests, want ErrUnsettled within %d", name, err, requests, 300*size)
		}
	}
}

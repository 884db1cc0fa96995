package sticky_test

import (
	"context"
	"testing"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// BenchmarkAssign measures a whole Assign call, including the conversion
// between names and the solver's indexes.
func BenchmarkAssign(b *testing.B) {
	shapes := []bench.Shape{
		{Topics: 1000, Partitions: 1000, Members: 5000, Subscriptions: bench.Equal},
		{Topics: 100, Partitions: 100, Members: 100, Subscriptions: bench.Half},
		{Topics: 1000, Partitions: 50, Members: 500, Subscriptions: bench.Nested},
		{Topics: 1000, Partitions: 100, Members: 1000, Subscriptions: bench.Half},
		{Topics: 1000, Partitions: 100, Members: 1000, Subscriptions: bench.Half, Capacities: 4},
	}

	for _, s := range shapes {
		for _, phase := range phases {
			b.Run(s.String()+"/step="+phase, func(b *testing.B) {
				g, err := s.Group(b.Context(), phase, sticky.Assignor{})
				if err != nil {
					b.Fatal(err)
				}

				b.ReportAllocs()
				var stopped string
				for b.Loop() {
					a, err := sticky.Assignor{}.Assign(context.Background(), g)
					if err != nil {
						b.Fatal(err)
					}
					stopped = a.Stopped
				}

				if stopped != "" {
					b.Fatalf("Stopped = %q, want the solver to finish", stopped)
				}
				perCall := float64(b.Elapsed().Nanoseconds()) / float64(b.N)
				b.ReportMetric(perCall/float64(s.Topics*s.Partitions), "ns/partition")
			})
		}
	}
}

// BenchmarkCooperative measures a whole cooperative round, including
// withholding.
func BenchmarkCooperative(b *testing.B) {
	s := bench.Shape{Topics: 1000, Partitions: 1000, Members: 5000, Subscriptions: bench.Equal}
	g, err := s.Group(b.Context(), "join", sticky.Assignor{})
	if err != nil {
		b.Fatal(err)
	}
	a := strategy.Cooperative(sticky.Assignor{})

	b.ReportAllocs()
	for b.Loop() {
		if _, err := a.Assign(context.Background(), g); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkGrid measures the groups of [bench.Grid] at different kinds of
// rebalance, with both the eager and the cooperative protocol.
func BenchmarkGrid(b *testing.B) {
	for _, s := range bench.Grid() {
		for _, phase := range phases[:len(phases)-1] {
			g, err := s.Group(b.Context(), phase, sticky.Assignor{})
			if err != nil {
				b.Fatal(err)
			}

			for _, a := range []strategy.Assignor{sticky.Assignor{}, strategy.Cooperative(sticky.Assignor{})} {
				b.Run(s.String()+"/step="+phase+"/"+a.Name(), func(b *testing.B) {
					b.ReportAllocs()
					for b.Loop() {
						if _, err := a.Assign(context.Background(), g); err != nil {
							b.Fatal(err)
						}
					}
				})
			}
		}
	}
}

// phases lists the phases of [bench.Shape.Group].
var phases = []string{"fresh", "stable", "join", "join-many", "leave", "leave-many", "growth", "arbitrary"}

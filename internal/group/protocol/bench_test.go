package protocol_test

import (
	"context"
	"testing"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// BenchmarkLeader measures the leader's decoding and encoding, with owned
// partitions in the subscriptions.
func BenchmarkLeader(b *testing.B) { shapes(b, protocol.CooperativeStickyName) }

// BenchmarkLeaderSticky is like BenchmarkLeader, with owned partitions in the
// user data.
func BenchmarkLeaderSticky(b *testing.B) { shapes(b, protocol.StickyName) }

func shapes(b *testing.B, name string) {
	for _, s := range []bench.Shape{
		{Topics: 1000, Partitions: 1000, Members: 5000, Subscriptions: bench.Equal},
		{Topics: 1000, Partitions: 100, Members: 1000, Subscriptions: bench.Half},
	} {
		b.Run(s.String(), func(b *testing.B) {
			g, err := s.Group(b.Context(), "join", sticky.Assignor{})
			if err != nil {
				b.Fatal(err)
			}
			leader(b, g, name)
		})
	}
}

func leader(b *testing.B, g *strategy.Group, name string) {
	members := protocol.Joined(b, g, name)
	join := protocol.DecodeJoin(name, members)
	decoded := join.Group(g.Name, g.Generation, g.Leader, g.Topics)
	answer, err := sticky.Assignor{}.Assign(context.Background(), decoded)
	if err != nil {
		b.Fatal(err)
	}
	b.Run("decode", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			protocol.DecodeJoin(name, members).Group(g.Name, g.Generation, g.Leader, g.Topics)
		}
	})
	b.Run("assign", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if _, err := (sticky.Assignor{}).Assign(context.Background(), decoded); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("encode", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if _, err := join.EncodeAssignments(g.Generation, &answer, nil); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("whole", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			j := protocol.DecodeJoin(name, members)
			a, err := sticky.Assignor{}.Assign(context.Background(), j.Group(g.Name, g.Generation, g.Leader, g.Topics))
			if err != nil {
				b.Fatal(err)
			}
			if _, err := j.EncodeAssignments(g.Generation, &a, nil); err != nil {
				b.Fatal(err)
			}
		}
	})
}

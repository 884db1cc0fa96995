package main

import (
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// BenchmarkPerTopic compares sticky?per_topic with franz-go's sticky, for 200
// members and 10,000 partitions. Both are cooperative and take turns.
func BenchmarkPerTopic(b *testing.B) {
	var cases []Case
	for _, topics := range []int{10, 100, 500} {
		for _, subscriptions := range []bench.Subscriptions{bench.Equal, bench.Half} {
			shape := bench.Shape{
				Topics: topics, Partitions: 10_000 / topics, Members: 200, Subscriptions: subscriptions,
			}
			cases = append(cases, each(shape, "fresh", "join", "leave")...)
		}
	}
	for _, c := range cases {
		b.Run(c.String(), func(b *testing.B) { comparePerTopic(b, c) })
	}
}

func comparePerTopic(b *testing.B, c Case) {
	peers := []Peer{
		ourPeer(strategy.Cooperative(sticky.Assignor{PerTopic: true})),
		franzPeer(kgo.CooperativeStickyBalancer(), false),
	}
	g, err := c.Shape.Group(b.Context(), c.Phase, sticky.Assignor{PerTopic: true})
	if err != nil {
		b.Fatal(err)
	}
	fastest := []time.Duration{math.MaxInt64, math.MaxInt64}
	for b.Loop() {
		for i := range peers {
			e := examination{peer: &peers[i], limits: gridLimits}
			_, took, err := e.call(b.Context(), g)
			if err != nil {
				b.Fatal(err)
			}
			fastest[i] = min(fastest[i], took)
		}
	}
	b.ReportMetric(float64(fastest[0]), "ns/op")
	b.ReportMetric(float64(fastest[0])/float64(fastest[1]), "x-franz-go")
}

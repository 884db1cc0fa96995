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
	a := strategy.Cooperative(sticky.Assignor{PerTopic: true})
	g, err := c.Shape.Group(b.Context(), c.Phase, sticky.Assignor{PerTopic: true})
	if err != nil {
		b.Fatal(err)
	}
	our, their := time.Duration(math.MaxInt64), time.Duration(math.MaxInt64)
	for b.Loop() {
		_, took, err := assignOurs(b.Context(), a, g)
		if err != nil {
			b.Fatal(err)
		}
		our = min(our, took)
		call, err := prepareFranz(kgo.CooperativeStickyBalancer(), g, false)
		if err != nil {
			b.Fatal(err)
		}
		_, took, err = call(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		their = min(their, took)
	}
	b.ReportMetric(float64(our), "ns/op")
	b.ReportMetric(float64(our)/float64(their), "x-franz-go")
}

package rules_test

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// benchGroup returns a group with 500 members and 20 topics of 500 partitions
// each. It includes labels, racks and weights.
func benchGroup(b *testing.B) *strategy.Table {
	b.Helper()
	const (
		topics     = 20
		partitions = 500
		members    = 500
	)

	g := &strategy.Group{Name: "g"}
	var names []string
	for i := range topics {
		t := strategy.Topic{Name: fmt.Sprintf("signals.logs.tenant%02d", i), Partitions: partitions}
		for p := range partitions {
			t.Weights = append(t.Weights, float64(1+p*p%97))
			t.Racks = append(t.Racks, []string{string(rune('a' + p%3)), string(rune('a' + (p+1)%3))})
		}
		names = append(names, t.Name)
		g.Topics = append(g.Topics, t)
	}

	for i := range members {
		g.Members = append(g.Members, strategy.Member{
			ID: fmt.Sprintf("m%03d", i), Topics: names, Rack: string(rune('a' + i%3)),
			Labels: map[string]string{
				"tier": []string{"gold", "silver"}[i%2], "cpu": strconv.Itoa(2 + i%7), "pod": strconv.Itoa(i),
			},
		})
	}

	t, err := strategy.Tabulate(g)
	if err != nil {
		b.Fatal(err)
	}
	return t
}

// BenchmarkEvaluate measures rule evaluation per member and partition, without
// the solver.
func BenchmarkEvaluate(b *testing.B) {
	t := benchGroup(b)
	cases := []struct {
		name   string
		config rules.Config
	}{
		{
			name: "sees=topic",
			config: rules.Config{
				Eligible: `member.labels.tier == "gold" || partition.topic != "signals.logs.tenant03"`,
			},
		},
		{name: "sees=racks", config: rules.Config{Eligible: `member.rack in partition.racks`}},
		{
			name:   "sees=number",
			config: rules.Config{Eligible: `member.labels.tier == "gold" || partition.number % 10 != 0`},
		},
		{
			name:   "sees=all",
			config: rules.Config{Eligible: `member.id != "m007" || partition.number > 3`},
		},
		{
			name:   "sees=range",
			config: rules.Config{Eligible: `number(member.labels, "cpu", 1) in 2..4 || partition.weight in 1..9`},
		},
		{name: "sees=prefer", config: rules.Config{Prefer: `member.rack in partition.racks ? 1 : 0`}},
		{
			name:   "sees=no-member",
			config: rules.Config{Weight: `partition.lag + 1`, Together: `partition.number`},
		},
	}

	for _, c := range cases {
		b.Run(c.name, func(b *testing.B) {
			a := mustNew(b, c.config)
			for b.Loop() {
				if err := rules.Evaluate(b.Context(), a, t); err != nil {
					b.Fatal(err)
				}
			}

			perCall := float64(b.Elapsed().Nanoseconds()) / float64(b.N)
			b.ReportMetric(perCall/float64(t.Len()*len(t.Group.Members)), "ns/pair")
		})
	}
}

// BenchmarkAssign measures a group's first assignment.
func BenchmarkAssign(b *testing.B) {
	g := benchGroup(b).Group
	a := mustNew(b, rules.Config{
		Eligible: `member.labels.tier == "gold" || partition.topic != "signals.logs.tenant03"`,
		Weight:   `partition.lag + 1`,
		Capacity: `number(member.labels, "cpu", 1)`,
	})

	for b.Loop() {
		if _, err := a.Assign(b.Context(), g); err != nil {
			b.Fatal(err)
		}
	}
}

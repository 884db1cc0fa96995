package rules_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

var byActive = sticky.ClassFunc(func(topic *strategy.Topic) []float64 { return topic.Signals[strategy.SignalActive] })

// The tests of sticky compare its Spread with brute force.
func TestSpreadAssignsAndIsJudgedAsSticky(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g, config := drawConstrained(t, 8)
		for i := range g.Topics {
			n := int(g.Topics[i].Partitions)
			values := rapid.SliceOfN(rapid.SampledFrom([]float64{0, 1}), n, n).Draw(t, "active")
			if rapid.IntRange(0, 5).Draw(t, "measured") > 0 {
				g.Topics[i].Signals = map[string][]float64{"active": values, "rate": values, "lag": values}
			}
		}
		config.Together = ""
		config.Capacity = rapid.SampledFrom([]string{"", "member.capacity"}).Draw(t, "capacity")
		config.Spread = rapid.SampledFrom([]string{
			"partition.active", "not partition.active", "partition.signals.active", `partition.active ? "a" : "b"`,
			"partition.rate > 0.5", "partition.lag > 0", "let hot = partition.active; hot && partition.count > 0",
			"any([1, 2], partition.active)",
		}).Draw(t, "spread")
		policy := mustNewRapid(t, config)
		inGo := sticky.Assignor{Within: policy, Spread: byActive}

		got, err := policy.Assign(t.Context(), g)
		if err != nil {
			t.Fatalf("Assign() = %v, want no error", err)
		}

		want, err := inGo.Assign(t.Context(), g)
		if err != nil || !reflect.DeepEqual(got.Members, want.Members) || got.Stopped != want.Stopped {
			t.Fatalf("Assign() = %+v, want sticky's %+v (%v)", got, want, err)
		}
		table, err := strategy.Tabulate(g)
		if err != nil {
			t.Fatalf("Tabulate() = %v, want no error", err)
		}
		metrics, err := table.MeasureFor(t.Context(), policy, &got)
		p := metrics.Policy
		if err != nil || p.Balances != "classes" || p.Known != (got.Stopped == "") || p.Known && p.Regret > 0 ||
			p.Known && p.Excess > 0 {
			t.Fatalf("MeasureFor() = %+v, %v, want classes without regret and excess, if all are known", p, err)
		}
	})
}

func TestTopicThatNoMemberMayOwnNeedsNoClasses(t *testing.T) {
	policy := mustNew(t, rules.Config{Eligible: `partition.topic != "t0"`, Spread: "partition.active"})
	g := tiered(2, []int32{1, 1}, []int32{4, 0})
	g.Topics[1].Signals = map[string][]float64{"active": {1, 1, 0, 0}}
	table, err := strategy.Tabulate(g)
	if err != nil {
		t.Fatalf("Tabulate() = %v, want no error", err)
	}

	for _, a := range []strategy.Assignor{policy, sticky.Assignor{Within: policy, Spread: byActive}} {
		got, err := a.Assign(t.Context(), g)
		if err != nil || got.Stopped != "" || strategy.Count(got.Members["m001"]) != 2 {
			t.Errorf("%s: Assign() = %+v, %v, want a complete, even result", a.Name(), got, err)
		}

		metrics, err := table.MeasureFor(t.Context(), a, &got)
		if err != nil || !metrics.Policy.Known {
			t.Errorf("%s: MeasureFor() = %+v, %v, want a known optimum", a.Name(), metrics.Policy, err)
		}
	}
}

func TestSpreadWithoutItsSignal(t *testing.T) {
	for name, c := range map[string]struct {
		spread string
		want   []int
	}{
		"active":       {spread: "partition.active", want: []int{3, 6, 3}},
		"rate":         {spread: "partition.rate > 10", want: []int{3, 6, 3}},
		"own signal":   {spread: "partition.signals.tenant", want: []int{3, 6, 3}},
		"default":      {spread: "partition.active ?? true", want: []int{4, 4, 4}},
		"skipped read": {spread: `partition.topic == "other" && partition.active`, want: []int{4, 4, 4}},
	} {
		var log bytes.Buffer
		policy, err := rules.New(rules.Config{
			Name: "ring", Spread: c.spread, Logger: slog.New(slog.NewTextHandler(&log, nil)),
		})
		if err != nil {
			t.Fatal(err)
		}
		g := tiered(1, []int32{1, 1, 1}, []int32{6, 6, 0})

		answer, err := policy.Assign(t.Context(), g)

		var counts []int
		for _, m := range g.Members {
			counts = append(counts, strategy.Count(answer.Members[m.ID]))
		}
		warned := strings.Contains(log.String(), "its classes are not spread")
		if err != nil || !slices.Equal(counts, c.want) || warned != (c.want[2] == 3) {
			t.Errorf("%s: got %v, %v and the log %q, want %v, and a warning if the classes are unknown",
				name, counts, err, &log, c.want)
		}
	}
}

// Each old member's mix of classes must survive a deploy during an outage.
func TestSpreadWithoutItsSignalHandsALeaversPartitionsToTheNewcomer(t *testing.T) {
	g := tiered(1, []int32{1, 1, 1, 1}, []int32{4, 4, 4, 0})
	left := g.Members[0].Owned
	g.Members[0].Draining = true

	answer, err := mustNew(t, rules.Config{Spread: "partition.active"}).Assign(t.Context(), g)

	if got := answer.Members["m003"]; err != nil || !reflect.DeepEqual(got, left) {
		t.Errorf("the newcomer gets %v (%v), want %v", got, err, left)
	}
}

func TestSpreadRefusesOtherRulesByName(t *testing.T) {
	for line, want := range map[string]string{
		"weight: 2":                  "weight: cannot be combined with spread",
		"prefer: 1":                  "prefer: cannot be combined with spread",
		"together: partition.number": "together: cannot be combined with spread",
		"limit: 3":                   "limit: cannot be combined with spread",
		"balance: load":              "spread: cannot be combined with balance: load",
		"options: {per_topic: true}": "per_topic: cannot be combined with spread",
		"options: {locality: true}":  "locality: cannot be combined with spread",
		"options: {host: pod}":       "host: cannot be combined with spread",
		"options: {tolerance: 0.1}":  "tolerance: cannot be combined with spread",
		"options: {hysteresis: 0.1}": "hysteresis: cannot be combined with spread",
		"options: {max_moves: 1}":    "max_moves: cannot be combined with spread",
	} {
		_, err := rules.Parse("ring.yaml", []byte("name: ring\nspread: partition.active\n"+line))

		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with %s: error = %v, want one with %q", line, err, want)
		}
	}
}

func TestSpreadRefusesAClassForEachPartition(t *testing.T) {
	for spread, want := range map[string]string{
		"partition.rate":       "as in partition.rate > 100",
		"partition.lag":        "as in partition.lag > 100",
		"partition.number":     "a class of its own",
		"partition.number / 4": "int(partition.number / 4)",
		"member.rack":          "member",
	} {
		_, err := rules.New(rules.Config{Name: "ring", Spread: spread})

		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("New(%s) = %v, want an error with %q", spread, err, want)
		}
	}
}

// BenchmarkSpread reports the time of spread as a multiple of that of per_topic.
// The two take turns, and each starts from an assignment of its own.
func BenchmarkSpread(b *testing.B) {
	perTopic := mustNew(b, rules.Config{PerTopic: true})
	for _, shape := range []bench.Shape{
		{Topics: 20, Partitions: 50, Members: 100, Skewed: true, Subscriptions: bench.Equal},
		{Topics: 200, Partitions: 50, Members: 1_000, Skewed: true, Subscriptions: bench.Equal},
		{Topics: 20, Partitions: 50, Members: 100, Skewed: true, Subscriptions: bench.Half},
		{Topics: 200, Partitions: 50, Members: 1_000, Skewed: true, Subscriptions: bench.Half},
		{Topics: 1, Partitions: 1_000, Members: 100, Subscriptions: bench.Equal},
		{Topics: 1, Partitions: 10_000, Members: 1_000, Subscriptions: bench.Equal},
	} {
		for _, c := range []struct {
			name             string
			spread, perTopic strategy.Assignor
		}{
			{name: "sticky", spread: sticky.Assignor{Spread: byActive}, perTopic: sticky.Assignor{PerTopic: true}},
			{name: "active", spread: mustNew(b, rules.Config{Spread: "partition.active"}), perTopic: perTopic},
			{name: "rate", spread: mustNew(b, rules.Config{Spread: "partition.rate > 900"}), perTopic: perTopic},
		} {
			b.Run(fmt.Sprintf("%s/by=%s", shape, c.name), func(b *testing.B) {
				compareJoins(b, shape, strategy.Cooperative(c.spread), strategy.Cooperative(c.perTopic))
			})
		}
	}
}

func compareJoins(b *testing.B, shape bench.Shape, assignors ...strategy.Assignor) {
	b.Helper()
	groups := []*strategy.Group{afterJoin(b, shape, assignors[0]), afterJoin(b, shape, assignors[1])}
	fastest := []time.Duration{math.MaxInt64, math.MaxInt64}
	for b.Loop() {
		for i, a := range assignors {
			start := time.Now()
			answer, err := a.Assign(b.Context(), groups[i])
			if err != nil || answer.Stopped != "" {
				b.Fatalf("Assign() stopped at %q with %v, want a complete result", answer.Stopped, err)
			}
			fastest[i] = min(fastest[i], time.Since(start))
		}
	}
	b.ReportMetric(fastest[0].Seconds()*1000, "ms")
	b.ReportMetric(float64(fastest[0])/float64(fastest[1]), "x-per_topic")
}

// afterJoin returns a group that the assignor has settled, and a new member.
// A tenth of the partitions are active and have a rate above 900.
func afterJoin(b *testing.B, shape bench.Shape, a strategy.Assignor) *strategy.Group {
	b.Helper()
	g, err := shape.Group(b.Context(), "fresh", sticky.Assignor{})
	if err != nil {
		b.Fatal(err)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for i := range g.Topics {
		signals := map[string][]float64{}
		for range g.Topics[i].Partitions {
			rate := 1000 * random.Float64()
			signals["rate"] = append(signals["rate"], rate)
			signals["active"] = append(signals["active"], math.Floor(rate/900))
		}
		g.Topics[i].Signals = signals
	}

	before := *g
	before.Members = g.Members[1:]
	answer, err := a.Assign(b.Context(), &before)
	if err != nil {
		b.Fatal(err)
	}
	for m := range g.Members {
		g.Members[m].Owned = answer.Members[g.Members[m].ID]
	}
	return g
}

package rules_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

// quiet discards log output.
var quiet = slog.New(slog.NewTextHandler(io.Discard, nil))

func mustNew(t testing.TB, c rules.Config) *rules.Assignor {
	t.Helper()
	if c.Name == "" {
		c.Name = "test"
	}
	if c.Logger == nil {
		c.Logger = quiet
	}
	a, err := rules.New(c)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func TestContract(t *testing.T) {
	tune.Slow(t)
	t.Parallel()

	// The solver may take about a second, and longer under the race detector.
	options := strategytest.Options{Patience: time.Minute}

	cooperative := map[string]rules.Config{
		"weights": {Weight: `partition.lag + 1`},
		"signals": {
			Weight:   `partition.lag + partition.signals.depth`,
			Capacity: `number(member.signals, "cpu", 1) + member.uptime`,
			Eligible: `partition.active || member.rack == partition.leader_rack || true`,
		},
		"all": {
			Weight:   `partition.lag + 1`,
			Capacity: `number(member.labels, "cpu", 1)`,
			Prefer:   `member.rack in partition.racks ? 1 : 0`,
		},
		"together": {Together: `partition.number`},
	}
	for name, c := range cooperative {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			options.Run(t, func() strategy.Assignor { return strategy.Cooperative(mustNew(t, c)) })
		})
	}

	// As Config documents, a cooperative group may need several rounds with
	// these rules.
	eagerOnly := map[string]rules.Config{
		"strict": {Weight: `partition.number`, Tolerance: -1, Hysteresis: -1},
		"few":    {Weight: `partition.weight`, MaxMoves: 2},
	}
	for name, c := range eagerOnly {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			options.Run(t, func() strategy.Assignor { return mustNew(t, c) })
		})
	}

	// These rules leave partitions unassigned.
	constrained := rules.Config{Eligible: `partition.number % 3 != 1 || member.rack != ""`, Limit: `2`}
	lenient := strategytest.Options{Ineligible: true, Limit: true, Patience: time.Minute}
	lenient.Run(t, func() strategy.Assignor { return strategy.Cooperative(mustNew(t, constrained)) })
}

// drawGroup generates a random group.
func drawGroup(t *rapid.T) *strategy.Group {
	g := &strategy.Group{Name: "g", Generation: 8}
	for _, name := range []string{"t", "u", "v"}[:rapid.IntRange(1, 3).Draw(t, "topics")] {
		topic := strategy.Topic{Name: name, Partitions: rapid.Int32Range(0, 12).Draw(t, "partitions")}
		if rapid.Bool().Draw(t, "racks") {
			racks := rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"c", "b", "a"}), 0, 2, rapid.ID)
			for range topic.Partitions {
				topic.Racks = append(topic.Racks, racks.Draw(t, "racks"))
			}
		}
		g.Topics = append(g.Topics, topic)
	}

	for i := range rapid.IntRange(1, 6).Draw(t, "members") {
		m := strategy.Member{
			ID:         fmt.Sprintf("m%d", i),
			Generation: rapid.Int32Range(-1, 2).Draw(t, "generation"),
			Rack:       rapid.SampledFrom([]string{"", "a", "b"}).Draw(t, "rack"),
			Capacity:   rapid.Int32Range(0, 4).Draw(t, "capacity"),
			Draining:   rapid.IntRange(0, 4).Draw(t, "draining") == 0,
		}
		if rapid.IntRange(0, 2).Draw(t, "static") == 0 {
			m.InstanceID = m.ID
		}
		for _, topic := range g.Topics {
			if rapid.IntRange(0, 3).Draw(t, "subscribes") > 0 {
				m.Topics = append(m.Topics, topic.Name)
			}
			if list := rapid.SliceOfN(rapid.Int32Range(0, 12), 0, 5).Draw(t, "owned"); len(list) > 0 {
				m.Owned = append(m.Owned, strategy.TopicPartitions{Topic: topic.Name, Partitions: list})
			}
		}
		g.Members = append(g.Members, m)
	}
	return g
}

// Empty rules, and rules that restate the defaults, assign exactly as sticky
// does.
func TestDefaultRulesAssignAsSticky(t *testing.T) {
	configs := []rules.Config{
		{},
		{Weight: `7`},
		{Weight: `0.1`},
		{Weight: `0`},
		{Eligible: `true`},
		{Capacity: `member.capacity`},
		{Capacity: `max(member.capacity, 1)`},
		{Prefer: `0`},
		{
			Eligible: `partition.number >= 0 && member.id != ""`,
			Weight:   `len(partition.topic)`,
			Capacity: `member.capacity`,
			Prefer:   `partition.number * 0`,
		},
	}

	for _, c := range configs {
		a := mustNew(t, c)
		rapid.Check(t, func(t *rapid.T) {
			g := drawGroup(t)
			want, err := sticky.Assignor{}.Assign(context.Background(), g)
			if err != nil {
				t.Fatal(err)
			}

			got, err := a.Assign(context.Background(), g)

			if err != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("%+v: %v\ngot  %+v\nwant %+v", c, err, got, want)
			}
		})
	}
}

// group returns a group with one topic, which has one partition per weight. The
// map gives each member's value for the label "x".
func group(labels map[string]string, weights ...float64) *strategy.Group {
	topic := strategy.Topic{Name: "t", Partitions: int32(len(weights)), Weights: weights}
	g := &strategy.Group{Name: "g", Topics: []strategy.Topic{topic}}
	for _, id := range []string{"a", "b", "c", "d"} {
		if label, ok := labels[id]; ok {
			member := strategy.Member{ID: id, Topics: []string{"t"}, Labels: map[string]string{"x": label}}
			g.Members = append(g.Members, member)
		}
	}
	return g
}

func TestEachRuleAffectsTheAssignment(t *testing.T) {
	ab := map[string]string{"a": "1", "b": "3"}
	located := group(ab, 1, 1)
	located.Members[0].Rack = "r"
	located.Members[1].Labels["host"] = "h"

	cases := map[string]struct {
		config rules.Config
		group  *strategy.Group
		want   string
	}{
		"eligible by label": {
			config: rules.Config{Eligible: `member.labels.x == "3"`},
			group:  group(ab, 1, 1, 1),
			want:   "a[] b[0 1 2]",
		},
		"eligible by the group's racks": {
			config: rules.Config{Eligible: `member.rack in group.racks`},
			group:  located,
			want:   "a[0 1] b[]",
		},
		"eligible by the group's hosts": {
			config: rules.Config{Eligible: `member.labels.host in group.hosts`},
			group:  located,
			want:   "a[] b[0 1]",
		},
		"eligible for some partitions": {
			config: rules.Config{Eligible: `partition.number < 2 || member.id == "a"`, Weight: `1`},
			group:  group(ab, 1, 1, 1, 1),
			want:   "a[2 3] b[0 1]",
		},
		"weight": {
			config: rules.Config{Weight: `partition.lag`},
			group:  group(ab, 9, 3, 3, 3),
			want:   "a[0] b[1 2 3]",
		},
		"fractional weight": {
			config: rules.Config{Weight: `partition.lag / 1000`},
			group:  group(ab, 9, 3, 3, 3),
			want:   "a[0] b[1 2 3]",
		},
		"capacity": {
			config: rules.Config{Capacity: `number(member.labels, "x", 1)`},
			group:  group(ab, 1, 1, 1, 1),
			want:   "a[0] b[1 2 3]",
		},
		"fractional capacity": {
			config: rules.Config{Capacity: `number(member.labels, "x", 1) / 7`},
			group:  group(ab, 1, 1, 1, 1),
			want:   "a[0] b[1 2 3]",
		},
		"a capacity of 0": {
			config: rules.Config{Capacity: `member.id == "a" ? 0 : 1`},
			group:  group(ab, 1, 1, 1, 1),
			want:   "a[] b[0 1 2 3]",
		},
		"together": {
			config: rules.Config{Together: `partition.number / 2 < 1`},
			group:  group(ab, 1, 1, 1, 1),
			want:   "a[0 1] b[2 3]",
		},
		"prefer": {
			config: rules.Config{Prefer: `member.labels.x == "3" && partition.number >= 2 ? 1 : 0`},
			group:  group(ab, 1, 1, 1, 1),
			want:   "a[0 1] b[2 3]",
		},
		"the highest and lowest preferences": {
			config: rules.Config{Prefer: `(member.id == "a") == (partition.number == 1) ? 1000 : -1000`},
			group:  group(ab, 1, 1),
			want:   "a[1] b[0]",
		},
		"limit": {
			config: rules.Config{Limit: `1`},
			group:  group(ab, 1, 1, 1),
			want:   "a[2] b[1] limit[0]",
		},
		"a fractional limit and a limit of 0": {
			config: rules.Config{Limit: `member.id == "a" ? 2.9 : 0`},
			group:  group(ab, 1, 1, 1),
			want:   "a[1 2] b[] ineligible[0]",
		},
		"the only eligible member is at its limit": {
			config: rules.Config{Limit: `1`, Eligible: `member.id == "a"`},
			group:  group(ab, 1, 1, 1),
			want:   "a[2] b[] ineligible[0 1]",
		},
		"a huge limit and a weight of 0": {
			config: rules.Config{Limit: `member.id == "a" ? 1e300 : 1`, Weight: `1 - partition.number`},
			group:  group(ab, 1, 1),
			want:   "a[0] b[1]",
		},
		"a partition that nobody may own": {
			config: rules.Config{Eligible: `partition.number != 1`},
			group:  group(ab, 1, 1, 1),
			want:   "a[0] b[2] ineligible[1]",
		},
		"nobody is eligible": {
			config: rules.Config{Eligible: `false`},
			group:  group(ab, 1, 1),
			want:   "a[] b[] ineligible[0 1]",
		},
		"all capacities are 0": {
			config: rules.Config{Capacity: `0`},
			group:  group(ab, 1, 1),
			want:   "a[0] b[1]",
		},
		"no member may own the whole unit": {
			config: rules.Config{Together: `true`, Eligible: `(partition.number == 0) == (member.id == "a")`},
			group:  group(ab, 1, 1),
			want:   "a[0] b[1]",
		},
		"group variables": {
			config: rules.Config{Capacity: `group.members + group.partitions`, Weight: `len(group.name)`},
			group:  group(ab, 1, 1),
			want:   "a[0] b[1]",
		},
	}

	for name, c := range cases {
		answer, err := mustNew(t, c.config).Assign(t.Context(), c.group)
		if err != nil {
			t.Errorf("%s: Assign = %v, want no error", name, err)
			continue
		}

		if err := strategy.Validate(c.group, &answer, strategy.ProtocolEager); err != nil {
			t.Errorf("%s: Validate = %v, want nil", name, err)
		}
		if got := render(c.group, &answer); got != c.want {
			t.Errorf("%s: Assign = %s, want %s", name, got, c.want)
		}
	}
}

// render lists each member's partitions, and then the unassigned ones by
// reason: "a[2] b[1] limit[0]".
func render(g *strategy.Group, a *strategy.Assignment) string {
	var parts []string
	for _, m := range g.Members {
		list := []int32{}
		for _, tp := range a.Members[m.ID] {
			list = append(list, tp.Partitions...)
		}
		parts = append(parts, fmt.Sprint(m.ID, list))
	}

	for _, reason := range []strategy.Reason{
		strategy.ReasonDraining, strategy.ReasonIneligible, strategy.ReasonLimit, strategy.ReasonWithheld,
	} {
		list := []int32{}
		for _, u := range a.Unassigned {
			if u.Reason == reason {
				list = append(list, u.Partition)
			}
		}
		if len(list) > 0 {
			parts = append(parts, fmt.Sprint(reason, list))
		}
	}
	return strings.Join(parts, " ")
}

// The options control how many partitions move. In the test group, two members
// own unequal shares of the partitions, and the weights differ slightly.
func TestOptionsLimitMoves(t *testing.T) {
	cases := map[string]struct {
		config rules.Config
		moved  int
	}{
		"the defaults":      {config: rules.Config{}, moved: 2},
		"strict":            {config: rules.Config{Tolerance: -1, Hysteresis: -1}, moved: 2},
		"a wide tolerance":  {config: rules.Config{Tolerance: 0.5, Hysteresis: -1}, moved: 0},
		"a high hysteresis": {config: rules.Config{Tolerance: -1, Hysteresis: 5}, moved: 0},
		"one move allowed": {
			config: rules.Config{Tolerance: -1, Hysteresis: -1, MaxMoves: 1},
			moved:  1,
		},
		"no move allowed": {
			config: rules.Config{Tolerance: -1, Hysteresis: -1, MaxMoves: -1},
			moved:  0,
		},
	}

	for name, c := range cases {
		g := group(map[string]string{"a": "1", "b": "2"}, 10, 10.5, 10, 10, 9.5, 10, 10, 10, 10, 10, 10, 10)
		for i, owned := range [][]int32{{0, 1, 2, 3, 4, 5, 6, 7}, {8, 9, 10, 11}} {
			g.Members[i].Generation = 1
			g.Members[i].Owned = []strategy.TopicPartitions{{Topic: "t", Partitions: owned}}
		}
		c.config.Weight = `partition.weight`

		answer, err := mustNew(t, c.config).Assign(t.Context(), g)
		if err != nil {
			t.Fatal(err)
		}

		if moved := 8 - answer.Count("a"); moved != c.moved {
			t.Errorf("%s: %d partitions moved, want %d", name, moved, c.moved)
		}
	}
}

func TestSmallGainMovesOnlyWithoutHysteresis(t *testing.T) {
	g := group(map[string]string{"a": "", "b": ""}, 50, 1, 49)
	g.Members[0].Owned = []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0, 1}}}
	g.Members[1].Owned = []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{2}}}

	for hysteresis, want := range map[float64]string{-1: "a[0] b[1 2]", 0.001: "a[0 1] b[2]"} {
		a := mustNew(t, rules.Config{Weight: `partition.weight`, Tolerance: -1, Hysteresis: hysteresis})
		answer, err := a.Assign(t.Context(), g)
		if got := render(g, &answer); err != nil || got != want {
			t.Errorf("hysteresis %v: got %s, %v, want %s", hysteresis, got, err, want)
		}
	}
}

// The partition without an owner may be the one that the first round has moved.
func TestMaxMovesCoversBothCooperativeRounds(t *testing.T) {
	g := group(map[string]string{"a": "", "b": ""}, 1, 1, 1, 1, 1, 1)
	g.Members[0].Owned = []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0, 1, 2, 3, 4}}}

	answer, err := strategy.Cooperative(mustNew(t, rules.Config{MaxMoves: 1})).Assign(t.Context(), g)

	const want = "a[0 1 2 3 4] b[5]"
	if got := render(g, &answer); err != nil || got != want {
		t.Errorf("Assign = %s, %v, want %s", got, err, want)
	}
}

func TestMaxMovesAppliesInFirstCooperativeRound(t *testing.T) {
	g := group(map[string]string{"a": "", "b": ""}, 1, 1, 1, 1, 1, 1)
	g.Members[0].Owned = []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0, 1, 2, 3, 4, 5}}}

	answer, err := strategy.Cooperative(mustNew(t, rules.Config{MaxMoves: 1})).Assign(t.Context(), g)

	if err != nil || answer.Count("a") != 5 || len(answer.Unassigned) != 1 {
		t.Errorf("Assign = %s, %v, want one of a's partitions withheld", render(g, &answer), err)
	}
}

func TestFailedConstraintAllowsOnlyTheOwner(t *testing.T) {
	g := group(map[string]string{"a": "", "b": ""}, 1)
	g.Members[0].Owned = []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0}}}
	table, err := strategy.Tabulate(g)
	if err != nil {
		t.Fatal(err)
	}

	cases := map[string]rules.Config{
		"eligible": {Eligible: `1 % partition.number == 0`},
		"together": {Together: `1 % partition.number`},
	}

	for name, config := range cases {
		c, err := mustNew(t, config).Constraints(t.Context(), table)
		if err != nil {
			t.Fatal(err)
		}

		for m, want := range []bool{true, false} {
			if got := c.Eligible == nil || c.Eligible(m, 0); got != want {
				t.Errorf("%s fails: Eligible(%d, 0) = %v, want %v", name, m, got, want)
			}
		}
	}
}

// If a rule returns an invalid value, Assign fails. The error names the rule
// and the member or partition.
func TestAssignFailsIfRuleGivesInvalidValue(t *testing.T) {
	cases := map[string]struct {
		config rules.Config
		want   string
	}{
		"an infinite weight": {
			config: rules.Config{Weight: `1 / partition.number`},
			want:   `for partition t-0: 1:1: weight: expected a number, got infinity (as from 1/0)`,
		},
		"a weight of NaN": {
			config: rules.Config{Weight: `partition.number / partition.number`},
			want:   `NaN (as from 0/0)`,
		},
		"a negative weight": {
			config: rules.Config{Weight: `-partition.number`},
			want:   `for partition t-1: 1:1: weight: expected a number from 0 to 1e+100, got -1`,
		},
		"a huge weight": {
			config: rules.Config{Weight: `1e200`},
			want:   `weight: expected a number from 0 to 1e+100, got 1e+200`,
		},
		"a negative limit": {
			config: rules.Config{Limit: `group.members - 3`},
			want:   `for member "a": 1:1: limit: expected a number of at least 0, got -1`,
		},
		"a negative capacity": {
			config: rules.Config{Capacity: `-1`},
			want:   `for member "a": 1:1: capacity: expected a number of at least 0, got -1`,
		},
		"an infinite capacity": {
			config: rules.Config{Capacity: `1 / (group.members - 2)`},
			want:   `for member "a": 1:1: capacity: expected a number, got infinity`,
		},
		"a preference above the range": {
			config: rules.Config{Prefer: `1001`},
			want:   `for member "a", partition t-0: 1:1: prefer: expected a number from -1000 to 1000, got 1001`,
		},
		"eligible fails": {
			config: rules.Config{Eligible: `partition.racks[0] == "x"`},
			want:   `for member "a", partition t-0: 1:16: eligible: index out of range`,
		},
		"together fails": {
			config: rules.Config{Together: `split(partition.topic, ".")[2]`},
			want:   `for partition t-0: 1:28: together: index out of range`,
		},
		"the budget runs out": {
			config: rules.Config{Eligible: `partition.number > 0`, Budget: 2},
			want:   `evaluation exceeded its step budget`,
		},
	}

	for name, c := range cases {
		_, err := mustNew(t, c.config).Assign(t.Context(), group(map[string]string{"a": "1", "b": "2"}, 1, 1, 1))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: Assign = %v, want an error with %q", name, err, c.want)
		}
	}
}

func TestAssignFailsWithCancelledContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	_, err := mustNew(t, rules.Config{}).Assign(ctx, group(nil))

	if !errors.Is(err, context.Canceled) {
		t.Errorf("Assign = %v, want context.Canceled", err)
	}
}

func TestAssignRefusesMemberWithoutID(t *testing.T) {
	g := &strategy.Group{Members: []strategy.Member{{}}}

	_, err := mustNew(t, rules.Config{}).Assign(t.Context(), g)

	if err == nil {
		t.Error("Assign = nil, want an error")
	}
}

func TestEachWarningIsLoggedOnce(t *testing.T) {
	withoutTime := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}
	var log strings.Builder
	logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{ReplaceAttr: withoutTime}))
	a := mustNew(t, rules.Config{
		Name:     "odd",
		Logger:   logger,
		Capacity: `number(member.labels, "x", 2) * number(member.labels, "y", 0)`,
		Weight:   `partition.lag`,
		Together: `partition.topic`,
		Eligible: `(partition.number == 0) == (member.id == "a")`,
	})
	g := group(map[string]string{"a": "1", "b": "many", "c": "NaN"}, 1, 1)
	g.Topics[0].Weights = nil

	for range 2 {
		if _, err := a.Assign(t.Context(), g); err != nil {
			t.Fatal(err)
		}
	}

	want := strings.Join([]string{
		`level=WARN msg="a label that a rule reads as a number is missing; using the default" ` +
			`rules=odd label=y taken=0`,
		`level=WARN msg="a label that a rule reads as a number is not numeric; using the default" ` +
			`rules=odd label=x value=many taken=2`,
		`level=WARN msg="all capacities are 0; treating all members as equal" rules=odd group=g`,
		`level=WARN msg="topic lacks a signal that the weight rule needs; all partitions of all topics count as 1" ` +
			`rules=odd signal=lag topic=t`,
		`level=WARN msg="no member may own all partitions of a together group; ` +
			`assigning them separately" ` +
			`rules=odd units=1 group=g`,
	}, "\n") + "\n"
	if log.String() != want {
		t.Errorf("log:\n%s\nwant:\n%s", log.String(), want)
	}
}

func TestOnePositiveCapacityCausesNoWarning(t *testing.T) {
	var log strings.Builder
	a := mustNew(t, rules.Config{Capacity: `int(member.labels.x)`, Logger: slog.New(slog.NewTextHandler(&log, nil))})

	_, err := a.Assign(t.Context(), group(map[string]string{"a": "1", "b": "0"}, 1, 1))

	if err != nil || log.Len() > 0 {
		t.Errorf("Assign = %v and logs %q, want no error and no log", err, log.String())
	}
}

// The rule computes another missing signal's name for each partition.
func TestWarningsStopAtOneHundredKinds(t *testing.T) {
	var log strings.Builder
	a := mustNew(t, rules.Config{
		Weight: `number(partition.signals, string(partition.number), 1)`,
		Logger: slog.New(slog.NewTextHandler(&log, nil)),
	})

	_, err := a.Assign(t.Context(), group(map[string]string{"a": ""}, make([]float64, 150)...))

	if got := strings.Count(log.String(), "\n"); err != nil || got != 100 {
		t.Errorf("Assign = %v and logs %d warnings, want no error and 100", err, got)
	}
}

// In a cooperative group, partitions with the same value of the "together" rule
// are withheld in the same round.
func TestUnitIsWithheldAsAWhole(t *testing.T) {
	a := strategy.Cooperative(mustNew(t, rules.Config{Together: `partition.number`}))
	list := func(topic string, partitions ...int32) strategy.TopicPartitions {
		return strategy.TopicPartitions{Topic: topic, Partitions: partitions}
	}
	both := []string{"t", "u"}
	g := &strategy.Group{
		Topics: []strategy.Topic{{Name: "t", Partitions: 2}, {Name: "u", Partitions: 2}},
		Members: []strategy.Member{
			{ID: "a", Topics: both, Generation: 4, Owned: []strategy.TopicPartitions{list("t", 0, 1), list("u", 0)}},
			{ID: "b", Topics: both},
		},
	}

	first, err := a.Assign(t.Context(), g)
	if err != nil {
		t.Fatal(err)
	}

	if first.Count("b") != 0 || len(first.Unassigned) != 2 {
		t.Errorf("b gets %v and %v is withheld, want nothing and two partitions",
			first.Members["b"], first.Unassigned)
	}
}

// drawMeasured adds random per-partition data to a topic.
func drawMeasured(t *rapid.T, topic *strategy.Topic) {
	numbers := func() (list []float64) {
		for range topic.Partitions {
			list = append(list, float64(rapid.IntRange(0, 2).Draw(t, "number")))
		}
		return list
	}

	topic.Weights = numbers()
	if topic.Partitions == 0 {
		return
	}
	topic.Signals = drawSignals(t, numbers)
	if rapid.Bool().Draw(t, "leaders") {
		n := int(topic.Partitions)
		topic.LeaderRacks = rapid.SliceOfN(rapid.SampledFrom([]string{"", "a", "b"}), n, n).Draw(t, "leaders")
	}
}

func drawSignals[T any](t *rapid.T, value func() T) map[string]T {
	signals := map[string]T{}
	for _, name := range []string{"lag", "rate", "active", "cpu"} {
		if rapid.Bool().Draw(t, name) {
			signals[name] = value()
		}
	}
	return signals
}

// drawGroupWithSignals draws a group that has values for all rule variables.
func drawGroupWithSignals(t *rapid.T) *strategy.Group {
	g := drawGroup(t)
	for i := range g.Topics {
		drawMeasured(t, &g.Topics[i])
	}

	for i := range g.Members {
		m := &g.Members[i]
		m.Uptime = time.Duration(rapid.IntRange(0, 2).Draw(t, "uptime")) * time.Minute
		m.Signals = drawSignals(t, func() float64 { return float64(rapid.IntRange(1, 2).Draw(t, "signal")) })
		m.Labels = map[string]string{}
		for _, name := range []string{"x", "y", "host"} {
			if n := rapid.IntRange(0, 2).Draw(t, name); n > 0 {
				m.Labels[name] = strconv.Itoa(n)
			}
		}
	}
	return g
}

// A rule is evaluated only once for members or partitions with equal inputs.
// The result must be the same as evaluating it for every member and partition.
func TestSharedEvaluationsGiveTheSameAssignment(t *testing.T) {
	conditions := []string{
		`member.labels.x == "1"`,
		`member.labels.x == "1" || member.labels.y == "1"`,
		`len(member.labels) > 1`,
		`member.rack in partition.racks`,
		`len(partition.racks) > 1`,
		`partition.weight > 1`,
		`partition.lag > 1 || member.rack == "a"`,
		`partition.topic != "t"`,
		`member.capacity > 1`,
		`"t" in member.topics && len(member.topics) > 1`,
		`member.host == "1"`,
		`group.members > 2`,
		`member.instance == "m1"`,
		`number(member.labels, "x", 0) > 0`,
		`partition.rate > 1`,
		`partition.active`,
		`partition.leader_rack == member.rack`,
		`partition.lag > partition.weight`,
		`partition.signals.cpu > 1`,
		`number(partition.signals, "cpu", 2) > 1 || len(partition.signals) > 2`,
		`number(partition.signals, partition.topic, 2) > 1`,
		`"cpu" in partition.signals && "cpu" in member.signals`,
		`member.uptime > 60`,
		`number(member.signals, "cpu", 2) > 1`,
		`member.signals.cpu > partition.signals.lag`,
		`group.uptime > 60 && len(member.signals) > 1`,
		`any(member.topics, # == partition.topic) && partition.weight < 2`,
	}

	for _, rule := range conditions {
		// This has the rule's value, but different inputs for every pair.
		perPair := "(" + rule + `) && member.id != "" && partition.number >= 0`
		pairs := [][2]*rules.Assignor{
			{mustNew(t, rules.Config{Eligible: rule}), mustNew(t, rules.Config{Eligible: perPair})},
			{
				mustNew(t, rules.Config{Prefer: rule + " ? 2 : 1"}),
				mustNew(t, rules.Config{Prefer: perPair + " ? 2 : 1"}),
			},
		}

		rapid.Check(t, func(t *rapid.T) {
			g := drawGroupWithSignals(t)
			for _, pair := range pairs {
				got, err := pair[0].Assign(context.Background(), g)
				if err != nil {
					t.Fatal(err)
				}
				want, err := pair[1].Assign(context.Background(), g)
				if err != nil || !reflect.DeepEqual(got, want) {
					t.Fatalf("%s: %v\ngot  %+v\nwant %+v", rule, err, got, want)
				}
			}
		})
	}
}

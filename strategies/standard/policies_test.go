package standard_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// tiered returns a gold and a trial member, in which gold owns some partitions.
func tiered(partitions int32, owned ...int32) *strategy.Group {
	return &strategy.Group{
		Topics: []strategy.Topic{{Name: "t", Partitions: partitions}},
		Members: []strategy.Member{
			{
				ID: "gold", Topics: []string{"t"}, Rack: "b", Labels: map[string]string{"cpu": "2", "host": "h"},
				Owned: []strategy.TopicPartitions{{Topic: "t", Partitions: owned}},
			},
			{ID: "trial", Topics: []string{"t"}, Rack: "a", Labels: map[string]string{"cpu": "500m", "host": "h"}},
		},
	}
}

func ruled(t *testing.T, text string) strategy.Assignor {
	t.Helper()
	a, err := rules.Parse("p.yaml", []byte("name: p\n"+text))
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// checkCounts checks how many partitions each member of a tiered group gets.
func checkCounts(t *testing.T, what string, by strategy.Assignor, g *strategy.Group, gold, trial int) {
	t.Helper()
	a, err := by.Assign(t.Context(), g)
	if err != nil || a.Count("gold") != gold || a.Count("trial") != trial {
		t.Errorf("%s: Assign = %+v, %v, want %d and %d partitions", what, a, err, gold, trial)
	}
}

func TestFailingRulesKeepConstraints(t *testing.T) {
	const reserved = "eligible: member.id == 'gold' || partition.number == 5\n"
	cases := map[string]struct{ gold, trial int }{
		reserved + "capacity: int(member.labels.cpu)":         {gold: 5, trial: 1},
		"eligible: int(member.labels.cpu) > 0":                {gold: 6, trial: 0},
		"eligible: int(member.labels.cpu) > 0\nbalance: load": {gold: 6, trial: 0},
		"eligible: int(member.rack) > 0":                      {gold: 1, trial: 0},
		"limit: int(member.labels.cpu)":                       {gold: 2, trial: 0},
		"together: int(partition.topic)":                      {gold: 1, trial: 0},
	}

	for text, want := range cases {
		checkCounts(t, text, quietFallback(ruled(t, text)), tiered(6, 0), want.gold, want.trial)
		checkCounts(t, text, quietFallback(ruled(t, text), sticky.Assignor{}), tiered(6, 0), want.gold, want.trial)
	}
}

type failingConstrainer func() error

func (f failingConstrainer) Constraints(context.Context, *strategy.Table) (strategy.Constraints, error) {
	return strategy.Constraints{}, f()
}

func TestUnknownConstraintsAllowNoNewOwner(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		defer time.Sleep(time.Hour) // lets the hung call return
		constrainers := map[string]strategy.Constrainer{
			"error": failingConstrainer(func() error { return errors.New("no") }),
			"hang":  failingConstrainer(func() error { time.Sleep(time.Minute); return nil }),
			"panic": always(strategy.Constraints{Limit: func(int) int { panic("no") }}),
		}

		for name, c := range constrainers {
			checkCounts(t, name, quietFallback(outOfOrder{c}, sticky.Assignor{}), tiered(6, 0, 1, 2, 3), 4, 0)
		}
	})
}

// careless states constraints that its Assign ignores.
type careless struct {
	sticky.Assignor
	strategy.Constrainer
}

func TestBreakingOwnConstraintsIsAFailure(t *testing.T) {
	a := careless{Constrainer: always(strategy.Constraints{Eligible: func(m, _ int) bool { return m == 0 }})}

	checkCounts(t, "eager", quietFallback(a), tiered(4, 0, 1, 2), 4, 0)
	checkCounts(t, "cooperative", quietFallback(strategy.Cooperative(a)), tiered(4, 0, 1, 2), 4, 0)
}

// Each rule would fail for partition 0 or for the trial member.
func TestEligibleGuardsOtherRules(t *testing.T) {
	failing := []string{
		"weight: 1 / partition.number",
		"together: 1 / partition.number",
		"prefer: 1 / partition.number",
		"capacity: int(member.labels.cpu)",
		"limit: int(member.labels.cpu)",
		"prefer: int(member.labels.cpu)",
	}

	for _, rule := range failing {
		checkCounts(t, rule, ruled(t, "eligible: member.id == 'gold' && partition.number > 0\n"+rule), tiered(3), 2, 0)
	}
}

func TestStandbyTakesAllFromDrainingMember(t *testing.T) {
	g := tiered(4, 0, 1, 2, 3)
	g.Members[0].Draining = true
	cases := map[string]int{
		"":                               4,
		"weight: partition.number + 1":   4,
		"together: partition.number % 2": 4,
		"options: {locality: true}":      4,
		"options: {per_topic: true}":     4,
		"options: {max_moves: 1}":        4,
		"limit: 3":                       3,
		"eligible: member.id == 'gold' || partition.number > 0": 3,
	}

	for more, trial := range cases {
		checkCounts(t, more, ruled(t, "capacity: \"member.id == 'gold' ? 1 : 0\"\n"+more), g, 4-trial, trial)
	}
}

func TestRulesPerTopic(t *testing.T) {
	g := tiered(4, 0, 1, 2, 3)
	g.Topics = append(g.Topics, strategy.Topic{Name: "zz", Partitions: 4})
	for m := range g.Members {
		g.Members[m].Topics = []string{g.Topics[0].Name, "zz"}
	}
	g.Members[1].Owned = []strategy.TopicPartitions{{Topic: "zz", Partitions: []int32{0, 1, 2, 3}}}

	table, err := strategy.Tabulate(g)
	if err != nil {
		t.Fatal(err)
	}
	cases := map[string]int{
		"": 4,
		"capacity: \"member.id == 'gold' ? 3 : 1\"":                4,
		"eligible: member.id == 'gold' || partition.topic == 'zz'": 2,
	}

	for more, moves := range cases {
		by := ruled(t, "options: {per_topic: true}\n"+more)

		answer, err := by.Assign(t.Context(), g)
		if err != nil {
			t.Fatal(err)
		}

		m, err := table.MeasureFor(t.Context(), by, &answer)
		p := m.Policy
		if err != nil || m.Voluntary != moves || p.Balances != strategy.BalancesTopics || !p.Known || p.Regret > 0 {
			t.Errorf("%q: metrics, error = %+v, %v, want even topics after %d moves", more, m, err, moves)
		}
	}
}

func TestPerTopicRefusesOtherRules(t *testing.T) {
	for _, c := range []rules.Config{
		{Weight: "2"}, {Prefer: "1"}, {Together: "1"}, {Limit: "1"}, {MaxMoves: 1}, {Locality: true}, {ByLoad: true},
	} {
		c.Name = "x"
		c.PerTopic = true

		_, err := rules.New(c)

		if err == nil || !strings.Contains(err.Error(), "per_topic") {
			t.Errorf("%+v: error = %v, want one that names per_topic", c, err)
		}
	}
}

func TestMaxMovesCoversAllRounds(t *testing.T) {
	by := strategy.Cooperative(ruled(t, "options: {max_moves: 2}"))
	g := tiered(10, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9)

	first, err := by.Assign(t.Context(), g)
	if err != nil {
		t.Fatal(err)
	}

	for _, promises := range []bool{true, false} {
		checkCounts(t, fmt.Sprint("promises: ", promises), by, afterRound(g, &first, promises).Group, 8, 2)
	}

	// The imbalance that remains is intended, so it gets no verdict.
	table := afterRound(g, &first, true)
	second, _ := by.Assign(t.Context(), table.Group)
	m, err := table.MeasureFor(t.Context(), by, &second)
	if err != nil || m.Policy.Known || m.Policy.Skew != 6 {
		t.Errorf("MeasureFor = %+v, %v, want a skew of 6 and no known optimum", m, err)
	}
}

func TestRulesReadGroupFactsAndHashes(t *testing.T) {
	for _, fact := range []string{
		"partition.count == 4",
		`len(group.racks) == 2 && group.racks[0] == "a"`,
		`len(group.hosts) == 1`,
		`hash("abc") == 1564216159`, // SHA-256 begins with ba7816bf
		`hash(12) == hash("12")`,
		"let hash = 1; hash == 1",
	} {
		checkCounts(t, fact, ruled(t, "eligible: "+fact), tiered(4), 2, 2)
	}
}

func TestRulesDeclareTheLabelsThatTheyRead(t *testing.T) {
	got := strategy.InputsOf(ruled(t, `eligible: member.labels.teir in group.members_with["role=vip"]`))

	want := []string{"member.labels", "member.labels.role", "member.labels.teir"}
	if !slices.Equal(got, want) {
		t.Errorf("InputsOf = %q, want %q", got, want)
	}
}

func TestBalanceLoadRefusesWhatItWouldIgnore(t *testing.T) {
	for _, line := range []string{"weight: 1", "capacity: 1", "prefer: 1", "options: {max_moves: 0}"} {
		_, err := rules.Parse("p.yaml", []byte("name: p\nbalance: load\n"+line))
		if err == nil || !strings.Contains(err.Error(), "cannot be combined with balance: load") {
			t.Errorf("%s: error = %v, want a refusal that names balance: load", line, err)
		}
	}
}

// embedding and unwrapping wrap sticky, and drain the trial member.
type (
	embedding  struct{ sticky.Assignor }
	unwrapping struct{}
)

func (embedding) Name() string { return "wrapper" }
func (embedding) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return unwrapping{}.Assign(ctx, g)
}

func (unwrapping) Name() string              { return "wrapper" }
func (unwrapping) Unwrap() strategy.Assignor { return sticky.Assignor{} }
func (unwrapping) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	g = g.Clone()
	g.Members[1].Draining = true
	return sticky.Assignor{}.Assign(ctx, g)
}

// With four partitions, the wrapper assigns differently from sticky, so its
// explanation must be derived. With one, the two agree.
func TestWrapperInheritsNeitherReasonsNorOptimum(t *testing.T) {
	for _, by := range []strategy.Assignor{embedding{}, &embedding{}, unwrapping{}, strategy.Cooperative(embedding{})} {
		for partitions, note := range map[int32]string{4: "may assign differently", 1: "the reasons of sticky"} {
			table, _ := strategy.Tabulate(tiered(partitions, 0))
			a, _ := by.Assign(t.Context(), table.Group)

			e, err := strategy.Explain(t.Context(), by, table.Group, &a, table.Name(0))
			if err != nil || e.Derived != (partitions == 4) || !strings.Contains(fmt.Sprint(e.Notes), note) {
				t.Errorf("%T: Explain = %+v, %v, want Derived %t and the note %q", by, e, err, partitions == 4, note)
			}

			m, err := table.MeasureFor(t.Context(), by, &a)
			if err != nil || m.Policy.Balances != strategy.BalancesUnknown || m.Policy.Known {
				t.Errorf("%T: MeasureFor = %+v, %v, want an unknown balance and optimum", by, m, err)
			}
		}
	}
}

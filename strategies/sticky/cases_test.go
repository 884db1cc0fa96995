package sticky_test

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/assignkit/assignkit/internal/balance"
	"github.com/assignkit/assignkit/internal/format/groupjson"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// An expectation is a case's required result. testdata/cases/README.md
// describes the fields.
type expectation struct {
	Name   string
	Expect struct {
		SortedLoads       []int       `json:"sorted_loads"`
		VoluntaryMoves    *int        `json:"voluntary_moves"`
		Forbidden         [][2]string `json:"forbidden"`
		Withheld          [][2]any    `json:"withheld"`
		FirstRoundNothing []string    `json:"first_round_nothing"`
		MaxRounds         int         `json:"max_rounds"`
		MaxTopicSkew      *int        `json:"max_topic_skew"`
	}
}

func TestRecordedCases(t *testing.T) {
	for _, file := range []string{"optimum.jsonl", "reported.jsonl"} {
		text, err := os.ReadFile(filepath.Join("..", "..", "testdata", "cases", file))
		if err != nil {
			t.Fatal(err)
		}

		cases := 0
		lines := bufio.NewScanner(bytes.NewReader(text))
		lines.Buffer(nil, 1<<20)
		for lines.Scan() {
			var want expectation
			if err := json.Unmarshal(lines.Bytes(), &want); err != nil {
				t.Fatal(err)
			}
			g, err := groupjson.Decode(lines.Bytes())
			if err != nil {
				t.Fatalf("%s: Decode = %v, want no error", want.Name, err)
			}

			cases++
			t.Run(file+"/"+want.Name, func(t *testing.T) { want.check(t, g) })
		}

		if err := lines.Err(); err != nil || cases < 20 {
			t.Fatalf("%s: read %d cases, %v, want at least 20", file, cases, err)
		}
	}
}

func (want *expectation) check(t *testing.T, g *strategy.Group) {
	answer := assign(t, sticky.Assignor{}, g)
	m, err := strategy.Measure(g, &answer)
	if err != nil {
		t.Fatal(err)
	}

	if want.Expect.SortedLoads != nil {
		if got := loads(g, &answer); !slices.Equal(got, want.Expect.SortedLoads) {
			t.Errorf("loads %v, want %v", got, want.Expect.SortedLoads)
		}
		if m.Regret != 0 {
			t.Errorf("Regret = %v, want 0 for the optimal loads", m.Regret)
		}
	}
	if v := want.Expect.VoluntaryMoves; v != nil && (m.Voluntary != *v || m.VoluntaryMinimum != *v) {
		t.Errorf("%d voluntary moves, minimum given as %d, want %d", m.Voluntary, m.VoluntaryMinimum, *v)
	}
	if s := want.Expect.MaxTopicSkew; s != nil && m.TopicSkew > *s {
		t.Errorf("topic skew %d, want at most %d", m.TopicSkew, *s)
	}

	want.checkForbidden(t, &answer)
	want.checkCooperative(t, g)
}

func (want *expectation) checkForbidden(t *testing.T, a *strategy.Assignment) {
	for _, f := range want.Expect.Forbidden {
		for _, tp := range a.Members[f[0]] {
			if tp.Topic == f[1] {
				t.Errorf("%s gets %s %v, want none of that topic", f[0], f[1], tp.Partitions)
			}
		}
	}
}

// checkCooperative checks the case under the cooperative protocol, which may
// take several rounds.
func (want *expectation) checkCooperative(t *testing.T, g *strategy.Group) {
	first, rounds, last := settle(t, strategy.Cooperative(sticky.Assignor{}), g)

	for _, id := range want.Expect.FirstRoundNothing {
		if len(first.Members[id]) > 0 {
			t.Errorf("%s gets %v in the first round, want nothing", id, first.Members[id])
		}
	}
	for _, w := range want.Expect.Withheld {
		topic, partition := w[0].(string), int32(w[1].(float64))
		if !slices.ContainsFunc(first.Unassigned, func(u strategy.Unassigned) bool {
			return u.Topic == topic && u.Partition == partition && u.Reason == strategy.ReasonWithheld
		}) {
			t.Errorf("Unassigned = %v, want %s-%d withheld", first.Unassigned, topic, partition)
		}
	}
	want.checkForbidden(t, &first)

	want.checkForbidden(t, &last)
	most := cmp.Or(want.Expect.MaxRounds, 2)
	if rounds > most {
		t.Errorf("settled in %d rounds, want %d at most", rounds, most)
	}
	if l := want.Expect.SortedLoads; l != nil {
		if got := loads(g, &last); !slices.Equal(got, l) {
			t.Errorf("cooperative: loads %v, want %v", got, l)
		}
	}
}

// tester is implemented by both *testing.T and *rapid.T.
type tester interface {
	Helper()
	Fatal(...any)
}

// assign returns the assignment, and fails the test unless it is valid.
func assign(t tester, a strategy.Assignor, g *strategy.Group) strategy.Assignment {
	t.Helper()
	answer, err := a.Assign(context.Background(), g)
	if err != nil {
		t.Fatal(err)
	}
	if err := strategy.Validate(g, &answer, strategy.ProtocolOf(a)); err != nil {
		t.Fatal(err)
	}
	return answer
}

// settle runs cooperative rounds until every partition is assigned, for at most
// 10 rounds. It returns the first assignment, the number of rounds and the last
// assignment.
func settle(
	t tester, a strategy.Assignor, g *strategy.Group,
) (first strategy.Assignment, rounds int, last strategy.Assignment) {
	t.Helper()
	for rounds = 1; ; rounds++ {
		last = assign(t, a, g)
		if rounds == 1 {
			first = last
		}
		if len(last.Unassigned) == 0 || rounds == 10 {
			return first, rounds, last
		}

		next := *g
		next.Members = slices.Clone(g.Members)
		for i := range next.Members {
			m := &next.Members[i]
			m.Owned = last.Members[m.ID]
			m.Generation = 100 + int32(rounds)
		}
		g = &next
	}
}

// loads returns the members' partition counts, sorted.
func loads(g *strategy.Group, a *strategy.Assignment) []int {
	out := []int{}
	for _, m := range g.Members {
		out = append(out, a.Count(m.ID))
	}
	slices.Sort(out)
	return out
}

func TestSpecWithoutParametersGivesZeroAssignor(t *testing.T) {
	a, err := strategy.Parse("sticky")

	if err != nil || a != (sticky.Assignor{}) {
		t.Fatalf("Parse = %+v, %v, want the zero Assignor", a, err)
	}
	if a.Name() != "sticky" {
		t.Errorf("Name = %q, want sticky", a.Name())
	}
}

func TestDefinitionStatesDefaultBudget(t *testing.T) {
	definition, _ := strategy.Lookup("sticky")

	if budget := definition.Parameters[2]; budget.Default != strconv.Itoa(balance.DefaultBudget) {
		t.Errorf("parameter = %+v, want the default %d", budget, balance.DefaultBudget)
	}
}

func TestSpecParametersTakeEffect(t *testing.T) {
	owner := func(id string, partitions ...int32) strategy.Member {
		owned := []strategy.TopicPartitions{{Topic: "t", Partitions: partitions}}
		return strategy.Member{ID: id, Topics: []string{"t"}, Generation: 1, Owned: owned}
	}
	uneven := &strategy.Group{
		Topics:  []strategy.Topic{{Name: "t", Partitions: 4}},
		Members: []strategy.Member{owner("a", 0, 1, 2), owner("b", 3)},
	}
	mixed := &strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: 9}, {Name: "u", Partitions: 9}}}
	for i, topics := range [][]string{{"t"}, {"t", "u"}, {"u"}} {
		mixed.Members = append(mixed.Members, strategy.Member{ID: string(rune('a' + i)), Topics: topics})
	}

	cases := []struct {
		spec    string
		group   *strategy.Group
		loads   []int
		stopped string
	}{
		{spec: "sticky", group: uneven, loads: []int{2, 2}},
		{spec: "sticky?tolerance=0", group: uneven, loads: []int{2, 2}},
		{spec: "sticky?tolerance=1", group: uneven, loads: []int{1, 3}},
		{spec: "sticky", group: mixed, loads: []int{6, 6, 6}},
		{spec: "sticky?budget=1", group: mixed, stopped: "balance"},
	}

	for _, c := range cases {
		a, err := strategy.Parse(c.spec)
		if err != nil {
			t.Fatal(err)
		}

		answer := assign(t, a, c.group)

		if got := loads(c.group, &answer); c.loads != nil && !slices.Equal(got, c.loads) {
			t.Errorf("%s: loads = %v, want %v", c.spec, got, c.loads)
		}
		if answer.Stopped != c.stopped {
			t.Errorf("%s: Stopped = %q, want %q", c.spec, answer.Stopped, c.stopped)
		}
	}

	if got := assign(t, sticky.Assignor{Budget: 1, Within: byParity}, mixed).Stopped; got != "balance" {
		t.Errorf("with Within and a budget of 1, Stopped = %q, want balance", got)
	}
}

func TestExplainsAPartitionThatTheAssignmentOmits(t *testing.T) {
	of := strategy.TopicPartition{Topic: "busy"}
	e, err := sticky.Assignor{}.Explain(t.Context(), lopsided(), &strategy.Assignment{}, of)
	if err != nil || e.Fate != strategy.FateUnassigned {
		t.Errorf("Fate, error = %s, %v, want %s", e.Fate, err, strategy.FateUnassigned)
	}
}

func TestAssignFailsWithCancelledContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	_, err := sticky.Assignor{}.Assign(ctx, &strategy.Group{})

	if !errors.Is(err, context.Canceled) {
		t.Errorf("Assign = %v, want context.Canceled", err)
	}
}

func TestAssignRefusesInvalidInput(t *testing.T) {
	cases := map[string]struct {
		assignor sticky.Assignor
		group    strategy.Group
	}{
		"a member without an ID": {group: strategy.Group{Members: []strategy.Member{{}}}},
		"a negative tolerance":   {assignor: sticky.Assignor{Tolerance: -1}},
	}

	for name, c := range cases {
		if _, err := c.assignor.Assign(t.Context(), &c.group); err == nil {
			t.Errorf("%s: Assign = nil, want an error", name)
		}
	}
}

func TestParseRefusesInvalidParameters(t *testing.T) {
	for _, spec := range []string{"sticky?tolerance=much", "sticky?budget=much"} {
		if _, err := strategy.Parse(spec); err == nil {
			t.Errorf("Parse(%q) = nil, want an error", spec)
		}
	}
}

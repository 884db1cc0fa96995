package simulation

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// asserted is a scenario with three steps: the group starts, member a-9 drains,
// and a topic is deleted.
const asserted = `
group: billing
topics: {orders: 4, payments: {partitions: 2, weights: [10, 1]}, unread: 3}
members:
  - {id: b, topics: [orders, payments], labels: {tier: gold}, capacity: 2, instance: b1, rack: r}
  - {id: a-10, topics: [orders]}
  - {id: a-9, topics: [orders]}
events:
  - set: {member: a-9, capacity: 0}
  - delete: payments
`

// runAsserted runs the test scenario with fixed assignments.
func runAsserted(t *testing.T) *Result {
	t.Helper()
	return mustRun(t, mustRead(t, asserted), tableAssignor{})
}

// tableAssignor returns fixed assignments for the scenario [asserted]. They
// leave partition 0 of orders unassigned.
type tableAssignor struct{}

func (tableAssignor) Name() string { return "table" }

func (tableAssignor) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	orders := func(partitions ...int32) []strategy.TopicPartitions {
		return []strategy.TopicPartitions{{Topic: "orders", Partitions: partitions}}
	}
	members := map[string][]strategy.TopicPartitions{"a-10": orders(1), "a-9": orders(2), "b": orders(3)}

	if slices.ContainsFunc(g.Members, func(m strategy.Member) bool { return m.Draining }) {
		members["a-9"] = nil
		members["b"] = orders(2, 3)
	}
	if slices.ContainsFunc(g.Topics, func(t strategy.Topic) bool { return t.Name == "payments" }) {
		members["b"] = append(members["b"], strategy.TopicPartitions{Topic: "payments", Partitions: []int32{0, 1}})
	}

	unassigned := []strategy.Unassigned{{Topic: "orders", Partition: 0, Reason: strategy.ReasonIneligible}}
	return strategy.Assignment{Members: members, Unassigned: unassigned}, nil
}

func TestAssertionVariablesDescribeEachStep(t *testing.T) {
	sources := []string{
		`strategy == "table"`,
		`len(members) == 3`,
		`map(members, .id) == ["a-9", "a-10", "b"]`,
		`members[2].labels.tier == "gold"`,
		`members[2].capacity == 2 && members[2].instance == "b1" && members[2].rack == "r"`,
		`"orders" in members[0].topics`,
		`owner("orders", 0) == ""`,
		`owner("orders", 1) == "a-10"`,
		`owner("orders", 4) == ""`,
		`owner("orders", 99) == ""`,
		`owner("orders", -1) == ""`,
		`owner("unread", 0) == ""`,
		`count(partitions, .owner == "") == unassigned`,
		`unassigned == 1`,
		`none(partitions, .topic == "unread")`,
	}
	byStep := [][]string{
		0: {
			`step.event == "start" && owner("payments", 1) == "b" && placed == 5`,
			`members[2].load == 6 && members[2].partitions == 3`,
			`len(partitions) == 6 && partitions[5].number == 1`,
			`partitions[4].weight == 10 && partitions[0].weight == 1`,
		},
		1: {
			`members[0].capacity == 0 && members[0].load == 0`,
			`moved.voluntary == 1 && moved.total == 1 && voluntary == 1`,
		},
		2: {`len(partitions) == 4 && owner("payments", 1) == "" && max == 1 && rounds == 1`},
	}
	for step, conditions := range byStep {
		for _, condition := range conditions {
			sources = append(sources, fmt.Sprintf("step.number == %d ? %s : true", step, condition))
		}
	}

	failures := failuresOf(t, runAsserted(t), sources...)

	for _, failure := range failures {
		t.Errorf("%s; want it to hold", &failure)
	}
}

func TestFailuresShowTheValuesThatTheAssertionRead(t *testing.T) {
	failures := failuresOf(t, runAsserted(t),
		`skew <= 4 && max < 100`,
		`moved.voluntary < 1`,
		`all(members, .load < 6)`,
		`owner("payments", 0) == "b"`,
		`owner("paymnets", 0) == ""`,
		`members[7].load > 1`,
		`owner("orders", 0) != ""`,
		`len(partitions) > 4`,
		"skew < 100 &&\n bound",
		`step.number < 2 || step.event == ""`,
	)

	var got []string
	for i := range failures {
		got = append(got, failures[i].String())
	}
	want := []string{
		`step 0 (start): skew <= 4 && max < 100 does not hold: max is 6, skew is 5`,
		`step 0 (start): all(members, .load < 6) does not hold: it fails first for member "b"; ` +
			`members has 3 entries (b has load 6 with 3 partitions, a-9 has load 1, a-10 has load 1)`,
		`step 0 (start): owner("paymnets", 0) == "" cannot be evaluated: ` +
			`no topic "paymnets" at any step; did you mean "payments"?`,
		`step 0 (start): members[7].load > 1 cannot be evaluated: index out of range: 7 (array length is 3)`,
		`step 0 (start): owner("orders", 0) != "" does not hold: owner("orders", 0) is nobody`,
		`step 1 (set a-9: capacity 0): skew <= 4 && max < 100 does not hold: max is 6.5, skew is 5.5`,
		`step 1 (set a-9: capacity 0): moved.voluntary < 1 does not hold: moved.voluntary is 1`,
		`step 1 (set a-9: capacity 0): all(members, .load < 6) does not hold: it fails first for member "b"; ` +
			`members has 3 entries (b has load 6.5 with 4 partitions, a-10 has load 1, a-9 has load 0)`,
		`step 1 (set a-9: capacity 0): owner("paymnets", 0) == "" cannot be evaluated: ` +
			`no topic "paymnets" at any step; did you mean "payments"?`,
		`step 1 (set a-9: capacity 0): members[7].load > 1 cannot be evaluated: ` +
			`index out of range: 7 (array length is 3)`,
		`step 1 (set a-9: capacity 0): owner("orders", 0) != "" does not hold: owner("orders", 0) is nobody`,
		`step 2 (delete payments): owner("payments", 0) == "b" does not hold: owner("payments", 0) is nobody, ` +
			`because the topic does not exist`,
		`step 2 (delete payments): owner("paymnets", 0) == "" cannot be evaluated: ` +
			`no topic "paymnets" at any step; did you mean "payments"?`,
		`step 2 (delete payments): members[7].load > 1 cannot be evaluated: index out of range: 7 (array length is 3)`,
		`step 2 (delete payments): owner("orders", 0) != "" does not hold: owner("orders", 0) is nobody`,
		`step 2 (delete payments): len(partitions) > 4 does not hold: partitions has 4 entries, 1 of them unassigned`,
		`step 2 (delete payments): skew < 100 && bound does not hold: skew is 0, bound is false`,
		`step 2 (delete payments): step.number < 2 || step.event == "" does not hold: ` +
			`step.number is 2, step.event is "delete payments"`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("failures:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestAssertionNamesTheFirstPartitionThatFails(t *testing.T) {
	result := runAsserted(t)
	const (
		unassigned = "it fails first for orders:0, which is unassigned"
		none       = "partitions has"
	)
	problems := map[string]string{
		`all(partitions, .owner != "")`:                                    unassigned,
		`none(partitions, .owner == "")`:                                   unassigned,
		`all(partitions, .number >= 0) && all(partitions, .owner != "")`:   unassigned,
		`let n = len(partitions); n == 0 or all(partitions, .owner != "")`: unassigned,
		`all(partitions, let o = .owner; any(members, .id == o))`:          unassigned,
		`all(partitions, .topic != "payments")`:                            `for payments:0, whose owner is "b"`,
		// These fail for another cause than their loops.
		`(all(partitions, .owner != "") || true) && false`: none,
		`!all(partitions, .owner != "") && false`:          none,
	}

	for source, want := range problems {
		failures := failuresOf(t, result, source)
		if len(failures) == 0 || !strings.Contains(failures[0].Problem, want) {
			t.Errorf("Assert(%s) = %+v, want %q in the first failure", source, failures, want)
		}
	}
}

func TestAssertionsReadEachMetricByItsJSONName(t *testing.T) {
	moved := reflect.ValueOf(variables{}).FieldByName("Moved")
	for i, field := range reflect.VisibleFields(reflect.TypeFor[strategy.Metrics]()) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name == "policy" || name == "members" || name == "partitions" {
			continue // these are an object and two lists, which other tests cover
		}

		// Only one metric is set at a time. With unassigned partitions or a
		// bound, others would be unknown.
		var metrics strategy.Metrics
		value := reflect.ValueOf(&metrics).Elem().Field(i)
		switch value.Kind() {
		case reflect.Int:
			value.SetInt(int64(100 + i))
		case reflect.Float64:
			value.SetFloat(float64(100+i) + 0.5)
		case reflect.Bool:
			value.SetBool(true)
		}
		result := &Result{Steps: []Step{{Metrics: metrics, Group: &strategy.Group{}}}}

		source := fmt.Sprintf("%s == %v", name, value.Interface())
		if moved.FieldByName(field.Name).IsValid() {
			source += " && moved." + source
		}
		if failures := failuresOf(t, result, source); len(failures) > 0 {
			t.Errorf("Assert(%s) = %+v, want no failures", source, failures)
		}
	}
}

func TestAssertionMayNameATopicThatOnlyOtherStepsHave(t *testing.T) {
	stepWith := func(topic string) Step {
		return Step{Group: &strategy.Group{Topics: []strategy.Topic{{Name: topic, Partitions: 1}}}}
	}
	repeated := stepWith("b")
	empty := Step{Group: &strategy.Group{}}
	result := &Result{Steps: []Step{empty, empty, stepWith("a"), repeated, repeated}}

	failures := failuresOf(t, result, `owner("a", 0) == "" && owner("b", 0) == ""`)

	if len(failures) > 0 {
		t.Errorf("Assert = %+v, want no failures", failures)
	}
}

func TestFieldOfNothingCannotBeEvaluated(t *testing.T) {
	failures := failuresOf(t, runAsserted(t), `find(members, .id == "x").load > 1`)

	if len(failures) != 3 {
		t.Fatalf("Assert = %+v, want a failure in each of 3 steps", failures)
	}
	const want = "cannot get load from nothing"
	if got := failures[0]; !got.Broken || got.Problem != want {
		t.Errorf("Broken, Problem = %v, %q, want true, %q", got.Broken, got.Problem, want)
	}
}

func TestFailureStringTruncatesALongExpression(t *testing.T) {
	source := `strategy == "` + strings.Repeat("ä", 1000) + `"`

	failures := failuresOf(t, runAsserted(t), source)

	if len(failures) != 3 {
		t.Fatalf("Assert = %+v, want a failure in each of 3 steps", failures)
	}
	if got := failures[0].Source; got != source {
		t.Errorf("Source = %s, want the whole expression", got)
	}

	// The limit is 200 characters, not bytes.
	want := `step 0 (start): strategy == "` + strings.Repeat("ä", 187) + `... does not hold: strategy is "table"`
	if got := failures[0].String(); got != want {
		t.Errorf("String = %s\nwant     %s", got, want)
	}
}

func TestFailureStringIsSafeToPrint(t *testing.T) {
	failure := Failure{Step: 1, Event: "join a\x1b[0m,\nb\u2028c\u2029d", Source: "false"}

	if got, want := failure.String(), "step 1 (join a?[0m, b c d): false does not hold"; got != want {
		t.Errorf("String = %q, want %q", got, want)
	}
}

// emptySteps returns a result whose steps have no members and no topics.
func emptySteps(count int) *Result {
	result := &Result{Strategy: "s", Steps: make([]Step, count)}
	for i := range result.Steps {
		result.Steps[i].Group = &strategy.Group{}
	}
	return result
}

func TestAssertRefusesTooManyChecks(t *testing.T) {
	result := emptySteps(2000)
	for count, want := range map[int]string{
		MaxAssertions + 1: "1001, and the maximum is 1000",
		MaxAssertions:     "the maximum is 1000000 checks",
	} {
		_, _, err := Assert(t.Context(), result, slices.Repeat(mustParse(t, "skew < 0"), count))

		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Assert of %d assertions = %v, want an error with %q", count, err, want)
		}
	}
}

func TestOnlyTheFirstFailuresHaveDetails(t *testing.T) {
	failures := failuresOf(t, emptySteps(2000), "skew < 0")

	if len(failures) != 2000 {
		t.Fatalf("failures = %d, want 2000", len(failures))
	}
	if failures[maxDetailed-1].Problem == "" {
		t.Errorf("failure %d has no Problem, want one", maxDetailed-1)
	}
	if got := failures[maxDetailed].Problem; got != "" {
		t.Errorf("Problem of failure %d = %q, want none", maxDetailed, got)
	}
}

func TestAssertStopsWhenCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	_, _, err := Assert(ctx, emptySteps(2000), mustParse(t, "skew < 0"))

	if !errors.Is(err, context.Canceled) {
		t.Errorf("Assert = %v, want context.Canceled", err)
	}
}

func TestAssertStopsNestedLoopsThatExceedTheBudget(t *testing.T) {
	const (
		loops  = "all(partitions, any(partitions, .number < 0) || all(partitions, .number >= 0))"
		budget = 20
	)

	_, _, err := assert(t.Context(), runAsserted(t), mustParse(t, loops), budget)

	const want = "table: step 0 (start): " + loops + " takes too long: reduce its nested loops"
	if err == nil || err.Error() != want {
		t.Errorf("assert = %v, want %q", err, want)
	}
}

// Package cli checks the table of metrics, so this test leaves those out.
func TestDocsListEveryVariable(t *testing.T) {
	page, err := os.ReadFile(filepath.Join("..", "docs", "reference", "simulation.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Assertions\n")
	section, _, _ = strings.Cut(section, "\n## ")

	for _, variable := range reflect.VisibleFields(reflect.TypeFor[variables]()) {
		name := variable.Tag.Get("expr")
		element := variable.Type
		if element.Kind() == reflect.Slice {
			element = element.Elem()
		}
		hasFields := element.Kind() == reflect.Struct
		if name == "" || !hasFields && name != "strategy" {
			continue
		}

		_, row, ok := strings.Cut(section, "\n| `"+name+"` |")
		if !ok {
			t.Errorf("the section Assertions has no row about %s, want one", name)
			continue
		}
		row, _, _ = strings.Cut(row, "\n")

		for i := 0; hasFields && i < element.NumField(); i++ {
			if field := element.Field(i).Tag.Get("expr"); field != "" && !strings.Contains(row, "`"+field+"`") {
				t.Errorf("the row about %s is %q, want the field %s in it", name, row, field)
			}
		}
	}
}

func TestPolicyVariables(t *testing.T) {
	firstOnly := func(*strategy.Table) strategy.Constraints {
		return strategy.Constraints{Eligible: func(member, _ int) bool { return member == 0 }}
	}
	failing := strategy.Fallback(sticky.Assignor{Within: unknownConstraints{}})
	failing.Logger = slog.New(slog.DiscardHandler)

	tests := map[string]struct {
		assignor strategy.Assignor
		holds    string
	}{
		"only one member is eligible": {
			assignor: sticky.Assignor{Within: strategy.ConstraintsFunc(firstOnly)},
			holds:    "regret > 0 && policy.constrained && policy.known && policy.regret == 0",
		},
		"no constraints": {
			assignor: sticky.Assignor{},
			holds:    "policy.balances == 'partitions' && policy.known && policy.max == 3",
		},
		"the assignor does not say what it balances": {
			assignor: keep{},
			holds:    "policy.balances == 'unknown' && !policy.known",
		},
		"the constraints fail": {
			assignor: failing,
			holds:    "policy.constrained && policy.violations == 0 && unassigned == 6",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			scenario := mustRead(t, "topics: {t: 6}\nmembers: 2\nassert:\n- "+test.holds)
			result := mustRun(t, scenario, test.assignor)

			failures, _, err := Assert(t.Context(), result, scenario.Assertions)

			if err != nil || len(failures) > 0 {
				t.Errorf("Assert(%s) = %+v, %v, want no failures", test.holds, failures, err)
			}
		})
	}
}

type unknownConstraints struct{}

func (unknownConstraints) Constraints(context.Context, *strategy.Table) (strategy.Constraints, error) {
	return strategy.Constraints{}, errors.New("cause")
}

package rules_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// operatorGroup returns a group with one member and one partition. The
// partition is assigned only if the "eligible" rule is true. A bare member has
// no labels or signals.
func operatorGroup(bare bool) *strategy.Group {
	m := strategy.Member{ID: "m", Topics: []string{"eu.orders"}, Generation: strategy.NoGeneration}
	if !bare {
		m.Labels = map[string]string{"tier": "gold", "cpu": "16", "empty": "", "nan": "NaN", "inf": "Inf"}
		m.Signals = map[string]float64{"load": 2.5, "idle": 0}
	}

	topic := strategy.Topic{Name: "eu.orders", Partitions: 1, Signals: map[string][]float64{"depth": {0}}}
	return &strategy.Group{Name: "g", Leader: "m", Members: []strategy.Member{m}, Topics: []strategy.Topic{topic}}
}

// trueWhenMissing lists expressions about missing values. They must be true
// whether or not the member has other labels and signals.
var trueWhenMissing = []string{
	`member.labels.x == ""`, `member.labels.x != "gold"`,
	`member.labels.x == nil`, `nil == member.labels.x`, `!(member.labels.x != nil)`, `member.signals.x == nil`,
	`partition.signals.x == nil`, `partition.signals.depth != nil`,
	`(member.labels.x ?? "d") == "d"`, `(member.labels["x"] ?? "d") == "d"`, `(member.signals.x ?? 3) == 3`,
	`(member.labels[partition.topic] ?? "d") == "d"`, `(partition.signals.depth ?? 3) == 0`,
	`(member.labels.x ?? member.labels.y ?? "d") == "d"`, `(member.labels.x ?? (member.labels.y ?? "d")) == "d"`,
	`(member.labels.x ?? member.labels.y) == ""`, `(member.labels.x ?? member.labels.y) == nil`,
	`(member.signals.x ?? 3) + 1 > 3.5`, `float(member.labels.x ?? 2) == 2`, `int(member.labels.x ?? "2") == 2`,
	`string(member.signals.x ?? 3.5) == "3.5"`, `(trim(member.labels.x) ?? "") == ""`,
	`((partition.number == 0 ? member.labels.x : "a") ?? "d") == "d"`,
	`((partition.number > 0 ? lower(member.labels.x) : nil) ?? "d") == "d"`,
	`member.labels?.x == ""`, `member.labels?.x == nil`, `member.labels?.x != "gold"`,
	`(member?.labels?.x ?? "d") == "d"`, `(member.labels?.["x"] ?? "d") == "d"`, `lower(member.labels?.x) == ""`,
	`let v = member.labels.x; v == nil && v == "" && (v ?? "d") == "d"`,
	`let v = member.signals.x; let w = v; (w ?? 3) == 3`, `let l = member.labels; l.x == nil && l?.x == ""`,
	`member.labels.x in [nil, "gold"]`, `member.labels.x in ["", "gold"]`, `member.labels.x not in ["gold"]`,
	`all([member.labels.x, member.labels.y], # == nil)`, `all(["x", "y"], member.labels[#] == nil)`,
	`"x" not in member.labels`, `"x" not in member.signals`, `"x" not in partition.signals`,
	`member.rack == nil && member.rack == ""`, `(member.host ?? member.instance ?? "d") == "d"`,
	`(partition.leader_rack ?? "d") == "d"`, `(partition.lag ?? 7) == 7`, `(partition.rate ?? 7) == 7`,
	`(partition.weight ?? 7) == 7`, `!(partition.active ?? false)`, `(member.uptime ?? group.uptime ?? 7) == 7`,
	`partition.racks == nil`, `partition.racks == []`, `member.id != nil`, `(partition.number ?? 7) == 0`,
	`(partition.racks[0] ?? "d") == "d"`, `partition.racks?.[0] != "a"`, `member.topics?.[3] == nil`,
	`first(partition.racks) != "a"`, `last(partition.racks) not in ["a"]`, `(first(partition.racks) ?? "d") == "d"`,
	`find(member.topics, # == "x") != "x"`, `find(member.topics, # == "x") == nil`,
	`(partition.number > 0 ? "a" : nil) != "a"`, `({"a": 1}[member.id] ?? 2) + 1 > 2`,
	`number(member.labels, "x", 4) == 4`, `(number(member.signals, "x", 4) ?? 5) == 4`,
	`len(group.members_with["x=y"]) == 0`, `group.draining == 0`,
}

var trueWhenPresent = []string{
	// These expressions read labels and signals that exist, including those
	// with an empty or zero value.
	`member.labels.tier != nil`, `(member.labels.empty ?? "d") == ""`, `(member.signals.idle ?? 3) == 0`,
	`"empty" in member.labels`, `member.labels?.tier == "gold"`, `group.members_with["tier=gold"] == [member.id]`,
	`(member.labels.tier ?? 0) == "gold"`,
	// Arithmetic and logic.
	`1 + 2 * 3 - 4 == 3`, `7 / 2 == 3.5`, `7 % 4 == 3`, `-7 % 4 == -3`, `2 ^ 3 == 8 and 2 ** -1 == 0.5`,
	`-2 ^ 2 == -4`, `(partition.number + 5) % 3 in 0..2`, `partition.number + 1 in [1, 2]`, `4 / 2 in [1, 2]`,
	`9007199254740992 + 1 != 9007199254740992`, `0 * 9223372036854775807 == 0`, `member.topics[1 - 1] != ""`,
	`0 < (member.signals.load + 1) / 2 < 3`, `0 < number(member.labels, "cpu", 1) <= 16`,
	`0 < (member.signals.x ?? 1) < 2`, `partition.number == 0 or 1 / partition.number > 0`,
	`not (partition.number > 0 && 1 % partition.number == 0)`, `if partition.active { true } else { false }`,
	// Text.
	`"a" + "b" == "ab"`, `"a" < "b"`, `member.labels.cpu > "4"`, `member.labels.cpu <= "100"`, `"m16" < "m4"`,
	`partition.topic matches "^eu\\."`, `partition.topic contains "ord"`, `partition.topic startsWith "eu"`,
	`partition.topic endsWith "ers"`, `partition.topic[0:2] == "eu"`, `partition.topic[3:99] == "orders"`,
	`hasPrefix("ab", "a") && hasSuffix("ab", "b")`, `indexOf("aba", "x") == -1 && lastIndexOf("aba", "a") == 2`,
	`lower("A") + upper("b") == "aB"`, `trim(" a ") == trimPrefix(trimSuffix("xay", "y"), "x")`, `len("äb") == 2`,
	`split(partition.topic, ".")[-1] == "orders"`, `(split(partition.topic, ".")[2] ?? "d") == "d"`,
	// Numbers and conversions.
	`abs(-2) == 2`, `ceil(1.2) == 2`, `floor(-1.2) == -2`, `round(2.5) == 3`, `round(partition.number) == 0`,
	`floor(partition.number) in [0, 1]`, `max(1, member.signals.load) != 1`, `min(3, member.signals.load) not in [3]`,
	`max(1, 2) % 2 == 0`, `int(2.9) == 2`, `int(member.labels.cpu) == 16`, `float("1.5") == 1.5`,
	`string(1000000.0) == "1000000"`, `string(round(-0.2)) == "0"`, `string(1) + string(true) == "1true"`,
	`number(member.labels, "nan", 4) == 4`, `number(member.labels, "cpu", 1 + 1) == 16`,
	// Lists.
	`member.topics == ["eu.orders"]`, `["eu", "orders"] == split(partition.topic, ".")`,
	`filter(member.topics, true) == member.topics`, `member.topics != ["x"]`, `map([1, 2], # * 2) == [2, 4]`,
	`sum([1, 2.5]) == 3.5`, `sum([1, 2], # / 4) != 1`, `sum(partition.racks, len(#)) == 0`, `sum([1, 2]) % 2 == 1`,
	`mean([1, 2]) == 1.5`, `median([1, 9, 2]) == 2`, `mean([]) == 0`, `(max([]) ?? 4) == 4`,
	`count([1, 2], # > 1) == 1`, `count([true, false]) == 1`, `one([1, 2], # > 1)`, `none([1], # > 1)`,
	`all(partition.racks, false) && !any(partition.racks, true)`, `first(filter([1, 2], # > 1)) == 2`,
}

// failing maps expressions to the error that they cause in Assign.
var failing = map[string]string{
	`partition.weight / 0 < 100`:                   "division by zero",
	`0 / partition.number != 1`:                    "division by zero",
	`min(1 / member.signals.idle, 5) == 5`:         "division by zero",
	`any([1], # / 0.0 > 1)`:                        "division by zero",
	`1 % partition.number == 0`:                    "division by zero",
	`0 ^ -1 > 1`:                                   "no finite result",
	`(-8) ** 0.5 > 1`:                              "no finite result",
	`10 ^ 400 > 1`:                                 "no finite result",
	`1e308 * 10 > 1`:                               "no finite result",
	`1e308 + 1e308 > 1`:                            "no finite result",
	`1e308 / 0.1 > 1`:                              "no finite result",
	`sum([1e308, 1e308]) > 1`:                      "no finite result",
	`mean([1e308, 1e308]) > 1`:                     "no finite result",
	`float(member.labels.nan) > 1`:                 "no finite result",
	`float(member.labels.inf) > 1`:                 "no finite result",
	`9223372036854775807 + group.members > 0`:      "overflows",
	`-9223372036854775807 - 2 < 0`:                 "overflows",
	`abs(-9223372036854775807 - 1) > 0`:            "overflows",
	`4294967296 * 4294967296 > 0`:                  "overflows",
	`sum([9223372036854775807, 1]) > 0`:            "overflows",
	`int(1e30) > 0`:                                "overflows",
	`int(member.labels.x) > 0`:                     `"" is not a whole number; use number(`,
	`float(member.labels.tier) > 0`:                `"gold" is not a number; use number(`,
	`member.topics[3] == ""`:                       "index out of range",
	`lower(first(partition.racks)) == ""`:          "give it a default with ??",
	`max([]) > 1`:                                  "give it a default with ??",
	`{"a": 1}[member.id] + 1 > 1`:                  "give it a default with ??",
	`max(1, member.signals.load) % 2 == 0`:         "int(...)",
	`float(first(partition.racks)) > 1`:            "give it a default with ??",
	`number(member.labels, "x", max([])) == 0`:     "give it a default with ??",
	`number(member.labels, first([]), 1) == 1`:     "give it a default with ??",
	`number(member.labels, "x", {"m": "a"}.m) > 0`: "text",
}

// refused maps invalid expressions to the hint in their compile error.
var refused = map[string]string{
	`member.labels.cpu > 4`:                   "number(member.labels",
	`member.labels.cpu == 4`:                  "number(member.labels",
	`member.labels.cpu * 2 > 4`:               "number(member.labels",
	`member.labels.cpu in [4, 8]`:             "number(member.labels",
	`member.labels.cpu in [4, 8.5]`:           "number(member.labels",
	`member.labels.cpu in 1..8`:               "number(member.labels",
	`(member.labels.cpu ?? 1) > 4`:            "number(member.labels",
	`(member.labels.cpu ?? 1) == 16`:          "number(member.labels",
	`(member.labels.cpu ?? 1) in [16]`:        "number(member.labels",
	`max(split(member.labels.cpu, ",")) > 1`:  "number(member.labels",
	`sum(member.topics) > 1`:                  "number(member.labels",
	`partition.number in ["0"]`:               "string(...)",
	`partition.topic + partition.number > ""`: "string(...)",
	`{"0": true}[partition.number]`:           "string(...)",
	`member.labels.on == true`:                `== "true"`,
	`partition.lag % 2 == 0`:                  "int(...)",
	`"eu" in partition.topic`:                 "contains",
	`member.topics contains "a"`:              "x in list",
	`"rack" in member`:                        "!= nil",
	`count(member.topics) > 0`:                "len(",
	`(lower(member.labels.x) ?? "d") == "d"`:  "directly",
	`(float(member.labels.x) ?? 1) == 1`:      "directly",
	`member.signals.x * 2 != nil`:             "directly",
	`let v = upper(member.labels.x); v==nil`:  "directly",
}

// eligible evaluates an expression as the "eligible" rule of an operatorGroup.
func eligible(t *testing.T, source string, bare bool) (bool, error) {
	a, err := rules.New(rules.Config{Name: "test", Eligible: source, Logger: quiet})
	if err != nil {
		t.Errorf("New(%s) = %v, want no error", source, err)
		return true, nil
	}

	got, err := a.Assign(t.Context(), operatorGroup(bare))
	return len(got.Members["m"]) == 1, err
}

func TestExpressionsAreTrue(t *testing.T) {
	for _, source := range slices.Concat(trueWhenMissing, trueWhenPresent) {
		if ok, err := eligible(t, source, false); !ok {
			t.Errorf("%s = false, %v, want true", source, err)
		}
	}
}

func TestExpressionsAreTrueWithoutLabelsAndSignals(t *testing.T) {
	for _, source := range trueWhenMissing {
		if ok, err := eligible(t, source, true); !ok {
			t.Errorf("%s = false, %v, want true", source, err)
		}
	}

	// These may be false without labels, but must not panic.
	for _, source := range trueWhenPresent {
		_, _ = eligible(t, source, true)
	}
}

func TestKnownValuesAreNotNil(t *testing.T) {
	g := operatorGroup(false)
	g.Members[0].Rack = "r"
	g.Topics[0].Racks = [][]string{{"r"}}
	g.Topics[0].LeaderRacks = []string{"r"}
	g.Topics[0].Weights = []float64{0}

	for _, field := range []string{"member.rack", "partition.racks", "partition.leader_rack", "partition.weight"} {
		answer, err := mustNew(t, rules.Config{Eligible: field + " != nil"}).Assign(t.Context(), g)
		if err != nil || answer.Count("m") != 1 {
			t.Errorf("%s != nil is false, with error %v, want true", field, err)
		}
	}
}

func TestFailingExpressionsSayWhy(t *testing.T) {
	for source, want := range failing {
		if _, err := eligible(t, source, false); !says(err, want) {
			t.Errorf("%s: Assign = %v, want an error with %q", source, err, want)
		}
	}
}

func TestRefusedExpressionsGetAHint(t *testing.T) {
	for source, want := range refused {
		if _, err := rules.New(rules.Config{Name: "test", Eligible: source}); !says(err, want) {
			t.Errorf("%s: New = %v, want a refusal with %q", source, err, want)
		}
	}
}

func TestEveryBuiltinHasACase(t *testing.T) {
	all := strings.Join(slices.Concat(trueWhenMissing, trueWhenPresent), " ")
	for _, name := range expression.Builtins() {
		if !strings.Contains(all, name+"(") {
			t.Errorf("no case calls %s, want one in trueWhenPresent", name)
		}
	}
}

// says reports whether the first line of an error contains the given text. It
// ignores the other lines, because they quote the expression.
func says(err error, want string) bool {
	return err != nil && strings.Contains(strings.SplitN(err.Error(), "\n", 2)[0], want)
}

// A weight rule that has a default for a missing signal applies even if a topic
// lacks the signal. The assignor still requests that signal.
func TestWeightWithDefault(t *testing.T) {
	cases := map[string]string{
		`partition.signals.depth ?? 1`:                                 "depth",
		`partition.signals.depth != nil ? partition.signals.depth : 1`: "depth",
		`"depth" in partition.signals ? 3 : 1`:                         "depth",
		`partition.lag ?? 1`:                                           "lag",
		`partition.rate ?? 1`:                                          "rate",
	}

	for source, signal := range cases {
		a := mustNew(t, rules.Config{Weight: source})
		if got := a.Signals(); !slices.Equal(got, []string{signal}) {
			t.Errorf("%s: Signals = %q, want only %s", source, got, signal)
		}

		// Topic a's one partition weighs as much as topic b's three.
		both := []string{"a", "b"}
		got, err := a.Assign(t.Context(), &strategy.Group{
			Members: []strategy.Member{{ID: "x", Topics: both}, {ID: "y", Topics: both}},
			Topics: []strategy.Topic{
				{Name: "a", Partitions: 1, Signals: map[string][]float64{signal: {3}}}, {Name: "b", Partitions: 3},
			},
		})
		if err != nil || len(got.Members["x"]) != 1 || len(got.Members["y"]) != 1 {
			t.Errorf("%s: Assign = %v, %v, want one topic for each member", source, got.Members, err)
		}
	}
}

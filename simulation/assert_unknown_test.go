package simulation

import (
	"context"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// followsLoad says that it balances measured load.
type followsLoad struct{ keep }

func (f followsLoad) Balance(context.Context, *strategy.Table) (strategy.Balance, error) {
	return strategy.Balance{Assignor: f.Name(), Of: strategy.BalancesLoad}, nil
}

func TestAssertionsFailOnlyIfTheyReadAnUnknownFigure(t *testing.T) {
	nobody := func(*strategy.Table) strategy.Constraints {
		return strategy.Constraints{Eligible: func(int, int) bool { return false }}
	}
	const (
		unassigned     = " has no value: 6 partitions are unassigned"
		unknownBalance = " has no value: what the strategy balances"
	)
	tests := map[string]struct {
		assignor strategy.Assignor
		problems map[string]string // by condition; "" if the condition holds
	}{
		"no member is eligible": {
			assignor: sticky.Assignor{Within: strategy.ConstraintsFunc(nobody)},
			problems: map[string]string{
				"regret == 0":                   "regret" + unassigned,
				"not (regret > 0)":              "regret" + unassigned,
				"0 <= regret_ratio < 1":         "regret_ratio" + unassigned,
				"(policy.regret ?? 0) == 0":     "policy.regret" + unassigned,
				"let p = policy; p.regret == 0": "policy.regret" + unassigned,
				"all(members, .load >= regret)": "regret" + unassigned,
				"unassigned > 0 || regret == 0": "",
				"skew == 0":                     "",
			},
		},
		"the assignor does not say what it balances": {
			assignor: keep{},
			problems: map[string]string{
				"regret >= 0":                         "regret" + unknownBalance,
				"excess == 0":                         "excess" + unknownBalance,
				"moved.excess == 0":                   "moved.excess" + unknownBalance,
				"policy.voluntary_minimum == 0":       "policy.voluntary_minimum" + unknownBalance,
				"!policy.known || policy.regret == 0": "",
				"all(partitions, .lag < 3)":           "partitions.lag has no value: no topic has lag",
			},
		},
		"the assignor follows measured load": {
			assignor: followsLoad{},
			problems: map[string]string{"regret == 0": "regret has no value: the strategy follows measured load"},
		},
		"the optimum is known": {
			assignor: sticky.Assignor{},
			problems: map[string]string{"regret + excess + moved.voluntary_minimum + policy.regret == 0": ""},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			for condition, want := range test.problems {
				scenario := mustRead(t, "topics: {t: 6}\nmembers: 2\nassert:\n- '"+condition+"'")
				result := mustRun(t, scenario, test.assignor)

				failures, _, err := Assert(t.Context(), result, scenario.Assertions)
				if err != nil {
					t.Fatalf("Assert(%s) = %v, want no error", condition, err)
				}

				switch {
				case want == "" && len(failures) > 0:
					t.Errorf("Assert(%s) = %+v, want no failures", condition, failures)
				case want != "" && (len(failures) == 0 || !strings.HasPrefix(failures[0].Problem, want)):
					t.Errorf("Assert(%s) = %+v, want the problem %q", condition, failures, want)
				}
			}
		})
	}
}

func TestAssertDoubtsInputsThatOnlySomeHave(t *testing.T) {
	const (
		withLag   = "{partitions: 2, signals: {lag: [1]}}"
		withRacks = "{partitions: 2, racks: [[a]], leader_racks: [a]}"
	)
	tests := map[string]struct {
		topics, members, condition string
		want                       string // in the only doubt, or "" for none
	}{
		"every topic has lag": {topics: "t: " + withLag, members: "a", condition: "all(partitions, .lag < 3)"},
		"a topic lacks lag": {
			topics: "u: 1, t: " + withLag, members: "a", condition: "all(partitions, .lag < 3)",
			want: `the lag of topic "u" is unknown`,
		},
		"unknown lag has a default": {
			topics: "u: 1, t: " + withLag, members: "a", condition: "all(partitions, (.lag ?? 0) < 3)",
		},
		"all racks are known": {
			topics: "t: " + withRacks, members: "{id: a, rack: a}", condition: "rack_misses + leader_rack_misses == 0",
		},
		"a member lacks a rack": {
			topics: "t: " + withRacks, members: "{id: a, rack: a}, b", condition: "rack_misses == 0",
			want: `member "b" has no rack`,
		},
		"a topic lacks racks": {
			topics: "u: 1, t: " + withRacks, members: "{id: a, rack: a}", condition: "rack_misses == 0",
			want: `the racks of topic "u" are unknown`,
		},
		"a topic lacks leader racks": {
			topics: "u: 1, t: " + withRacks, members: "{id: a, rack: a}", condition: "leader_rack_misses == 0",
			want: `the racks of topic "u" are unknown`,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			// Both steps lack the input, but that is only one doubt.
			scenario := mustRead(t, "topics: {"+test.topics+"}\nmembers: ["+test.members+"]\nevents: [grow: {t: 3}]")
			result := mustRun(t, scenario, keep{})

			failures, doubts, err := Assert(t.Context(), result, mustParse(t, test.condition))
			if err != nil || len(failures) > 0 {
				t.Fatalf("Assert = %+v, %v, want no failures", failures, err)
			}

			switch {
			case test.want == "" && len(doubts) > 0:
				t.Errorf("doubts = %q, want none", doubts)
			case test.want != "" && (len(doubts) != 1 || !strings.Contains(doubts[0], test.want)):
				t.Errorf("doubts = %q, want one with %q", doubts, test.want)
			}
		})
	}
}

func TestEmptyListOfAssertionsIsADoubtButNilIsNot(t *testing.T) {
	for want, assertions := range [][]*Assertion{0: nil, 1: {}} {
		failures, doubts, err := Assert(t.Context(), emptySteps(1), assertions)

		if err != nil || len(failures) > 0 || len(doubts) != want {
			t.Errorf("Assert(%#v) = %v, %q, %v, want only %d doubts",
				assertions, failures, doubts, err, want)
		}
	}
}

// A name that no step has may be a typing mistake. It causes a doubt, or makes
// the assertion vacuous if it selects what to check. One that only makes an
// exception hides no failure, so it is accepted.
func TestAssertReportsNamesThatNoStepHas(t *testing.T) {
	member := strategy.Member{ID: "a", Rack: "x", Labels: map[string]string{"tier": "gold"}}
	member.Topics = []string{"t"}
	group := strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: 2}}, Members: []strategy.Member{member}}
	result := mustRun(t, &Scenario{Group: group}, sticky.Assignor{})

	sourcesByOutcome := map[string][]string{
		"quiet": {
			`all(partitions, .topic == "dlq" || .owner != "")`,
			`all(partitions, .topic == "dlq" or .topic == "retry" or .owner != "")`,
			`all(partitions, .topic in ["dlq"] ? true : .owner != "")`,
			`all(filter(partitions, .topic != "dlq"), .owner != "")`,
			`none(partitions, .topic not in ["dlq"] && .owner == "")`,
			`!any(partitions, .topic != "dlq" && .owner == "")`,
			`count(partitions, .topic != "dlq" && .owner == "") == 0`,
			`all(members, .labels.canary == "yes" || .load > 0)`,
			`all(members, "canary" in .labels || .load > 0)`,
			`none(members, (.labels.zone ?? "a") == "b")`,
			`all(partitions, .owner in ["a", "b"])`,
			`none(members, .rack == "x" && .labels.tier == "gold" && .id startsWith "a" && .load > 2)`,
			`all(members, .load < int(.labels.max ?? "9"))`,
			`all(partitions, (.lag ?? 3) == 3)`,
		},
		"doubt": {
			`all(partitions, .topic == "dlq" ? .owner == "" : .owner != "")`,
			`let own = filter(partitions, .topic != "dlq"); all(own, .owner != "")`,
			`none(partitions, .topic in ["t", "u"] && .owner == "")`,
			`none(partitions, .owner startsWith "b")`,
			`none(members, (.labels.tier ?? "") == "glod")`,
			`owner("t", 0) != "b"`,
			`none(members, .rack == "y")`,
			`none(members, .instance == "i")`,
			`none(members, "u" in .topics)`,
			`all(members, .labels.tier != "glod")`,
		},
		"vacuous": {
			`all(partitions, .topic != "u" || .owner == "b")`,
			`none(partitions, .topic == "u" || .owner == "")`,
			`all(filter(partitions, .topic == "u"), .owner == "b")`,
			`count(partitions, .topic == "u") <= 1`,
			`none(members, .labels.teir == "gold")`,
			`all(partitions, .lag < 3)`,
		},
		"failure": {`all(partitions, .lag > 3)`, `all(partitions, .topic == "u")`},
	}
	for want, sources := range sourcesByOutcome {
		for _, source := range sources {
			failures, doubts, err := Assert(t.Context(), result, mustParse(t, source))

			if got := outcomeOf(failures, doubts); got != want || err != nil {
				t.Errorf("Assert(%s) = %s (%v, %q, %v), want %s", source, got, failures, doubts, err, want)
			}
		}
	}
}

func TestLabelNamedTopicIsNoTopic(t *testing.T) {
	result := mustRun(t, mustRead(t, "topics: {t: 2}\nmembers: [{id: a, labels: {topic: u}}]"), keep{})

	failures := failuresOf(t, result, `none(partitions, .topic == "u")`)

	if got := outcomeOf(failures, nil); got != "vacuous" {
		t.Errorf("Assert = %s (%+v), want vacuous", got, failures)
	}
}

func outcomeOf(failures []Failure, doubts []string) string {
	switch {
	case len(failures) > 0 && failures[0].Vacuous:
		return "vacuous"
	case len(failures) > 0:
		return "failure"
	case len(doubts) > 0:
		return "doubt"
	}
	return "quiet"
}

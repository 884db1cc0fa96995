package rules_test

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

func TestNewChecksOptions(t *testing.T) {
	cases := map[string]struct {
		config rules.Config
		want   string // part of the error, if there must be one
	}{
		"the highest fractions":   {config: rules.Config{Tolerance: 10, Hysteresis: 10}},
		"locality alone":          {config: rules.Config{Locality: true}},
		"per_topic alone":         {config: rules.Config{PerTopic: true}},
		"a tolerance above 10":    {config: rules.Config{Tolerance: 11}, want: "tolerance: invalid fraction"},
		"a tolerance of NaN":      {config: rules.Config{Tolerance: math.NaN()}, want: "tolerance: invalid fraction"},
		"a hysteresis above 10":   {config: rules.Config{Hysteresis: 11}, want: "hysteresis: invalid fraction"},
		"a hysteresis of NaN":     {config: rules.Config{Hysteresis: math.NaN()}, want: "hysteresis: invalid fraction"},
		"negative locality_moves": {config: rules.Config{Locality: true, LocalityMoves: -1}, want: "must be from 1"},
	}

	for name, c := range cases {
		c.config.Name = "test"

		_, err := rules.New(c.config)

		if c.want == "" && err != nil {
			t.Errorf("%s: New = %v, want no error", name, err)
		}
		if c.want != "" && !says(err, c.want) {
			t.Errorf("%s: New = %v, want an error with %q", name, err, c.want)
		}
	}
}

func TestNewChecksName(t *testing.T) {
	for name, valid := range map[string]bool{
		"a-z_0.9":                true,
		strings.Repeat("a", 200): true,
		strings.Repeat("a", 201): false,
		"-a":                     false,
		"a.":                     false,
		"a b":                    false,
		"aBc":                    false,
	} {
		if _, err := rules.New(rules.Config{Name: name}); (err == nil) != valid {
			t.Errorf("New with the name %q = %v, want success: %t", name, err, valid)
		}
	}
}

func TestBalanceHoldsTheValuesOfTheRules(t *testing.T) {
	table, err := strategy.Tabulate(group(map[string]string{"a": "1", "b": "3"}, 0.5, 2))
	if err != nil {
		t.Fatal(err)
	}

	cases := map[string]struct {
		config              rules.Config
		weights, capacities []float64
	}{
		"no rules":         {},
		"weight":           {config: rules.Config{Weight: `partition.weight`}, weights: []float64{0.5, 2}},
		"all weights of 0": {config: rules.Config{Weight: `0`}},
		"capacity":         {config: rules.Config{Capacity: `int(member.labels.x)`}, capacities: []float64{1, 3}},
		"a capacity above MaxWeight": {
			config:     rules.Config{Capacity: `member.id == "a" ? 1e300 : 1`},
			capacities: []float64{strategy.MaxWeight, 1},
		},
	}

	for name, c := range cases {
		got, err := mustNew(t, c.config).Balance(t.Context(), table)
		if err != nil || !slices.Equal(got.Weights, c.weights) || !slices.Equal(got.Capacities, c.capacities) {
			t.Errorf("%s: Balance = %+v, %v, want weights %v and capacities %v",
				name, got, err, c.weights, c.capacities)
		}
	}
}

func TestMembersWithNeedsAValue(t *testing.T) {
	const advice = `eligible: group.members_with["zone"] is always empty; ` +
		`add the label's value, as in group.members_with["zone=VALUE"]`
	for source, want := range map[string]string{
		`len(group.members_with["zone"]) == 0`:                      advice,
		`len(group.members_with.zone ?? []) == 0`:                   advice,
		`"zone" not in group.members_with`:                          advice,
		`len(group.members_with["zone=a.b"]) == 0`:                  "",
		`len(group.members_with["zone="]) == 0`:                     "",
		`len(group.members_with["zone=" + member.labels.zone]) > 0`: "",
	} {
		_, err := rules.New(rules.Config{Name: "p", Eligible: source})

		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("New(%s) = %v, want %q", source, err, want)
		}
	}
}

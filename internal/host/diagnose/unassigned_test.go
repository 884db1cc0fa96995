package diagnose

import (
	"errors"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

type inputUser struct {
	strategy.Assignor
	inputs []string
}

func (u inputUser) Inputs() []string { return u.inputs }

const (
	noLabels = "it reads labels and no member has any"
	noRack   = "it reads members' racks and no member has one"
)

func TestHintNamesDeclaredInputs(t *testing.T) {
	a := &strategy.Assignment{Unassigned: []strategy.Unassigned{{Topic: "jobs", Reason: strategy.ReasonIneligible}}}
	for _, test := range []struct {
		assignor strategy.Assignor
		want     string
	}{
		{inputUser{}, ""},
		{inputUser{inputs: []string{"member.labels.tier"}}, noLabels},
		{strategy.Fallback(inputUser{inputs: []string{strategy.InputMemberRack}}), noRack},
	} {
		got := UnassignedOf(labelled(nil), a, SuspectsOf(test.assignor)).Hint
		if got != test.want {
			t.Errorf("%+v: got %q, want %q", test.assignor, got, test.want)
		}
	}
}

func TestHintAfterFailures(t *testing.T) {
	a := &strategy.Assignment{Unassigned: []strategy.Unassigned{{Topic: "jobs", Reason: strategy.ReasonIneligible}}}
	first := strategy.Failure{Assignor: "p", Next: "sticky", Err: errors.New("exit status 1\nmore detail")}
	second := strategy.Failure{Assignor: "sticky", Next: "last resort", Err: errors.New("invalid assignment")}
	labels := []string{"member.labels.tier"}

	for name, test := range map[string]struct {
		inputs   []string
		failures []strategy.Failure
		want     string
	}{
		"no guess":        {nil, []strategy.Failure{first, second}, "assignor p failed (exit status 1)"},
		"fallback worked": {labels, []strategy.Failure{first}, noLabels},
		"declared input": {
			labels, []strategy.Failure{first, second}, "assignor p failed (exit status 1), " + noLabels,
		},
	} {
		suspects := SuspectsOf(inputUser{inputs: test.inputs}).After(test.failures)
		if got := UnassignedOf(labelled(nil), a, suspects).Hint; got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

package diagnose

import (
	"testing"

	"github.com/assignkit/assignkit/internal/optional"
	"github.com/assignkit/assignkit/strategy"
)

type inputUser struct {
	strategy.Assignor
	inputs []string
}

func (u inputUser) Inputs() []string { return u.inputs }

type constraintKeeper struct{ inputUser }

var _ optional.ConstraintKeeper = constraintKeeper{}

func (constraintKeeper) KeepsConstraints() {}

func TestHintNamesDeclaredInputs(t *testing.T) {
	a := &strategy.Assignment{Unassigned: []strategy.Unassigned{{Topic: "jobs", Reason: strategy.ReasonIneligible}}}
	for _, test := range []struct {
		assignor strategy.Assignor
		want     string
	}{
		{inputUser{}, "no member has labels, no member has a rack, no racks of partitions are known"},
		{inputUser{inputs: []string{"member.labels.tier"}}, "no member has labels"},
		{strategy.Fallback(inputUser{inputs: []string{strategy.InputMemberRack}}), "no member has a rack"},
		{constraintKeeper{}, ""},
	} {
		got := UnassignedOf(labelled(nil), a, HintInputs(test.assignor)...).Hint
		if got != test.want {
			t.Errorf("%+v: got %q, want %q", test.assignor, got, test.want)
		}
	}
}

package strategytest

import (
	"context"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

// careless states a constraint that it does not keep, and misspells a label.
type careless struct{ strategy.Assignor }

func (careless) Inputs() []string { return []string{"member.labels.plan", "member.labels.paln"} }

func (careless) Constraints(_ context.Context, t *strategy.Table) (strategy.Constraints, error) {
	eligible := func(m, _ int) bool { return t.Group.Members[m].Labels["plan"] != "trial" }
	return strategy.Constraints{Eligible: eligible}, nil
}

var withTrialMember = &strategy.Group{
	Topics:  []strategy.Topic{{Name: "payments", Partitions: 4}},
	Members: []strategy.Member{{ID: "a"}, {ID: "b", Labels: map[string]string{"plan": "trial"}}},
}

// The built-in groups have no label "plan", so they cannot show these faults.
func TestLikeExercisesThePolicy(t *testing.T) {
	newAssignor := always(careless{assignorFunc(good)})

	virtual(t, func(t *testing.T) {
		for name, want := range map[string]string{"answers": `the label "paln"`, "valid": "is not eligible"} {
			without := newChecker(Options{}, newAssignor).apply(ruleNamed(name))
			with := newChecker(Options{Like: withTrialMember}, newAssignor).apply(ruleNamed(name))

			if len(without) > 0 {
				t.Errorf("%s: faults without Like = %v, want none", name, without)
			}
			if len(with) == 0 || !strings.Contains(with[0].Detail, want) {
				t.Errorf("%s: faults with Like = %v, want %q in the first", name, with, want)
			}
		}
	})
}

func TestIneligibleDoesNotExcuseWhatTheConstraintsAdmit(t *testing.T) {
	assignNothing := assignorFunc(func(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
		table, _ := strategy.Tabulate(g)
		return table.AssignmentWithin(table.Unowned(), strategy.Constraints{}), nil
	})
	options := Options{Like: withTrialMember, Ineligible: true}

	virtual(t, func(t *testing.T) {
		faults := newChecker(options, always(careless{assignNothing})).apply(ruleNamed("reasons"))

		const want = `constraints admit member "a"`
		if len(faults) == 0 || !strings.Contains(faults[0].Detail, want) {
			t.Errorf("faults = %v, want %q in the first", faults, want)
		}
	})
}

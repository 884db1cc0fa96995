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

func TestLikeExercisesThePolicy(t *testing.T) {
	like := &strategy.Group{
		Topics:  []strategy.Topic{{Name: "payments", Partitions: 4}},
		Members: []strategy.Member{{ID: "a"}, {ID: "b", Labels: map[string]string{"plan": "trial"}}},
	}
	virtual(t, func(t *testing.T) {
		for i, want := range map[int]string{1: `the label "paln"`, 2: "is not eligible"} {
			without := newChecker(Options{}, always(careless{assignorFunc(good)})).apply(rules[i])
			with := newChecker(Options{Like: like}, always(careless{assignorFunc(good)})).apply(rules[i])
			if len(without) > 0 || len(with) == 0 || !strings.Contains(with[0].Detail, want) {
				t.Errorf("%s: %v without Like, and %v with it", rules[i].name, without, with)
			}
		}
		nothing := assignorFunc(func(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
			table, _ := strategy.Tabulate(g)
			return table.AssignmentWithin(table.Unowned(), strategy.Constraints{}), nil
		})
		faults := newChecker(Options{Like: like, Ineligible: true}, always(careless{nothing})).apply(rules[3])
		if len(faults) == 0 || !strings.Contains(faults[0].Detail, `constraints admit member "a"`) {
			t.Errorf("assigning nothing gives %v, want a member that is admitted", faults)
		}
	})
}

package strategytest

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

func TestFaultsNameTheFix(t *testing.T) {
	t.Parallel()
	virtual(t, testFaultsNameTheFix)
}

func testFaultsNameTheFix(t *testing.T) {
	drops := spoiled(func(g *strategy.Group, a *strategy.Assignment) {
		if id, _ := some(g, a); id != "" { // an entry for the id "" would cause faults that hide the expected fault
			a.Members[id] = nil
		}
	})
	for _, test := range []struct {
		options Options
		make    func() strategy.Assignor
		names   []string
	}{
		{Options{}, drops, []string{"Assignment.Unassigned"}},
		{Options{}, unassigning(strategy.ReasonIneligible), []string{"Options.Ineligible", "--ineligible"}},
		{Options{Ineligible: true}, limiting, []string{"Options.Limit", "--limit"}},
		{Options{}, unassigning(strategy.ReasonDraining), []string{"Unassigned.Reason"}},
		{Options{}, always(assignorFunc(everybody)), []string{"Member.Topics"}},
		{Options{}, always(assignorFunc(memberOrder)), []string{"Group.Canonical"}},
		{Options{Patience: 50 * time.Millisecond}, always(assignorFunc(hangs)),
			[]string{"Options.Patience", "--timeout"}},
	} {
		// Large groups take most of the time, and one of them is enough here.
		c := newChecker(test.options, test.make)
		c.groups = slices.DeleteFunc(c.groups, func(g testGroup) bool { return g.large() && g.name != "large 0" })
		var err error
		for _, r := range rules {
			for _, f := range c.apply(r) {
				err = errors.Join(err, f)
			}
		}
		for _, name := range test.names {
			if err == nil || !strings.Contains(err.Error(), name) {
				t.Errorf("%s is not named: %.500v", name, err)
			}
		}
	}
	for _, r := range rules {
		if r.fix == "" && r.name != "reasons" { // the "reasons" rule has different advice for each reason
			t.Errorf("the rule %s has no fix", r.name)
		}
	}
}

// "plugin test" does not know a plugin's language.
func TestConstraintFixSuitsGoAndPython(t *testing.T) {
	broken := &strategy.InvalidError{Violations: []strategy.Violation{{Rule: strategy.RuleConstraint}}}
	fix := new(checker).fixFor([]any{broken})
	for _, want := range []string{"strategy.ChooseWithin", "assignkit_plugin.Chooser"} {
		if !strings.Contains(fix, want) {
			t.Errorf("fix = %q, want %q", fix, want)
		}
	}
}

package strategytest

import (
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestLikeThatAssignsNothingIsAFault(t *testing.T) {
	topics := []strategy.Topic{{Name: "orders", Partitions: 2}}
	virtual(t, func(t *testing.T) {
		for name, like := range map[string]*strategy.Group{
			"no members":     {Topics: topics},
			"no topics":      {Members: []strategy.Member{{ID: "a"}}},
			"misspelt topic": {Topics: topics, Members: []strategy.Member{{ID: "a", Topics: []string{"order"}}}},
		} {
			faults := newChecker(Options{Like: like}, always(assignorFunc(good))).apply(ruleNamed("answers"))

			const want = "no partition of Options.Like is ever assigned"
			if len(faults) != 1 || !strings.Contains(faults[0].Detail, want) {
				t.Errorf("%s: faults = %v, want one with %q", name, faults, want)
			}
		}
	})
}

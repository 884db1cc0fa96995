package bench

import (
	"slices"
	"strings"

	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategy"
)

// offers is the member label that lists the member's assignors in order of
// preference. The "switch" workload uses it.
const offers = "offers"

// switching models two rolling deploys that replace the range assignor. The
// first deploy adds the measured assignor to each member's list. The second
// removes the range assignor.
func switching(seed uint64) *Sequence {
	deployment := newPods(seed, 10, deployed)
	offer := func(m *strategy.Member, names string) { m.Labels = map[string]string{offers: names} }
	for i := range deployed {
		offer(deployment.member(i), "range")
	}

	deployment.replaced = func(m *strategy.Member) { offer(m, "measured,range") }
	deployment.roll(1, func() {
		deployment.replaced = func(m *strategy.Member) { offer(m, "measured") }
		deployment.roll(1, nil)
	})

	sequence := deployment.sequence(deployedTopics())
	sequence.Other = func(g *strategy.Group) strategy.Assignor {
		if chosen(g) == "range" {
			return rangeassign.Assignor{}
		}
		return nil
	}
	return sequence
}

// chosen returns the assignor that the coordinator selects. That is the first
// assignor in the first member's list that all members support.
func chosen(g *strategy.Group) string {
	if len(g.Members) == 0 {
		return ""
	}

	for name := range strings.SplitSeq(g.Members[0].Labels[offers], ",") {
		lacks := func(m strategy.Member) bool { return !slices.Contains(strings.Split(m.Labels[offers], ","), name) }
		if !slices.ContainsFunc(g.Members, lacks) {
			return name
		}
	}
	return ""
}

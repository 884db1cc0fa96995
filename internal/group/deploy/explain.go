package deploy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/strategy"
)

// The objectives that only a deploy adds to an explanation.
const (
	barredWaiting strategy.Objective = "waiting"
	decidedDeploy strategy.Objective = "deploy"
)

const maxNotes = 10

// Explain corrects an explanation of the assignor's input, in which members that
// wait seem to drain or to stay. It adds notes on who waits for whom.
func (roles Roles) Explain(e *strategy.Explanation) {
	if len(roles) == 0 {
		return
	}
	partition := fmt.Sprintf("%s-%d", e.Topic, e.Partition)
	for _, text := range roles.Sentences(maxNotes) {
		e.Notes = append(e.Notes, "deploy: "+text)
	}
	barsWaiting := roles.explainCandidates(e, partition)
	if barsWaiting && strings.Contains(e.Why, "draining") {
		e.Why += " A new member counts as draining while it waits in a deploy."
	}
	drains := func(c strategy.Candidate) bool { return c.Draining }
	if barsWaiting && e.Decided == strategy.ObjectiveDraining && !slices.ContainsFunc(e.Members, drains) {
		e.Decided = decidedDeploy
	}
	holder := e.Holder()
	if holder == nil {
		return
	}
	switch before := roles[e.Before]; {
	case before.Name == AwaitsSuccessor && holder.Member == e.Before:
		e.Decided = decidedDeploy
		e.Why = fmt.Sprintf("%s is stopping, and keeps %s while it waits for a successor.", e.Before, partition)
	case before.Name == Predecessor && holder.Member == before.Partner:
		e.Decided = decidedDeploy
		e.Why = fmt.Sprintf("%s moves from %s, which is draining, to its successor, %s.",
			partition, e.Before, before.Partner)
	case before.Name == Predecessor:
		e.Why += fmt.Sprintf(" The real group differs: %s hands over to %s.", e.Before, before.Partner)
	}
	holder.Says = e.Why
}

// explainCandidates reports whether a member is barred only because it waits.
func (roles Roles) explainCandidates(e *strategy.Explanation, partition string) (barsWaiting bool) {
	for i := range e.Members {
		c := &e.Members[i]
		r := roles[c.Member]
		c.Draining = r.IsDraining(c.Draining)
		switch {
		case c == e.Holder() || c.Barred != "" && c.Barred != strategy.ObjectiveDraining:
		case r.Name == HandsBack:
			barsWaiting = true
			c.Barred, c.Effect = barredWaiting, ""
			c.Says = fmt.Sprintf("%s does not take %s: its revision has failed its trial.", c.Member, partition)
		case !r.Waits():
		case r.Name == AwaitsPredecessor:
			barsWaiting = true
			c.Barred, c.Effect = barredWaiting, ""
			c.Says = fmt.Sprintf("%s does not take %s: it waits for a member of another revision to stop.",
				c.Member, partition)
		default:
			c.Barred, c.Effect = strategy.ObjectiveDraining, ""
			c.Says = fmt.Sprintf("%s cannot take %s: it is stopping, and waits for a successor.", c.Member, partition)
		}
	}
	return barsWaiting
}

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

// Explain corrects an explanation of the assignor's input, in which members
// that wait seem to drain or to stay. It adds notes on who waits for whom.
func (rs Roles) Explain(explanation *strategy.Explanation) {
	if len(rs) == 0 {
		return
	}

	partition := fmt.Sprintf("%s-%d", explanation.Topic, explanation.Partition)
	for _, text := range rs.Sentences(maxNotes) {
		explanation.Notes = append(explanation.Notes, "deploy: "+text)
	}

	// The assignor saw waiting members as draining. If none really drains, the
	// deploy has decided.
	barsWaiting := rs.explainCandidates(explanation, partition)
	if barsWaiting && strings.Contains(explanation.Why, "draining") {
		explanation.Why += " A new member counts as draining while it waits in a deploy."
	}
	drains := func(c strategy.Candidate) bool { return c.Draining }
	if barsWaiting && explanation.Decided == strategy.ObjectiveDraining &&
		!slices.ContainsFunc(explanation.Members, drains) {
		explanation.Decided = decidedDeploy
	}

	// The previous owner's role may be the real reason why the partition stays
	// or moves.
	holder := explanation.Holder()
	if holder == nil {
		return
	}
	switch before := rs[explanation.Before]; {
	case before.Name == AwaitsSuccessor && holder.Member == explanation.Before:
		explanation.Decided = decidedDeploy
		explanation.Why = fmt.Sprintf("%s is stopping, and keeps %s while it waits for a successor.",
			explanation.Before, partition)
	case before.Name == Predecessor && holder.Member == before.Partner:
		explanation.Decided = decidedDeploy
		explanation.Why = fmt.Sprintf("%s moves from %s, which is draining, to its successor, %s.",
			partition, explanation.Before, before.Partner)
	case before.Name == Predecessor:
		explanation.Why += fmt.Sprintf(" The real group differs: %s hands over to %s.",
			explanation.Before, before.Partner)
	}
	holder.Says = explanation.Why
}

// explainCandidates reports whether a member is barred only because it waits.
func (rs Roles) explainCandidates(e *strategy.Explanation, partition string) (barsWaiting bool) {
	for i := range e.Members {
		c := &e.Members[i]
		r := rs[c.Member]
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

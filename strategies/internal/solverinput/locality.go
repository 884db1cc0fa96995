package solverinput

import (
	"fmt"

	"github.com/assignkit/assignkit/strategy"
)

// ExplainLocality corrects an explanation for an assignor that ranks racks
// above moves, and reports whether locality decided. localized says that the
// partition would have stayed with its owner without that ranking.
func ExplainLocality(e *strategy.Explanation, localized bool) bool {
	from, to := e.Find(e.Before), e.Holder()
	if to == nil {
		return false
	}
	if to.Away {
		e.Notes = append(e.Notes, fmt.Sprintf("%s is not in a replica's rack: locality yields to balance, "+
			"and to locality_moves if that is set", to.Member))
	}
	if !localized || from == nil || from == to {
		return false
	}
	reason := "the move lets another partition be read in a replica's rack"
	if from.Away && !to.Away {
		reason = fmt.Sprintf("rack %s of %s has no replica of it", from.Rack, from.Member)
	}
	e.Decided = strategy.ObjectiveRacks
	e.Why = fmt.Sprintf("%s-%d moves from %s to %s for rack locality: %s.",
		e.Topic, e.Partition, from.Member, to.Member, reason)
	to.Says = e.Why
	return true
}

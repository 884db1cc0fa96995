package solverinput

import (
	"context"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/strategy"
)

// LocalityMoves returns the solver's limit on moves that improve rack locality.
// The limit covers all rounds of a cooperative rebalance. After the first
// round, the result is therefore -1, which allows no such moves.
func LocalityMoves(ctx context.Context, limit int32) int32 {
	if limit > 0 && call.From(ctx).Promises {
		return -1
	}
	return limit
}

// ByLeader returns a shallow copy of g in which a partition's only rack is its
// leader's. A partition whose leader's rack is unknown keeps its racks.
func ByLeader(g *strategy.Group) *strategy.Group {
	copied := *g
	copied.Topics = slices.Clone(g.Topics)
	for i := range copied.Topics {
		topic := &copied.Topics[i]
		if len(topic.LeaderRacks) == 0 {
			continue
		}

		racks := make([][]string, len(topic.LeaderRacks))
		copy(racks, topic.Racks)
		for p, rack := range topic.LeaderRacks {
			if rack != "" {
				racks[p] = topic.LeaderRacks[p : p+1]
			}
		}
		topic.Racks = racks
	}
	return &copied
}

// ExplainLocality corrects an explanation for an assignor that puts rack
// locality before stickiness. It reports whether locality decided the
// placement. Set localized if the partition moved only because of locality.
func ExplainLocality(explanation *strategy.Explanation, localized bool) bool {
	from, to := explanation.Find(explanation.Before), explanation.Holder()
	if to == nil {
		return false
	}

	if to.Away {
		note := fmt.Sprintf("%s is off the partition's rack: locality yields to balance, "+
			"and to locality_moves if that is set", to.Member)
		explanation.Notes = append(explanation.Notes, note)
	}
	if !localized || from == nil || from == to {
		return false
	}

	reason := "the move lets another partition be read in its own rack"
	if from.Away && !to.Away {
		reason = fmt.Sprintf("it is not local to rack %s of %s", from.Rack, from.Member)
	}
	Decide(explanation, strategy.ObjectiveRacks,
		"%s-%d moves from %s to %s for rack locality: %s.",
		explanation.Topic, explanation.Partition, from.Member, to.Member, reason)
	return true
}

// RackInputs returns the names of the group data that an assignor's rack
// options need; see [strategy.InputUser].
func RackInputs(locality, leaders bool) []string {
	switch {
	case leaders:
		return []string{strategy.InputMemberRack, strategy.InputLeaderRacks}
	case locality:
		return []string{strategy.InputMemberRack, strategy.InputRacks}
	}
	return nil
}

package faultsim

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/group/membership"
)

// serverAssignors are the broker's assignors. "rotating" moves nearly all
// partitions in each epoch, so that moves form chains and cycles.
var serverAssignors = []string{"sticky", "range", "rotating"}

// updateTargets raises the group's epoch if subscriptions or topics have
// changed, and computes the targets. Kafka 4.3 does that once per interval.
func (g *consumerGroup) updateTargets(resubscribed bool) {
	metadata := slices.DeleteFunc(g.w.counts(), func(t membership.TopicCount) bool {
		return len(g.subscribers(t.Topic)) == 0
	})
	if resubscribed || g.epoch == 0 || !slices.Equal(metadata, g.metadata) {
		g.epoch, g.metadata = g.epoch+1, metadata
	}
	if g.assignmentEpoch == g.epoch || !g.old && g.w.now < g.assignAt && g.assignmentEpoch > 0 {
		return
	}
	previous := g.targets
	g.targets, g.assignmentEpoch, g.assignAt = map[partitionID]string{}, g.epoch, g.w.now+assignmentInterval
	for _, t := range metadata {
		ids := g.subscribers(t.Topic)
		members, load := int32(len(ids)), map[string]int32{}
		var open []partitionID
		for n := range t.Partitions {
			switch p := idOf(t.ID, n); {
			case g.assignor == "range":
				g.targets[p] = ids[n*members/t.Partitions]
			case g.assignor == "rotating":
				g.targets[p] = ids[(n+g.epoch)%members]
			case slices.Contains(ids, previous[p]) && load[previous[p]]*members < t.Partitions:
				g.targets[p] = previous[p]
				load[previous[p]]++
			default:
				open = append(open, p)
			}
		}
		for _, p := range open {
			g.targets[p] = slices.MinFunc(ids, func(a, b string) int { return int(load[a] - load[b]) })
			load[g.targets[p]]++
		}
	}
	g.w.note("coordinator: targets of epoch %d: %v", g.epoch, g.targets)
}

func (g *consumerGroup) subscribers(topic string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(g.members)), func(id string) bool {
		return !slices.Contains(g.members[id].topics, topic)
	})
}

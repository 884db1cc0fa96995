package strategytest

import (
	"math/rand/v2"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// An event changes a stable group, which then rebalances.
type event struct {
	name  string
	apply func(g *liveGroup)
}

var (
	join  = event{"a join", (*liveGroup).join}
	crash = event{"a crash", (*liveGroup).crash}
	// A member that stops drains for one round, and then leaves.
	stop = event{"a stop", (*liveGroup).drain}

	events = []event{
		join, crash, stop,
		{"a replacement", (*liveGroup).replace},
		{"a pause", (*liveGroup).pause},
		{"a new partition", (*liveGroup).addPartition},
		{"a deleted topic", (*liveGroup).deleteTopic},
	}
)

// A liveGroup is a group in the course of a history. It always has a member and
// a topic.
type liveGroup struct {
	*strategy.Group
	with    traits
	random  *rand.Rand
	stopped string            // the id of the member that leaves after this round
	paused  []strategy.Member // the members that join again in the next rebalance
}

// join adds a twin of the fullest member, which a policy should be able to give
// the same partitions. In a group with racks, joiners take those in turns.
func (g *liveGroup) join() {
	twin := slices.MaxFunc(g.Members, byCount)
	twin.ID = g.newID()
	twin.InstanceID = ""
	twin.Draining = false
	twin.Owned = nil
	twin.UserData = nil
	twin.Generation = strategy.NoGeneration
	if g.with&withRacks != 0 {
		twin.Rack = rackName(len(g.Members) % memberRacks)
	}
	g.Members = append(g.Members, twin)
}

func (g *liveGroup) crash() { g.remove(g.anyMember().ID) }

func (g *liveGroup) drain() {
	member := g.anyMember()
	member.Draining = true
	g.stopped = member.ID
}

// replace lets one member crash and another join, in one rebalance.
func (g *liveGroup) replace() {
	old := g.anyMember().ID
	g.join()
	g.remove(old)
}

// pause lets a member's session expire. It comes back under a new id, with its
// stale claims and user data.
func (g *liveGroup) pause() {
	member := *g.anyMember()
	if g.remove(member.ID) {
		member.ID = g.newID()
		g.paused = append(g.paused, member)
	}
}

// addPartition adds a partition that is like its topic's first.
func (g *liveGroup) addPartition() {
	topic := &g.Topics[g.random.IntN(len(g.Topics))]
	if topic.Partitions == 0 {
		topic.Signals = nil // there is no value to repeat
	}

	topic.Partitions++
	topic.Racks = repeatFirst(topic.Racks)
	topic.LeaderRacks = repeatFirst(topic.LeaderRacks)
	topic.Weights = repeatFirst(topic.Weights)
	for name, values := range topic.Signals {
		topic.Signals[name] = repeatFirst(values)
	}
}

func repeatFirst[T any](list []T) []T { return append(list, list[:min(len(list), 1)]...) }

// deleteTopic leaves the members' subscriptions and claims as they are.
func (g *liveGroup) deleteTopic() {
	if len(g.Topics) > 1 {
		n := g.random.IntN(len(g.Topics))
		g.Topics = slices.Delete(g.Topics, n, n+1)
	}
}

// remove takes a member out unless it is the last, and reports whether it did.
func (g *liveGroup) remove(id string) bool {
	others := slices.DeleteFunc(slices.Clone(g.Members), hasID(id))
	if len(others) == 0 || len(others) == len(g.Members) {
		return false
	}

	g.Members = others
	if g.Leader == id {
		g.Leader = others[0].ID
	}
	return true
}

func (g *liveGroup) anyMember() *strategy.Member { return &g.Members[g.random.IntN(len(g.Members))] }

func (g *liveGroup) newID() string { return memberID(clientID(0), g.random.IntN(1<<30)) }

func byCount(a, b strategy.Member) int { return strategy.Count(a.Owned) - strategy.Count(b.Owned) }

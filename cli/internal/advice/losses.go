package advice

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/clients"
	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

const (
	lostTotals      = "even totals per member"
	lostCooperation = "cooperative rebalances (all members stop in each)"
)

// lossesOf names what a group has in a step, and a strategy does not guarantee.
// It does not go by a simulation of that strategy, because the clients' sticky
// assignors choose other partitions than ours.
func lossesOf(now *simulation.Step, to string, used []clients.Client) (losses []string) {
	table, err := strategy.Tabulate(now.Group)
	if err != nil { // the simulation has rejected such a group
		return nil
	}
	owners := table.Owners(&now.Assignment)

	if mayUnevenTopics(now.Group, to) && hasEvenTopic(table, owners) {
		loss := "the even spread of each topic (a member may get most of one)"
		if to == sticky && slices.Contains(used, clients.Librdkafka) {
			loss = "the even spread of each topic (librdkafka's tends to give a member a whole topic)"
		}
		losses = append(losses, loss)
	}

	if first, second, found := joinedTopics(table, owners); found && !isRange(to) {
		losses = append(losses, fmt.Sprintf(
			"equal partition numbers on one member (to join topics such as %s and %s, use range)", first, second))
	}

	if mayUnevenTotals(now.Group, to) && hasEvenTotals(now) {
		losses = append(losses, lostTotals)
	}

	hasRack := func(m strategy.Member) bool { return m.Rack != "" }
	if to != kafkaRange && to != perTopic && slices.ContainsFunc(now.Group.Members, hasRack) {
		losses = append(losses, "any preference for a member's rack")
	}
	return losses
}

func isRange(kind string) bool { return kind == kafkaRange || kind == brokerRange }

// sharesTopics reports whether some member reads several topics.
func sharesTopics(g *strategy.Group) bool {
	return slices.ContainsFunc(g.Members, func(m strategy.Member) bool { return len(m.Topics) > 1 })
}

// areAlike reports whether all members have the same subscription and capacity.
func areAlike(g *strategy.Group) bool {
	differs := func(m strategy.Member) bool { return !slices.Equal(m.Topics, g.Members[0].Topics) }
	return !slices.ContainsFunc(g.Members, differs) && !hasCapacities(g)
}

// hasCapacities reports whether the members' capacities differ. It ignores
// draining members, which every strategy leaves out.
func hasCapacities(g *strategy.Group) bool {
	shares := map[int64]bool{}
	for _, member := range g.Members {
		if !member.Draining {
			shares[int64(member.Share())] = true
		}
	}
	return len(shares) > 1
}

// mayUnevenTopics reports whether a strategy can leave a topic less even than
// it could be.
func mayUnevenTopics(g *strategy.Group, kind string) bool {
	switch kind {
	case perTopic:
		return false
	case sticky, uniform: // with one topic each, even totals are even topics
		return sharesTopics(g)
	}
	return hasCapacities(g) || kind == roundRobin && sharesTopics(g) && !areAlike(g)
}

// mayUnevenTotals reports whether a strategy can leave the members' totals less
// even than they could be.
func mayUnevenTotals(g *strategy.Group, kind string) bool {
	switch {
	case kind == sticky || kind == uniform:
		return false
	case kind != perTopic && hasCapacities(g):
		return true
	}
	return sharesTopics(g) && (isRange(kind) || !areAlike(g))
}

// hasEvenTotals goes by partition counts, as the step's metrics may weigh lags.
func hasEvenTotals(step *simulation.Step) bool {
	metrics, err := strategy.Measure(judge.Unweighted(step.Group), &step.Assignment)
	return err == nil && metrics.Regret == 0
}

// hasEvenTopic reports whether a topic is even, and could be otherwise.
func hasEvenTopic(table *strategy.Table, owners []int32) bool {
	weighs := hasCapacities(table.Group)
	return slices.ContainsFunc(spreads(table, owners), func(s spread) bool {
		return (s.topic.Partitions > 1 || weighs) && s.gain() <= 0
	})
}

// joinedTopics returns two topics of equal size whose equal partition numbers
// have the same owners. Of several such pairs, it prefers the largest topics.
func joinedTopics(table *strategy.Table, owners []int32) (first, second string, found bool) {
	byOwners := map[string]string{}
	var largest int32
	for i, topic := range table.Group.Topics {
		own := owners[table.Base(i):table.Base(i+1)]
		if topic.Partitions <= largest || slices.Contains(own, strategy.NoOwner) {
			continue
		}

		key := fmt.Sprint(own)
		if other, seen := byOwners[key]; seen {
			first, second = other, topic.Name
			largest = topic.Partitions
		}
		byOwners[key] = topic.Name
	}
	return first, second, largest > 0
}

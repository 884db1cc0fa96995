package advice

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/clients"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/description"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Lopsided names the topic that a form of sticky leaves least even in a step. It
// returns "" if there is no such topic, or if the strategy's parameters rule out
// even topics.
func Lopsided(spec string, step *simulation.Step, names *output.Names) string {
	if withPerTopic(spec) == "" && kindOf(spec) != uniform {
		return ""
	}
	lopsided := lopsidedTopics(step)
	if len(lopsided) == 0 {
		return ""
	}

	worst := slices.MaxFunc(lopsided, func(a, b spread) int { return cmp.Compare(a.gain(), b.gain()) })
	var mostAt, leastAt string
	if worst.most.capacity != worst.least.capacity {
		mostAt = fmt.Sprintf(" at capacity %d", worst.most.capacity)
		leastAt = fmt.Sprintf(" at capacity %d", worst.least.capacity)
	}
	text := fmt.Sprintf("%s leaves topic %s lopsided: %s has %d of its %d partitions%s, and %s has %d%s.",
		spec, worst.topic.Name, names.Within(worst.most.member), worst.most.partitions, worst.topic.Partitions,
		mostAt, names.Within(worst.least.member), worst.least.partitions, leastAt)
	if len(lopsided) > 1 {
		text += fmt.Sprintf(" In all, %d topics are lopsided.", len(lopsided))
	}
	return output.Clean(text)
}

// A share is one member's part of a topic.
type share struct {
	member               string
	partitions, capacity int
}

// cost is what the member's nth partition adds to Σ partitions²/capacity, the
// measure that balance minimizes.
func (s share) cost(n int) float64 { return float64(2*n-1) / float64(s.capacity) }

// A spread holds the two members of a topic between which a move helps most.
type spread struct {
	topic       *strategy.Topic
	most, least share
}

// gain is positive if moving one partition makes the topic more even.
func (s *spread) gain() float64 {
	return s.most.cost(s.most.partitions) - s.least.cost(s.least.partitions+1)
}

// lopsidedTopics lists the topics that are less even than their subscribers
// allow.
func lopsidedTopics(step *simulation.Step) []spread {
	t, err := strategy.Tabulate(step.Group)
	if err != nil { // the simulation has rejected such a group
		return nil
	}
	return slices.DeleteFunc(spreads(t, t.Owners(&step.Assignment)), func(s spread) bool { return s.gain() <= 0 })
}

// spreads returns the spread of each topic that has a subscriber.
func spreads(t *strategy.Table, owners []int32) (list []spread) {
	counts := make([]int, len(t.Group.Members))
	for topic, size := range t.Sizes() {
		clear(counts)
		for _, owner := range owners[t.Base(topic):][:size] {
			if owner >= 0 {
				counts[owner]++
			}
		}
		if s := spreadOf(t, topic, counts); s.topic != nil {
			list = append(list, s)
		}
	}
	return list
}

// spreadOf compares a topic's subscribers, given each member's partition count.
// It ignores draining members, and returns the zero spread if there is no other.
func spreadOf(t *strategy.Table, topic int, counts []int) (s spread) {
	for _, i := range t.Subscribers(topic) {
		m := &t.Group.Members[i]
		if m.Share() == 0 {
			continue
		}
		next := share{member: m.ID, partitions: counts[i], capacity: int(m.Share())}
		if s.topic == nil {
			s = spread{topic: &t.Group.Topics[topic], most: next, least: next}
		}
		if next.cost(next.partitions) > s.most.cost(s.most.partitions) {
			s.most = next
		}
		if next.cost(next.partitions+1) < s.least.cost(s.least.partitions+1) {
			s.least = next
		}
	}
	return s
}

// Spread says how a group gets even topics in place of those that a strategy
// leaves [Lopsided], and at what price. group may be nil.
func Spread(ctx context.Context, group *description.Group, spec string, step *simulation.Step) (string, error) {
	var used []clients.Client
	isReal := group != nil && (group.Protocol != "" || group.Strategy != "" || group.Clients != nil)
	if isReal {
		used = group.Clients
	}

	to := roundRobin
	switch {
	case isBrokers(group) || kindOf(spec) == uniform:
		to = brokerRange
	case lacks(used, perTopic) == "" || hasCapacities(step.Group): // only assignkit has capacities
		return spreadByOption(spec, step, isReal && used == nil), nil
	case lacks(used, roundRobin) != "" || !areAlike(step.Group):
		to = kafkaRange
	}
	if to != brokerRange && lacks(used, to) != "" {
		return "", nil
	}

	before, err := movesOfJoin(ctx, spec, step.Group)
	if err != nil {
		return "", err
	}
	after, err := movesOfJoin(ctx, to, step.Group)
	if err != nil {
		return "", err
	}

	losses := []string{"stickiness"}
	if after > before {
		losses[0] += fmt.Sprintf(" (a new member can move %d partitions, against %d)", after, before)
	}
	losses = append(losses, lossesOf(step, to, used)...)
	if to != brokerRange && strings.Contains(strings.ToLower(spec+" "+group.Strategy), "cooperative") {
		losses = append(losses, lostCooperation)
	}

	name := map[string]string{roundRobin: roundRobin, kafkaRange: "range", brokerRange: "the broker's range"}[to]
	return fmt.Sprintf("To spread each topic evenly, use %s; see %s. That gives up %s.",
		name, clients.SettingsPage, enumerate(losses)), nil
}

// spreadByOption advises sticky's option per_topic, which only assignkit has.
func spreadByOption(spec string, step *simulation.Step, mayLackIt bool) string {
	price := "That can take more moves"
	if losses := lossesOf(step, perTopic, nil); losses != nil {
		price += ", and gives up " + enumerate(losses)
	}
	if mayLackIt {
		return fmt.Sprintf("To spread each topic evenly, use '%s' in assignkit. %s. For other clients, see %s.",
			withPerTopic(spec), price, clients.SettingsPage)
	}
	return fmt.Sprintf("To spread each topic evenly, use '%s'. %s.", withPerTopic(spec), price)
}

// withPerTopic adds the option per_topic to a specification of sticky. It
// returns "" for another strategy, or if sticky refuses the result.
func withPerTopic(spec string) string {
	ours, isKafkas := specs.Ours(spec)
	if isKafkas {
		spec = ours
	}
	name, parameters, _ := strings.Cut(spec, "?")
	if name != sticky {
		return ""
	}
	spec = strings.TrimSuffix(perTopic+"&"+parameters, "&")
	_, err := strategy.Parse(spec) // sticky holds nothing that needs closing
	if err != nil {
		return ""
	}
	return spec
}

// movesOfJoin counts the partitions that move if a copy of a member joins, with
// an ID that sorts first.
func movesOfJoin(ctx context.Context, spec string, g *strategy.Group) (int, error) {
	joiner := strategy.Member{ID: " " + g.Members[0].ID, Topics: g.Members[0].Topics, Rack: g.Members[0].Rack}
	if g.Members[0].InstanceID != "" {
		joiner.InstanceID = " " + g.Members[0].InstanceID
	}

	join := simulation.Join{Members: []strategy.Member{joiner}}
	scenario := simulation.Scenario{Group: *g, Events: []simulation.Event{join}}
	scenario.Group.Members = slices.Clone(g.Members)
	for i := range scenario.Group.Members {
		scenario.Group.Members[i].Owned = nil
	}

	result, err := source.Run(ctx, &scenario, spec)
	if err != nil {
		return 0, fmt.Errorf("simulating a join under %s, for advice: %w", spec, err)
	}
	return len(result.Steps[1].Moved), nil
}

package advice

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/clients"
	"github.com/assignkit/assignkit/cli/internal/report/description"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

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

package simulation

import (
	"context"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

// small returns a scenario with three members. A fourth member joins, and then
// the first leaves.
func small() *Scenario {
	return &Scenario{
		Group: strategy.Group{
			Topics:  []strategy.Topic{{Name: "t", Partitions: 6}},
			Members: NewMembers(nil, 3),
		},
		Events: []Event{Join{Count: 1}, Leave{Members: []string{"member-1"}}},
	}
}

func mustRead(t *testing.T, text string) *Scenario {
	t.Helper()
	scenario, err := Read("x", strings.NewReader(text))
	if err != nil {
		t.Fatalf("Read = %v, want no error", err)
	}
	return scenario
}

// mustRun runs a scenario, with the assignor's name as the specification.
func mustRun(t *testing.T, scenario *Scenario, assignor strategy.Assignor) *Result {
	t.Helper()
	result, err := Run(t.Context(), scenario, assignor.Name(), assignor)
	if err != nil {
		t.Fatalf("Run = %v, want no error", err)
	}
	return result
}

func mustParse(t *testing.T, sources ...string) (assertions []*Assertion) {
	t.Helper()
	for _, source := range sources {
		assertion, err := ParseAssertion(source)
		if err != nil {
			t.Fatalf("ParseAssertion(%q) = %v, want no error", source, err)
		}
		assertions = append(assertions, assertion)
	}
	return assertions
}

// failuresOf checks the assertions in sources after each step of a result.
func failuresOf(t *testing.T, result *Result, sources ...string) []Failure {
	t.Helper()
	failures, _, err := Assert(t.Context(), result, mustParse(t, sources...))
	if err != nil {
		t.Fatalf("Assert(%q) = %v, want no error", sources, err)
	}
	return failures
}

// spread assigns partitions to their subscribers round-robin, ignoring current
// owners.
type spread struct{}

func (spread) Name() string { return "spread" }

func (spread) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return deal(g, false)
}

// keep leaves partitions with owners that are not overloaded, and gives the
// rest to the least loaded members.
type keep struct{}

func (keep) Name() string { return "keep" }

func (keep) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return deal(g, true)
}

// deal gives each partition to the next subscriber that is not draining. If
// sticky is set, owners first keep up to their share, and the least loaded
// subscribers get the rest.
func deal(g *strategy.Group, sticky bool) (strategy.Assignment, error) {
	table, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	members := table.Group.Members

	owner := make([]int32, table.Len())
	load := make([]int, len(members))
	share := (table.Len() + len(members) - 1) / len(members)
	var open []int
	for i := range owner {
		owner[i] = strategy.NoOwner
		keeper := table.Keeper(i)
		if sticky && keeper >= 0 && load[keeper] < share && !members[keeper].Draining {
			owner[i] = int32(keeper)
			load[keeper]++
			continue
		}
		open = append(open, i)
	}

	var unassigned []strategy.Unassigned
	next := 0
	for _, i := range open {
		topic, partition := table.Locate(i)
		best := -1
		subscriberDrains := false
		for k := range members {
			m := (next + k) % len(members)
			switch {
			case !table.Subscribed(m, topic):
			case members[m].Draining:
				subscriberDrains = true
			case best < 0 || sticky && load[m] < load[best]:
				best = m
			}
		}

		switch {
		case best >= 0:
			owner[i] = int32(best)
			load[best]++
			next = best + 1
		case subscriberDrains:
			unassigned = append(unassigned, strategy.Unassigned{
				Topic: table.Group.Topics[topic].Name, Partition: partition, Reason: strategy.ReasonDraining,
			})
		}
	}

	assignment := table.Assignment(owner)
	assignment.Unassigned = unassigned
	return assignment, nil
}

// unsharing assigns like the [keep] assignor, but its result shares no memory
// with the group.
type unsharing struct{ keep }

func (unsharing) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return deal(g.Clone(), true)
}

// broken assigns with a function, which may violate the Assignor contract.
type broken struct {
	assign      func(g *strategy.Group) (strategy.Assignment, error)
	cooperative bool
}

func (broken) Name() string { return "broken" }

func (b broken) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return b.assign(g)
}

func (b broken) Protocol() strategy.Protocol {
	if b.cooperative {
		return strategy.ProtocolCooperative
	}
	return strategy.ProtocolEager
}

// testStrategies are the strategies that the scenarios in testdata use.
var testStrategies = map[string]strategy.Assignor{
	"spread":           spread{},
	"keep":             keep{},
	"keep?cooperative": strategy.Cooperative(keep{}),
}

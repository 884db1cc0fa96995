package simulation

import (
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/strategy"
)

// prefersA gives both partitions of t to the member with the id a. If there is
// none, the last member gets them.
func prefersA(g *strategy.Group) (strategy.Assignment, error) {
	owner := g.Members[len(g.Members)-1].ID
	if slices.Contains(ids(g.Members), "a") {
		owner = "a"
	}

	members := map[string][]strategy.TopicPartitions{}
	for _, member := range g.Members {
		members[member.ID] = nil
	}
	members[owner] = []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0, 1}}}
	return strategy.Assignment{Members: members}, nil
}

func twoStaticMembers(events ...Event) *Scenario {
	group := strategy.Group{
		Topics:  []strategy.Topic{{Name: "t", Partitions: 2}},
		Members: []strategy.Member{{ID: "a", InstanceID: "first"}, {ID: "b", InstanceID: "second"}},
	}
	return &Scenario{Group: group, Events: events}
}

// Kafka gives a restarted static member a new id, and a simulation does not.
func TestDependingOnMemberIDsIsADoubtAfterAStaticRestart(t *testing.T) {
	restart := Restart{Members: []string{"a"}}
	byID := broken{assign: prefersA}
	tests := map[string]struct {
		assignor strategy.Assignor
		event    Event
		doubt    bool
	}{
		"looks for a member id": {assignor: byID, event: restart, doubt: true},
		"ignores member ids":    {assignor: spread{}, event: restart},
		"no member restarts":    {assignor: byID, event: Change{}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			result, err := Run(t.Context(), twoStaticMembers(test.event), "spec", test.assignor)
			if err != nil {
				t.Fatalf("Run = %v, want no error", err)
			}

			doubts := result.Doubts
			if got := strings.Contains(strings.Join(doubts, "\n"), preview.IDDoubt); got != test.doubt {
				t.Errorf("doubts = %q, want one about member ids: %v", doubts, test.doubt)
			}
		})
	}
}

func TestRunProbesOnlyAfterARestart(t *testing.T) {
	calls := 0
	counting := broken{assign: func(g *strategy.Group) (strategy.Assignment, error) {
		calls++
		return prefersA(g)
	}}

	mustRun(t, twoStaticMembers(Change{}), counting)

	if calls != 2 {
		t.Errorf("calls of Assign = %d, want 1 for each of the 2 steps", calls)
	}
}

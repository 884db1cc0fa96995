package simulation

import (
	"maps"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

// lastGroup runs a scenario file, and returns the group of its last step.
func lastGroup(t *testing.T, text string) *strategy.Group {
	t.Helper()
	steps := mustRun(t, mustRead(t, text), keep{}).Steps
	return steps[len(steps)-1].Group
}

func TestMembersAfterAnEvent(t *testing.T) {
	tests := map[string]struct {
		members, event string
		want           []string
	}{
		"commas separate joining members":  {members: "[a]", event: "join: b, c", want: []string{"a", "b", "c"}},
		"a quoted comma is part of the id": {members: "[a]", event: "join: 'b, c'", want: []string{"a", "b, c"}},
		"a quoted number is an id":         {members: "[a]", event: "join: '2'", want: []string{"2", "a"}},
		"a restart skips an id in use":     {members: "[a, a~2]", event: "restart: a", want: []string{"a~2", "a~3"}},
		"successors get distinct ids":      {members: "[a, a~2]", event: "restart: a*", want: []string{"a~3", "a~4"}},
		"a leading tilde is no suffix":     {members: "['~2']", event: "restart: '~2'", want: []string{"~2~2"}},
		"ten digits are no suffix": {
			members: "[a~1000000000]",
			event:   "restart: a*",
			want:    []string{"a~1000000000~2"},
		},
		"a pattern that matches an id ignores hosts": {
			members: "[web-1, {id: b, host: web-2}]",
			event:   "leave: web-*",
			want:    []string{"b"},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			group := lastGroup(t, "topics: {t: 2}\nmembers: "+test.members+"\nevents:\n- "+test.event)

			if got := ids(group.Members); !slices.Equal(got, test.want) {
				t.Errorf("members = %q, want %q", got, test.want)
			}
		})
	}
}

func TestGrowAddsPartitionsAfterAPlusSign(t *testing.T) {
	group := lastGroup(t, "topics: {a: 3, b: 3, c: 3}\nmembers: 1\nevents: [grow: {a: +4, b: 4, c: +1}]")

	got := map[string]int32{}
	for _, topic := range group.Topics {
		got[topic.Name] = topic.Partitions
	}
	if want := map[string]int32{"a": 7, "b": 4, "c": 4}; !maps.Equal(got, want) {
		t.Errorf("partitions = %v, want %v", got, want)
	}
}

func TestGrowContinuesTheShortestPattern(t *testing.T) {
	group := lastGroup(t, "topics: {t: {partitions: 5, weights: [1, 1, 2]}}\nmembers: 1\nevents: [grow: {t: 9}]")

	if got, want := group.Topics[0].Weights, []float64{1, 1, 2, 1, 1, 2, 1, 1, 2}; !slices.Equal(got, want) {
		t.Errorf("Weights = %v, want %v", got, want)
	}
}

func TestSetChangesTheRackOfMatchingMembers(t *testing.T) {
	group := lastGroup(t, `
topics: {t: 2}
members: [{id: a, rack: old}, {id: b, rack: old}]
events: [set: {member: a, rack: new}]
`)

	if a, b := group.Members[0], group.Members[1]; a.Rack != "new" || b.Rack != "old" {
		t.Errorf("racks of a and b = %s, %s, want new, old", a.Rack, b.Rack)
	}
}

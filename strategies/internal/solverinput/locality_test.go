package solverinput

import (
	"reflect"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestLocalityMovesKeepsLimitInFirstRound(t *testing.T) {
	if got := LocalityMoves(t.Context(), 3); got != 3 {
		t.Errorf("LocalityMoves(3) = %d, want 3", got)
	}
}

func TestByLeaderKeepsRacksWhereLeaderIsUnknown(t *testing.T) {
	both := []string{"a", "b"}
	g := &strategy.Group{Topics: []strategy.Topic{
		{Name: "t", Partitions: 2, Racks: [][]string{both, both}, LeaderRacks: []string{"b", ""}},
		{Name: "u", Partitions: 1, Racks: [][]string{both}},
	}}

	got := ByLeader(g)

	for i, want := range [][][]string{{{"b"}, both}, {both}} {
		if topic := got.Topics[i]; !reflect.DeepEqual(topic.Racks, want) {
			t.Errorf("racks of %s = %q, want %q", topic.Name, topic.Racks, want)
		}
	}
}

func TestExplainLocality(t *testing.T) {
	// Members a and b have no replica in their racks, and c and d do.
	cases := map[string]struct {
		before, owner string
		localized     bool
		why           string // part of the reason, if locality decides
	}{
		"into its rack":         {before: "a", owner: "c", localized: true, why: "not local to rack"},
		"between local members": {before: "c", owner: "d", localized: true, why: "lets another partition"},
		"between remote ones":   {before: "a", owner: "b", localized: true, why: "lets another partition"},
		"moved for balance":     {before: "a", owner: "c"},
		"not moved":             {before: "c", owner: "c", localized: true},
		"no previous owner":     {owner: "c", localized: true},
		"no owner":              {before: "a", localized: true},
	}

	for name, c := range cases {
		e := strategy.Explanation{Before: c.before, Owner: c.owner, Members: []strategy.Candidate{
			{Member: "a", Away: true}, {Member: "b", Away: true}, {Member: "c"}, {Member: "d"},
		}}

		decided := ExplainLocality(&e, c.localized)

		if want := c.why != ""; decided != want || !strings.Contains(e.Why, c.why) {
			t.Errorf("%s: ExplainLocality = %t with Why %q, want %t and %q", name, decided, e.Why, want, c.why)
		}
	}
}

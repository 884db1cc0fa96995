package solverinput

import (
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestExplainHosts(t *testing.T) {
	type member struct {
		host       string
		partitions int
		effect     strategy.Effect // on the members' balance, if it took the partition
	}
	asGood := func(host string, partitions int) member {
		return member{host: host, partitions: partitions, effect: strategy.EffectSame}
	}
	owner := member{host: "x", partitions: 2}
	worse := member{host: "y", partitions: 2, effect: strategy.EffectWorse}

	// The members are a, b and so on, and a has the partition.
	cases := map[string]struct {
		members []member
		before  string // the previous owner, if the partition moved
		quoted  string // the member that the hosts rule out, if they decide
	}{
		"the other's host has as many":    {members: []member{owner, asGood("y", 2)}, quoted: "b"},
		"the other's host has fewer":      {members: []member{owner, asGood("y", 1)}},
		"the other is on the same host":   {members: []member{owner, asGood("x", 1)}},
		"no labels, so a host for each":   {members: []member{{partitions: 2}, asGood("", 2)}, quoted: "b"},
		"balance rules the other out":     {members: []member{owner, worse}},
		"a third member is still as good": {members: []member{owner, asGood("y", 2), asGood("z", 1)}},
		"two others are ruled out":        {members: []member{owner, asGood("y", 2), asGood("z", 2)}, quoted: "b"},
		"it moved for balance":            {members: []member{owner, worse, asGood("z", 2)}, before: "b"},
		"the previous owner is ruled out": {
			members: []member{owner, asGood("y", 2), asGood("z", 2), asGood("w", 1)},
			before:  "c",
			quoted:  "c",
		},
	}

	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			g := &strategy.Group{}
			e := strategy.Explanation{Owner: "a", Before: c.before, Fate: strategy.FatePlaced}
			if c.before != "" {
				e.Fate = strategy.FateMoved
			}
			for i, m := range c.members {
				id := string(rune('a' + i))
				g.Members = append(g.Members, strategy.Member{ID: id})
				if m.host != "" {
					g.Members[i].Labels = map[string]string{"host": m.host}
				}
				candidate := strategy.Candidate{Member: id, Partitions: m.partitions, Effect: m.effect}
				e.Members = append(e.Members, candidate)
			}

			decided := ExplainHosts(&e, g, "host")

			want := c.quoted != ""
			if decided != want || (e.Decided == strategy.ObjectiveHosts) != want {
				t.Errorf("ExplainHosts = %t with Decided %q, want %t", decided, e.Decided, want)
			}
			if want && !strings.Contains(e.Why, "If "+c.quoted+" took") {
				t.Errorf("Why = %q, want it to quote %s", e.Why, c.quoted)
			}
		})
	}
}

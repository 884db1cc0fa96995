package strategytest

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/strategy"
)

// checkRestart gives static members new ids, as Kafka does when they restart.
// An assignor may be meant for dynamic members only, so a change is a fault
// only if Options.Like has static members.
func checkRestart(c *checker) {
	web := alike(4, 12)
	for m := range web.Members {
		web.Members[m].ID = fmt.Sprintf("web-%d", m)
	}
	web.Leader = web.Members[0].ID
	others := []*strategy.Group{web}
	for seed := range madeUpTraits {
		group, _ := madeUp(seed)
		others = append(others, group.Group)
	}

	if c.Like != nil {
		like := testGroup{"Options.Like", subscribed(c.Like)}
		if change := c.changeOnRestart(like); change != "" {
			c.faultAt(like, problemf("when static members get new ids, %s", change))
			return
		}
		others = append(others, like.Group)
	}

	for _, group := range others {
		if change := c.changeOnRestart(testGroup{"static members that restart", allStatic(group)}); change != "" {
			c.notef("when static members get new ids, as on each restart, %s; "+
				"if the members are static, %s", change, fixRestart)
			return
		}
	}
}

// allStatic returns a copy of the group in which every member is static.
func allStatic(g *strategy.Group) *strategy.Group {
	g = g.Clone()
	for m := range g.Members {
		member := &g.Members[m]
		member.InstanceID = cmp.Or(member.InstanceID, member.ID)
	}
	return g
}

// changeOnRestart describes a partition whose owner depends on the ids of
// static members, or returns "".
func (c *checker) changeOnRestart(group testGroup) string {
	isStatic := func(m strategy.Member) bool { return m.InstanceID != "" }
	if !slices.ContainsFunc(group.Members, isStatic) || group.Check() != nil {
		return ""
	}
	probe := c.probe(group.name)

	given := group.Canonical()
	for _, restarted := range diagnose.Restarts(given) {
		if probe.Differs(given, restarted) {
			return describeRestart(probe, given, restarted)
		}
	}
	return ""
}

// describeRestart names the first partition that changes hands between two
// versions of a group, which differ only in ids.
func describeRestart(probe diagnose.Probe, before, after *strategy.Group) string {
	var owners [2][]int32
	var table *strategy.Table
	for i, version := range []*strategy.Group{before, after} {
		assignment, err := probe(version)
		if err == nil {
			table, err = strategy.Tabulate(version)
		}
		if err != nil {
			return failure("Assign", err).text
		}
		owners[i] = table.Owners(&assignment)
	}

	name := func(m int32) string {
		if m < 0 {
			return "no member"
		}
		return fmt.Sprintf("%q", before.Members[m].ID)
	}
	for i := range table.Len() {
		if owners[0][i] != owners[1][i] {
			p := table.Name(i)
			return fmt.Sprintf("%s-%d goes to %s instead of %s",
				p.Topic, p.Partition, name(owners[1][i]), name(owners[0][i]))
		}
	}
	return ""
}

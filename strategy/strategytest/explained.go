package strategytest

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// The maximum number of partitions explained per group. Large groups get fewer,
// because each explanation may cost several calls of Assign.
const samples, samplesIfLarge = 40, 3

// checkExplained compares the results of strategy.Explain with the assignment.
func checkExplained(c *checker) {
	for _, g := range c.groups {
		a, ok := c.answer(g)
		if !ok || strategy.Validate(g.Group, &a, c.protocol(c.shared)) != nil {
			continue // other rules report this failure
		}
		table, err := strategy.Tabulate(g.Group)
		if err != nil {
			continue
		}
		v := newExpectation(table, &a)
		most := samples
		if g.large() {
			most, g.Group = samplesIfLarge, table.Group // avoids sorting the group in each call
		}
		for i := 0; i < table.Len(); i += 1 + table.Len()/most {
			if problem := v.explain(c, g, i); problem != "" {
				name := table.Name(i)
				c.faultAt(g, "%s-%d: %s", name.Topic, name.Partition, problem)
				break
			}
		}
	}
}

// An expectation holds the facts about an assignment that its explanations must
// match.
type expectation struct {
	table  *strategy.Table
	answer *strategy.Assignment
	given  []int32 // each partition's owner in the assignment
	owner  []int32 // the owners, including future owners of withheld partitions
	count  []int
}

func newExpectation(t *strategy.Table, a *strategy.Assignment) *expectation {
	v := &expectation{table: t, answer: a, given: t.Owners(a), count: make([]int, len(t.Group.Members))}
	v.owner = slices.Clone(v.given)
	for _, u := range a.Unassigned {
		m := slices.IndexFunc(t.Group.Members, func(m strategy.Member) bool { return m.ID == u.For })
		if topic, ok := t.Topic(u.Topic); ok && m >= 0 && u.Reason == strategy.ReasonWithheld {
			v.owner[t.Base(topic)+int(u.Partition)] = int32(m)
		}
	}
	for _, o := range v.owner {
		if o >= 0 {
			v.count[o]++
		}
	}
	return v
}

// explain checks the explanation of partition number i, and returns the first
// problem or "".
func (v *expectation) explain(c *checker, g testGroup, i int) string {
	of := v.table.Name(i)
	e := new(strategy.Explanation)
	var failed error
	err := c.callWithTimeout("Explain for group "+g.name, func() {
		*e, failed = strategy.Explain(context.Background(), c.shared, g.Group, v.answer, of)
	})
	switch {
	case err != nil:
		return "Explain " + err.Error()
	case failed != nil:
		return "Explain returns the error: " + failed.Error()
	case e.Topic != of.Topic || e.Partition != of.Partition:
		return fmt.Sprintf("the explanation is for the wrong partition, %s-%d", e.Topic, e.Partition)
	case e.Decided == "" || e.Why == "" || e.Assignor == "":
		return fmt.Sprintf("the explanation has an empty Decided (%q), Why (%q) or Assignor (%q)",
			e.Decided, e.Why, e.Assignor)
	case len(e.Members) != len(v.table.Group.Members):
		return fmt.Sprintf("the explanation lists %d members, but the group has %d",
			len(e.Members), len(v.table.Group.Members))
	}
	if problem := v.owners(e, i); problem != "" {
		return problem
	}
	topic, _ := v.table.Locate(i)
	for m := range e.Members {
		if problem := v.row(e, i, topic, m); problem != "" {
			return fmt.Sprintf("member %q: %s", e.Members[m].Member, problem)
		}
	}
	return ""
}

// owners checks the explanation's Before, Owner and Fate.
func (v *expectation) owners(e *strategy.Explanation, i int) string {
	name := func(m int) string {
		if m < 0 {
			return ""
		}
		return v.table.Group.Members[m].ID
	}
	before, now := v.table.Owner(i), int(v.given[i])
	want := strategy.FatePlaced
	switch keeper := v.table.Keeper(i); {
	case now < 0 && slices.ContainsFunc(v.answer.Unassigned, func(u strategy.Unassigned) bool {
		return u.Topic == e.Topic && u.Partition == e.Partition && u.Reason == strategy.ReasonWithheld
	}):
		want = strategy.FateWithheld
	case now < 0:
		want = strategy.FateUnassigned
	case now == before:
		want = strategy.FateKept
	case keeper >= 0:
		want = strategy.FateMoved
	case before >= 0:
		want = strategy.FateForced
	}
	if e.Before != name(before) || e.Owner != name(now) || e.Fate != want {
		return fmt.Sprintf("the explanation says %s, from %q to %q; expected %s, from %q to %q",
			e.Fate, e.Before, e.Owner, want, name(before), name(now))
	}
	return ""
}

// row checks the Candidate for member m.
func (v *expectation) row(e *strategy.Explanation, i, topic, m int) string {
	c := &e.Members[m]
	holds := int(v.owner[i]) == m
	then := c.Load + e.Weight
	if holds {
		then = c.Load - e.Weight
	}
	switch {
	case c.Member != v.table.Group.Members[m].ID:
		return fmt.Sprintf("out of order: expected %q at this position", v.table.Group.Members[m].ID)
	case c.Says == "":
		return "Says is empty"
	case c.Partitions != v.count[m]:
		return fmt.Sprintf("Partitions is %d, but the assignment gives it %d", c.Partitions, v.count[m])
	case e.Loads == "partitions" && c.Load != float64(c.Partitions):
		return fmt.Sprintf("Load is %v, but it has %d partitions", c.Load, c.Partitions)
	case (c.Barred == strategy.ObjectiveSubscription) == v.table.Subscribed(m, topic):
		return fmt.Sprintf("Barred is %q, which contradicts its subscription (subscribed: %v)",
			c.Barred, v.table.Subscribed(m, topic))
	case len(e.Together) == 0 && math.Abs(c.LoadThen-then) > 1e-9*math.Max(1, then):
		return fmt.Sprintf("LoadThen is %v, which does not match Weight %v and Load %v", c.LoadThen, e.Weight, c.Load)
	case (c.Effect != "") != (v.owner[i] >= 0 && !holds && c.Barred == ""):
		return fmt.Sprintf("Effect is %q, which contradicts the owner or Barred (%q)", c.Effect, c.Barred)
	}
	return ""
}

package strategytest

import (
	"context"
	"fmt"
	"math"

	"github.com/assignkit/assignkit/strategy"
)

// The maximum number of partitions explained per group. Large groups get fewer,
// because each explanation may cost several calls of Assign.
const samples, samplesIfLarge = 40, 3

// checkExplained compares the results of strategy.Explain with the assignment.
func checkExplained(c *checker) {
	for _, group := range c.groups {
		assignment, ok := c.answer(group)
		if !ok || strategy.Validate(group.Group, &assignment, c.protocol(c.shared)) != nil {
			continue // other rules report this failure
		}
		table, err := strategy.Tabulate(group.Group)
		if err != nil {
			continue
		}

		// Explain evenly spaced partitions, and stop at the group's first
		// fault.
		expected := newExpectation(table, &assignment)
		most := samples
		if group.large() {
			most = samplesIfLarge
			group.Group = table.Group // avoids sorting the group in each call
		}
		for i := 0; i < table.Len(); i += 1 + table.Len()/most {
			if mistake := expected.explain(c, group, i); mistake != "" {
				name := table.Name(i)
				c.faultAt(group, problemf("%s-%d: %s", name.Topic, name.Partition, mistake))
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
	count  []int   // each member's number of partitions, by owner
}

func newExpectation(table *strategy.Table, assignment *strategy.Assignment) *expectation {
	// An explanation counts a withheld partition for the member that will get
	// it.
	owner, _ := intendedOwners(table, assignment)
	return &expectation{
		table: table, answer: assignment, given: table.Owners(assignment),
		owner: owner, count: ownerCounts(table, owner),
	}
}

// explain checks the explanation of the partition with the given number in the
// table, and returns the first problem or "".
func (v *expectation) explain(c *checker, group testGroup, partition int) string {
	of := v.table.Name(partition)
	got := new(strategy.Explanation)
	err := c.callWithTimeout("Explain for group "+group.name, func() (err error) {
		*got, err = strategy.Explain(context.Background(), c.shared, group.Group, v.answer, of)
		return err
	})

	switch {
	case err != nil:
		return failure("Explain", err).text
	case got.Topic != of.Topic || got.Partition != of.Partition:
		return fmt.Sprintf("the explanation is for the wrong partition, %s-%d", got.Topic, got.Partition)
	case got.Decided == "" || got.Why == "" || got.Assignor == "":
		return fmt.Sprintf("the explanation has an empty Decided (%q), Why (%q) or Assignor (%q)",
			got.Decided, got.Why, got.Assignor)
	case len(got.Members) != len(v.table.Group.Members):
		return fmt.Sprintf("the explanation lists %d members, but the group has %d",
			len(got.Members), len(v.table.Group.Members))
	}

	if mistake := v.owners(got, partition); mistake != "" {
		return mistake
	}
	topic, _ := v.table.Locate(partition)
	for m := range got.Members {
		if mistake := v.row(got, partition, topic, m); mistake != "" {
			return fmt.Sprintf("member %q: %s", got.Members[m].Member, mistake)
		}
	}
	return ""
}

// owners checks the explanation's Before, Owner and Fate.
func (v *expectation) owners(got *strategy.Explanation, partition int) string {
	name := func(m int) string {
		if m < 0 {
			return ""
		}
		return v.table.Group.Members[m].ID
	}

	// A keeper is a previous owner that still subscribes. If the owner does
	// not, the move was forced.
	before, now := v.table.Owner(partition), int(v.given[partition])
	want := strategy.FatePlaced
	switch keeper := v.table.Keeper(partition); {
	case now < 0 && withholds(v.answer, v.table.Name(partition)):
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

	if got.Before != name(before) || got.Owner != name(now) || got.Fate != want {
		return fmt.Sprintf("the explanation says %s, from %q to %q; expected %s, from %q to %q",
			got.Fate, got.Before, got.Owner, want, name(before), name(now))
	}
	return ""
}

// row checks one member's Candidate in the explanation, and returns the first
// problem or "".
func (v *expectation) row(got *strategy.Explanation, partition, topic, member int) string {
	candidate := &got.Members[member]
	holds := int(v.owner[partition]) == member

	// LoadThen is the holder's load without the partition, and any other
	// member's load with it.
	loadThen := candidate.Load + got.Weight
	if holds {
		loadThen = candidate.Load - got.Weight
	}

	switch {
	case candidate.Member != v.table.Group.Members[member].ID:
		return fmt.Sprintf("out of order: expected %q at this position", v.table.Group.Members[member].ID)
	case candidate.Says == "":
		return "Says is empty"
	case candidate.Partitions != v.count[member]:
		return fmt.Sprintf("Partitions is %d, but the assignment gives it %d", candidate.Partitions, v.count[member])
	case got.Loads == "partitions" && candidate.Load != float64(candidate.Partitions):
		return fmt.Sprintf("Load is %v, but it has %d partitions", candidate.Load, candidate.Partitions)
	case (candidate.Barred == strategy.ObjectiveSubscription) == v.table.Subscribed(member, topic):
		return fmt.Sprintf("Barred is %q, which contradicts its subscription (subscribed: %v)",
			candidate.Barred, v.table.Subscribed(member, topic))
	case len(got.Together) == 0 && math.Abs(candidate.LoadThen-loadThen) > 1e-9*math.Max(1, loadThen):
		return fmt.Sprintf("LoadThen is %v, which does not match Weight %v and Load %v",
			candidate.LoadThen, got.Weight, candidate.Load)
	case (candidate.Effect != "") != (v.owner[partition] >= 0 && !holds && candidate.Barred == ""):
		// Exactly the members that could take the partition from its holder
		// have an Effect.
		return fmt.Sprintf("Effect is %q, which contradicts the owner or Barred (%q)",
			candidate.Effect, candidate.Barred)
	}
	return ""
}

package strategytest

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/strategy"
)

// checkReasons checks why partitions are unassigned. [strategy.Validate] checks
// the reasons that need no knowledge of the policy.
func checkReasons(c *checker) {
	for _, group := range c.groups {
		got := c.first(group)
		if got.err == nil {
			c.faultAt(group, c.unread(group, got)...)
		}
	}
}

// leftByPolicy reports whether the policy itself gave the partition no owner.
func leftByPolicy(u strategy.Unassigned) bool {
	return u.Reason == strategy.ReasonIneligible || u.Reason == strategy.ReasonLimit
}

// unread returns the problems with the partitions that the policy leaves
// unread. The options must allow that, and the constraints or the function must
// explain it. An assignor that has neither gets a note.
func (c *checker) unread(group testGroup, got result) []problem {
	first := slices.IndexFunc(got.answer.Unassigned, leftByPolicy)
	if first < 0 {
		return nil
	}
	policy, err := c.policyFor(group)
	if err != nil {
		return nil // the rule "valid" reports this
	}

	explained := got.excuse == call.ExcuseDeclined
	if !explained && policy.stated {
		left, member, found := policy.needless(&got.answer)
		explained = !found
		if found && got.excuse == call.ExcuseNone {
			p := problemf("%s-%d is unassigned with reason %q, but the assignor's constraints admit member %q",
				left.Topic, left.Partition, left.Reason, member)
			return []problem{p.fixedBy(fixNeedless)}
		}
	}

	for _, u := range got.answer.Unassigned {
		fix := c.optionFor(u.Reason)
		if fix == "" {
			continue
		}
		if !explained {
			fix = fixUnexplained + fix
		} else if got.excuse == call.ExcuseDeclined {
			fix = fixNil + fix
		}

		text := fmt.Sprintf("%s-%d is unassigned with reason %q, which the options do not allow",
			u.Topic, u.Partition, u.Reason)
		return []problem{{kind: "option for " + string(u.Reason), text: text, fix: fix}}
	}

	if !explained {
		left := got.answer.Unassigned[first]
		text := fmt.Sprintf("group %q: %s-%d is left unread, and no constraint explains it; "+
			"assign it, or state in Constraints why no member may read it", group.name, left.Topic, left.Partition)
		c.note(note{kind: "unexplained", text: text, rank: -group.size()})
	}
	return nil
}

// optionFor returns the advice to set the option that a reason needs, or "" if
// it needs none or has it.
func (c *checker) optionFor(reason strategy.Reason) string {
	switch {
	case reason == strategy.ReasonIneligible && !c.Ineligible:
		return fixIneligible
	case reason == strategy.ReasonLimit && !c.Limit:
		return fixLimit
	}
	return ""
}

// needless returns a partition that is left unread although the constraints
// admit a member, and that member's id.
func (p policy) needless(a *strategy.Assignment) (left strategy.Unassigned, member string, found bool) {
	owner, complete := intendedOwners(p.table, a)
	if !complete && p.Limit != nil {
		return left, "", false // any member may be about to fill up
	}
	counts := ownerCounts(p.table, owner)
	units := p.units()

	for _, u := range a.Unassigned {
		number, exists := numberOf(p.table, u)
		if !exists || !leftByPolicy(u) {
			continue
		}

		topic, _ := p.table.Locate(number)
		unit := []int{number}
		if p.Together != nil && p.Together(number) != "" {
			unit = units[p.Together(number)]
		}
		for _, m := range p.table.Readers(topic) {
			if p.admits(int(m), unit, owner, counts[m]) {
				return u, p.table.Group.Members[m].ID, true
			}
		}
	}
	return left, "", false
}

// units returns the partitions of each name that Together gives.
func (p policy) units() map[string][]int {
	if p.Together == nil {
		return nil
	}
	units := map[string][]int{}
	for i := range p.table.Len() {
		units[p.Together(i)] = append(units[p.Together(i)], i)
	}
	return units
}

// admits reports whether a member that has count partitions may own a whole
// unit, without taking a partition from another member.
func (p policy) admits(member int, unit []int, owner []int32, count int) bool {
	for _, i := range unit {
		if int(owner[i]) == member {
			continue
		}
		topic, _ := p.table.Locate(i)
		if owner[i] >= 0 || !p.table.Subscribed(member, topic) || p.Eligible != nil && !p.Eligible(member, i) {
			return false
		}
		count++
	}
	return p.Limit == nil || count <= p.Limit(member)
}

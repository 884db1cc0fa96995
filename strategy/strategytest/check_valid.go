package strategytest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/strategy"
)

// checkName checks that the assignor's name and protocol do not change after
// Assign, and that a second instance reports the same values. A wrapper could
// change both by unwrapping to another assignor.
func checkName(c *checker) {
	name := c.name(c.shared)
	protocol := c.protocol(c.shared)
	if name == "" {
		c.fault(problemf("Name returns an empty string, panics or hangs"))
		return
	}

	inner := c.unwrapped()

	// Give Assign a few chances to change them. Other rules check the results.
	for _, g := range c.groups[:3] {
		c.answer(g)
	}

	compare := func(a strategy.Assignor, when string) {
		if n := c.name(a); n != name {
			c.fault(problemf("the name is %q, but %s it is %q", name, when, n))
		}
		if p := c.protocol(a); p != protocol {
			c.fault(problemf("the protocol is %v, but %s it is %v", protocol, when, p))
		}
	}
	compare(c.shared, "after Assign")
	if other, ok := c.another(); ok {
		compare(other, "for a second assignor")
	}

	if again := c.unwrapped(); again != inner {
		c.fault(problemf("Unwrap returns %s, and then %s", inner, again).fixedBy(fixUnwrap))
	}
}

// unwrapped identifies the assignor that the shared one wraps: by its type, and
// by its address if it is a pointer. Other values may not be comparable.
func (c *checker) unwrapped() string {
	identity, _ := c.ask("Unwrap", func() string {
		wrapper, ok := c.shared.(strategy.Wrapper)
		if !ok {
			return ""
		}
		inner := wrapper.Unwrap()
		if reflect.ValueOf(inner).Kind() == reflect.Pointer {
			return fmt.Sprintf("%T at %p", inner, inner)
		}
		return fmt.Sprintf("%T", inner)
	})
	return identity
}

// checkAnswers checks that Assign succeeds for every group, and that
// Options.Like exercises the assignor.
func checkAnswers(c *checker) {
	for _, group := range c.groups {
		got := c.first(group)
		if got.err == nil {
			continue
		}

		// A panic in the constraints needs other advice than one in Assign.
		_, err := c.policyFor(group)
		if _, panicked := errors.AsType[*strategy.PanicError](err); panicked {
			c.faultAt(group, constraintsFailure(err))
		} else {
			c.faultAt(group, failure("Assign", got.err))
		}
	}

	c.checkInputs()
	c.checkExercised()
}

// checkValid checks each assignment with [strategy.Validate], and then against
// the assignor's own constraints and units.
func checkValid(c *checker) {
	for _, group := range c.groups {
		if assignment, ok := c.answer(group); ok {
			c.faultAt(group, c.invalid(group, &assignment)...)
		}
	}
}

// judge returns the problems that the rules "answers", "valid" and "reasons"
// would find in a result.
func (c *checker) judge(group testGroup, got result) []problem {
	if got.err != nil {
		p := failure("Assign", got.err)
		return []problem{p.fixedBy(cmp.Or(p.fix, c.adviceOf("answers", fixAnswers)))}
	}
	if problems := c.invalid(group, &got.answer); len(problems) > 0 {
		return problems
	}
	return c.unread(group, got)
}

// holds records the problems of a result, with the circumstances of its call.
// It reports whether there are none.
func (c *checker) holds(group testGroup, got result, circumstances string) bool {
	problems := c.judge(group, got)
	for _, p := range problems {
		c.faultAt(group, p.when(circumstances))
	}
	return len(problems) == 0
}

// checkExercised checks that a partition is assigned in Options.Like or in one
// of its variations. An empty assignment would pass every other rule.
func (c *checker) checkExercised() {
	if c.Like == nil {
		return
	}

	for _, g := range groupsLike(c.Like) {
		assignment, ok := c.answer(g)
		if !ok {
			return // the error is a fault already
		}
		for _, partitions := range assignment.Members {
			if strategy.Count(partitions) > 0 {
				return
			}
		}
	}

	c.fault(problemf("no partition of Options.Like is ever assigned, so it checks nothing").fixedBy(fixLikeUnused))
}

// A policy is what the assignor states for one group.
type policy struct {
	strategy.Constraints
	table  *strategy.Table
	stated bool // the assignor has constraints, even if none applies to this group
}

// policyFor asks the shared assignor for its constraints.
func (c *checker) policyFor(group testGroup) (policy, error) {
	table, err := strategy.Tabulate(group.Clone())
	if err != nil {
		return policy{}, err
	}

	asked := &policy{table: table}
	err = c.callWithTimeout("Constraints for group "+group.name, func() (err error) {
		asked.stated = strategy.ConstrainerOf(c.shared) != nil
		asked.Constraints, err = strategy.ConstraintsOf(context.Background(), c.shared, table)
		return err
	})
	if err != nil {
		return policy{}, err
	}
	return *asked, nil
}

// invalid returns what [strategy.Validate] finds wrong with an assignment, or
// else how it breaks the assignor's own constraints or units.
func (c *checker) invalid(group testGroup, assignment *strategy.Assignment) []problem {
	if err := strategy.Validate(group.Group, assignment, c.protocol(c.shared)); err != nil {
		return violations(err)
	}

	policy, err := c.policyFor(group)
	if err != nil {
		return []problem{constraintsFailure(err)}
	}
	if err := policy.table.ValidateConstraints(assignment, policy.Constraints); err != nil {
		return violations(err)
	}
	return c.splitUnits(group, policy, assignment)
}

// constraintsFailure describes an error or panic of the assignor's constraints.
func constraintsFailure(err error) problem {
	p := failure("Constraints", err)
	if panicked, ok := errors.AsType[*strategy.PanicError](err); ok {
		p = problemf("the constraints panic: %v\n%s", panicked.Value, trimStack(string(panicked.Stack)))
	}
	return p.fixedBy(fixConstraints)
}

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

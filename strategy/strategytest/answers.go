package strategytest

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"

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

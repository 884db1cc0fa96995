package strategytest

import (
	"context"
	"errors"
	"fmt"

	"github.com/assignkit/assignkit/strategy"
)

// checkName checks that the assignor's name and protocol do not change after
// Assign, and that a second instance reports the same values.
func checkName(c *checker) {
	name, protocol := c.name(c.shared), c.protocol(c.shared)
	if name == "" {
		c.fault("Name returns an empty string, panics or hangs")
		return
	}
	for _, g := range c.groups[:3] {
		c.answer(g)
	}
	again := func(a strategy.Assignor, when string) {
		if n := c.name(a); n != name {
			c.fault("the name is %q, but %s it is %q", name, when, n)
		}
		if p := c.protocol(a); p != protocol {
			c.fault("the protocol is %v, but %s it is %v", protocol, when, p)
		}
	}
	again(c.shared, "after Assign")
	if other := c.make(); other == nil {
		c.fault("creating a second assignor failed")
	} else {
		again(other, "for a second assignor")
	}
}

func checkAnswers(c *checker) {
	for _, g := range c.groups {
		_, err := c.first(g)
		if err != nil && !c.blamesConstraints(g) {
			c.faultAt(g, "%s", describe(err))
		}
	}
	c.checkLike()
	c.checkExercised()
}

// describe formats an error, panic or hang of Assign as the message of a
// [Fault].
func describe(err error) string {
	var panicked *panicError
	if errors.As(err, &panicked) || errors.Is(err, errHang) {
		return "Assign " + err.Error()
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("%w; %s", err, fixPatience)
	}
	if _, recovered := errors.AsType[*strategy.PanicError](err); recovered {
		return err.Error() // it says where
	}
	return "Assign returns the error: " + err.Error()
}

func checkValid(c *checker) {
	protocol := c.protocol(c.shared)
	for _, g := range c.groups {
		a, ok := c.answer(g)
		if !ok {
			continue
		}
		if err := strategy.Validate(g.Group, &a, protocol); err != nil {
			c.faultAt(g, "%v", err)
			continue
		}
		c.checkConstraints(g, &a)
	}
}

// checkReasons checks that partitions are unassigned only for reasons that
// Options allows. [strategy.Validate] checks the reasons that do not depend on
// Options.
func checkReasons(c *checker) {
	for _, g := range c.groups {
		a, ok := c.answer(g)
		if !ok {
			continue
		}
		for _, u := range a.Unassigned {
			if u.Reason == strategy.ReasonIneligible && !c.Ineligible || u.Reason == strategy.ReasonLimit && !c.Limit {
				c.fix = fixIneligible
				if u.Reason == strategy.ReasonLimit {
					c.fix = fixLimit
				}
				if u.Reason == strategy.ReasonIneligible && c.isFunction() {
					c.fix = fixNil + c.fix
				}
				c.faultAt(g, "%s-%d is unassigned with reason %q, which the options do not allow",
					u.Topic, u.Partition, u.Reason)
				break
			}
		}
	}
}

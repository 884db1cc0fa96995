package strategytest

import (
	"context"
	"errors"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// checkContext cancels the context before calling Assign. For large groups, it
// also cancels during the call.
func checkContext(c *checker) {
	for i, g := range c.groups {
		if i%8 != 0 && !g.large() {
			continue
		}
		_, ok := c.answer(g)
		if !ok {
			continue // Assign fails with any context, which checkAnswers reports
		}
		c.checkCancel(g, "cancelled before the call", func() (context.Context, context.CancelFunc) {
			ctx, cancel := context.WithCancel(context.Background())
			cancel()
			return ctx, cancel
		})
		if !g.large() {
			continue
		}
		c.checkCancel(g, "past its deadline before the call", func() (context.Context, context.CancelFunc) {
			return context.WithDeadline(context.Background(), time.Unix(0, 0))
		})
		c.checkCancel(g, "cancelled a moment after the call", func() (context.Context, context.CancelFunc) {
			ctx, cancel := context.WithCancel(context.Background())
			time.AfterFunc(500*time.Microsecond, cancel)
			return ctx, cancel
		})
	}
}

// checkCancel creates a context with the given function, and calls Assign. It
// expects a valid assignment or the context's error.
func (c *checker) checkCancel(g testGroup, when string, begin func() (context.Context, context.CancelFunc)) {
	ctx, cancel := begin()
	defer cancel()
	a, err := c.assign(ctx, c.shared, g)
	if err == nil {
		if err := strategy.Validate(g.Group, &a, c.protocol(c.shared)); err != nil {
			c.faultAt(g, "the context is %s, and Assign returns an invalid assignment without an error: %v", when, err)
		}
		return
	}
	if ctx.Err() == nil || !errors.Is(err, ctx.Err()) {
		c.faultAt(g, "the context is %s, and %s", when, describe(err))
	}
}

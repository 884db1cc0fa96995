package strategytest

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A cancellation is a way in which the context of Assign ends.
type cancellation struct {
	when       string
	newContext func() (context.Context, context.CancelFunc)
}

// cancellations begins with the only one that small groups get.
var cancellations = []cancellation{{
	when: "cancelled before the call",
	newContext: func() (context.Context, context.CancelFunc) {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		return ctx, cancel
	},
}, {
	when: "past its deadline before the call",
	newContext: func() (context.Context, context.CancelFunc) {
		return context.WithDeadline(context.Background(), time.Unix(0, 0))
	},
}, {
	when: "cancelled a moment after the call",
	newContext: func() (context.Context, context.CancelFunc) {
		ctx, cancel := context.WithCancel(context.Background())
		time.AfterFunc(500*time.Microsecond, cancel)
		return ctx, cancel
	},
}}

// checkContext cancels the context before calling Assign. For large groups, it
// also cancels during the call.
func checkContext(c *checker) {
	for i, group := range c.groups {
		// Take every large group, and a sample of the small ones.
		if i%8 != 0 && !group.large() {
			continue
		}
		_, ok := c.answer(group)
		if !ok {
			continue // Assign fails with any context, which checkAnswers reports
		}

		ways := cancellations
		if !group.large() {
			ways = ways[:1]
		}
		for _, way := range ways {
			took := c.checkCancel(group, way)
			if !c.returnsSoon(group, took) {
				return // each further call would take as long
			}
		}
	}
}

// checkCancel expects a valid assignment or the context's error. It returns how
// long Assign took.
func (c *checker) checkCancel(group testGroup, way cancellation) time.Duration {
	ctx, cancel := way.newContext()
	defer cancel()
	got := c.assign(ctx, c.shared, group)

	// Assign has succeeded for this group before, so only the context's error
	// is acceptable.
	if got.err != nil {
		if ctx.Err() == nil || !errors.Is(got.err, ctx.Err()) {
			c.faultAt(group, failure("Assign", got.err).when("when the context is "+way.when))
		}
		return got.took
	}

	if err := strategy.Validate(group.Group, &got.answer, c.protocol(c.shared)); err != nil {
		p := violations(err)[0].fixedBy(fixContext)
		p.text = fmt.Sprintf("the context is %s, and Assign returns without an error: %s", way.when, p.text)
		c.faultAt(group, p)
	}
	return got.took
}

// returnsSoon judges how long Assign ran after its context had ended. A busy
// machine can explain a second, so only the whole limit of a live group makes
// it a fault.
func (c *checker) returnsSoon(group testGroup, late time.Duration) bool {
	if late > liveLimit {
		p := problemf("Assign returns %v after its context has ended", rounded(late))
		c.faultAt(group, p.fixedBy(fixContext))
		return false
	}

	if late >= noticeable {
		text := fmt.Sprintf("group %q: Assign returns %v after its context has ended; %s",
			group.name, rounded(late), fixContext)
		c.note(note{kind: "late", text: text, rank: int(late.Milliseconds())})
	}
	return true
}

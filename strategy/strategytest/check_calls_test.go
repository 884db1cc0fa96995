package strategytest

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

func TestCancelledCallMustNotAffectTheNext(t *testing.T) {
	var wasCancelled atomic.Bool
	a := assignorFunc(func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
		if wasCancelled.Swap(ctx.Err() != nil) {
			return strategy.Assignment{}, errStrange
		}
		return good(ctx, g)
	})

	faults := faultsOn("state", Options{}, a, alike(2, 2))

	checkFault(t, faults, "after other groups, Assign returns the error: strange")
}

func TestCallsOverlapForASmallGroup(t *testing.T) {
	virtual(t, func(t *testing.T) {
		var running atomic.Int32
		a := assignorFunc(func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
			defer running.Add(-1)
			if running.Add(1) > 1 {
				return strategy.Assignment{}, errStrange
			}
			time.Sleep(time.Millisecond) // until the other calls have ended
			return good(ctx, g)
		})

		faults := faultsOn("concurrent", Options{}, a, alike(2, 2))

		checkFault(t, faults, "during concurrent calls, Assign returns the error: strange")
	})
}

// These rules take many calls for each group.
func TestCostlyRulesLeaveOutLargeGroups(t *testing.T) {
	const large = 2000
	group := alike(2, large)
	group.Members[0].Signals = map[string]float64{"cpu": 1}

	for _, rule := range []string{"signals", "userdata"} {
		var calls atomic.Int32
		a := assignorFunc(func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
			calls.Add(1)
			return good(ctx, g)
		})

		faultsOn(rule, Options{}, a, group)

		if n := calls.Load(); n > 0 {
			t.Errorf("rule %q calls Assign %d times, want no call", rule, n)
		}
	}
}

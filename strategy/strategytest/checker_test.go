package strategytest

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

func hangsInLargeGroups(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if len(g.Members) > 30 {
		return hangs(ctx, g)
	}
	return good(ctx, g)
}

func TestOneTimeoutIsOneFault(t *testing.T) {
	for name, assign := range map[string]assignorFunc{
		"always":          hangs,
		"in large groups": hangsInLargeGroups,
		"as a plugin reports it": func(context.Context, *strategy.Group) (strategy.Assignment, error) {
			return strategy.Assignment{}, context.DeadlineExceeded
		},
	} {
		virtual(t, func(t *testing.T) {
			var all []*Fault
			err := Options{}.Each(always(assign), func(_, _ string, faults []*Fault) { all = append(all, faults...) })

			if err != nil || len(all) != 1 || all[0].Rule != "answers" {
				t.Errorf("%s: Each = %v with faults %.200v, want one fault, of the rule answers", name, err, all)
			}
		})
	}
}

// Overlapping calls wait for each other, for a mutex or for a core.
func TestOverlappingCallsDoNotUseUpThePatience(t *testing.T) {
	virtual(t, func(t *testing.T) {
		mutex := make(chan struct{}, 1)
		slow := assignorFunc(func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
			mutex <- struct{}{}
			defer func() { <-mutex }()
			if (testGroup{Group: g}).large() {
				time.Sleep(2 * time.Second)
			}
			return good(ctx, g)
		})

		faults := newChecker(Options{}, always(slow)).apply(rule{name: "concurrent", check: checkConcurrent})

		for _, f := range faults {
			t.Errorf("fault = %.200s\nwant no fault for calls that take 2 s of the 5 s allowed", f.Detail)
		}
		time.Sleep(hangTime) // for calls that were given up
	})
}

func TestTimeoutGivesOnlyTheSizeOfALargeGroup(t *testing.T) {
	virtual(t, func(t *testing.T) {
		err := Check(always(assignorFunc(hangsInLargeGroups)))

		if err == nil || len(err.Error()) > 1000 || !strings.Contains(err.Error(), "members: 40") {
			t.Errorf("Check = %.1200v, want a short error with the group's size", err)
		}
	})
}

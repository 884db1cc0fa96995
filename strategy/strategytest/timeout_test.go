package strategytest

import (
	"context"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestOneTimeoutIsOneFault(t *testing.T) {
	for name, assign := range map[string]assignorFunc{
		"always": hangs,
		"in large groups": func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
			if len(g.Members) > 30 {
				return hangs(ctx, g)
			}
			return good(ctx, g)
		},
		"as a plugin reports it": func(context.Context, *strategy.Group) (strategy.Assignment, error) {
			return strategy.Assignment{}, context.DeadlineExceeded
		},
	} {
		virtual(t, func(t *testing.T) {
			var all []*Fault
			err := Options{}.Each(always(assign), func(_, _ string, faults []*Fault) { all = append(all, faults...) })
			if err != nil || len(all) != 1 || all[0].Rule != "answers" {
				t.Errorf("%s: %d faults, %v", name, len(all), err)
			}
		})
	}
}

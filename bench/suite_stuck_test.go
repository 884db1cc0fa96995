package bench

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// stuck ignores its context, and returns only once released is closed.
type stuck struct{ released <-chan struct{} }

func (stuck) Name() string { return "stuck" }

func (s stuck) Assign(context.Context, *strategy.Group) (strategy.Assignment, error) {
	<-s.released
	return strategy.Assignment{}, nil
}

func TestStuckAssignorIsAbandoned(t *testing.T) {
	shape := Shape{Topics: 1, Partitions: 4, Members: 2, Subscriptions: Equal}
	calls := map[string]func(context.Context, strategy.Assignor) error{
		"Suite.Run": func(ctx context.Context, a strategy.Assignor) error {
			suite := Suite{Workloads: []Workload{shape.Workload()}, Strategies: []Strategy{{Assignor: a}}, Seeds: 3}
			return suite.Run(ctx, func(*Result) error { return nil })
		},
		"Shape.Group": func(ctx context.Context, a strategy.Assignor) error {
			_, err := shape.Group(ctx, "stable", a)
			return err
		},
	}
	for name, call := range calls {
		t.Run(name, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()

				err := call(ctx, stuck{released: t.Context().Done()})
				if !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("%s = %v, want context.DeadlineExceeded", name, err)
				}
			})
		})
	}
}

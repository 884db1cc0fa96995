package standard_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// silent waits for its context in both methods, as a service that is down.
type silent struct{}

func (silent) Name() string { return "silent" }

func (silent) Assign(ctx context.Context, _ *strategy.Group) (strategy.Assignment, error) {
	<-ctx.Done()
	return strategy.Assignment{}, ctx.Err()
}

func (silent) Constraints(ctx context.Context, _ *strategy.Table) (strategy.Constraints, error) {
	<-ctx.Done()
	return strategy.Constraints{}, ctx.Err()
}

func newGroupOfOne() *strategy.Group {
	return &strategy.Group{
		Topics:  []strategy.Topic{{Name: "t", Partitions: 4}},
		Members: []strategy.Member{{ID: "a", Topics: []string{"t"}}},
	}
}

func TestHungConstraintsGetNoSecondTimeout(t *testing.T) {
	cases := map[string]struct{ timeout, deadline, want time.Duration }{
		"as in the consumer":         {timeout: 30 * time.Second, deadline: 30 * time.Second, want: 31 * time.Second},
		"as in another Kafka client": {want: 6 * time.Second},
	}

	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				f := strategy.Fallback(silent{})
				f.Timeout = c.timeout
				f.Logger = slog.New(slog.DiscardHandler)
				ctx := t.Context()
				if c.deadline > 0 {
					var cancel context.CancelFunc
					ctx, cancel = context.WithTimeout(ctx, c.deadline)
					defer cancel()
				}

				began := time.Now()
				_, err := f.Assign(ctx, newGroupOfOne())

				if took := time.Since(began); err != nil || took != c.want {
					t.Errorf("Assign returned %v after %v, want nil after %v", err, took, c.want)
				}
			})
		})
	}
}

// If the first assignor's constraints are unknown, only a fallback with its own
// constraints may give a partition a new owner.
func TestFallbackWithItsOwnConstraints(t *testing.T) {
	parse := func(text string) strategy.Assignor {
		a, err := rules.Parse("rules.yaml", []byte("name: own\n"+text))
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	cases := map[string]struct {
		fallback strategy.Assignor
		want     int // how many of the four partitions are assigned
	}{
		"none":                   {fallback: sticky.Assignor{}, want: 0},
		"rules that state none":  {fallback: parse("weight: 1"), want: 0},
		"a limit":                {fallback: parse("limit: 3"), want: 3},
		"one that excludes none": {fallback: parse("eligible: partition.topic != 'gold'"), want: 4},
	}

	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				f := strategy.Fallback(silent{}, c.fallback)
				f.Logger = slog.New(slog.DiscardHandler)

				a, err := f.Assign(t.Context(), newGroupOfOne())

				if got := a.Count("a"); err != nil || got != c.want {
					t.Errorf("%d partitions are assigned, with error %v; want %d", got, err, c.want)
				}
			})
		})
	}
}

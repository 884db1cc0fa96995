package edit_test

import (
	"context"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// slow assigns like sticky after a time.
type slow time.Duration

func (slow) Name() string { return "slow" }

func (s slow) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	time.Sleep(time.Duration(s))
	return sticky.Assignor{}.Assign(ctx, g)
}

// lawless gives partitions to the second member, which its constraints bar.
type lawless struct{ slow }

func (lawless) Constraints(context.Context, *strategy.Table) (strategy.Constraints, error) {
	return strategy.Constraints{Eligible: func(member, _ int) bool { return member == 0 }}, nil
}

// A retry that succeeds starts a rebalance, in which the assignor would fail.
func TestRetryJudgesAsARound(t *testing.T) {
	tests := map[string]struct {
		first    strategy.Assignor
		recovers bool
	}{
		"it works":                  {slow(4 * time.Second), true},
		"it exceeds its share":      {slow(7 * time.Second), false},
		"it breaks its constraints": {lawless{}, false},
	}

	tune.Bubble(t, func(t *testing.T) {
		for name, test := range tests {
			chain := strategy.Fallback(test.first, sticky.Assignor{})
			for _, a := range []strategy.Assignor{chain, &hookedAssignor{Assignor: chain}} {
				retry := edit.Retry{
					Chain: describe.Assignor(a), Decision: &round.Decision{Group: tiers()}, Timeout: 10 * time.Second,
				}

				recovered, err := retry.Attempt(t.Context())

				if recovered != test.recovers || (err == nil) != test.recovers {
					t.Errorf("%s, in a %T: Attempt() = %t, %v, want %t", name, a, recovered, err, test.recovers)
				}
			}
		}
		time.Sleep(time.Minute) // an abandoned call ends
	})
}

// Without a timeout, the assignors inside a wrapper share its five seconds.
func TestRetryInsideAWrapperGetsItsShare(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		a := &hookedAssignor{Assignor: strategy.Fallback(slow(4*time.Second), sticky.Assignor{})}
		retry := edit.Retry{Chain: describe.Assignor(a), Decision: &round.Decision{Group: tiers()}}

		if _, err := retry.Attempt(t.Context()); err == nil {
			t.Error("Attempt() = nil, want a timeout")
		}
		time.Sleep(time.Minute) // the abandoned call ends
	})
}

package assignors

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// An outage is a wrapper that fails while its flag is set. Without a flag, it
// is the least wrapper that the manual allows.
type outage struct {
	strategy.Assignor
	down *atomic.Bool
}

func (o outage) Unwrap() strategy.Assignor { return o.Assignor }

func (o outage) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if o.down != nil && o.down.Load() {
		return strategy.Assignment{}, errors.New("the policy's store is down")
	}
	return o.Assignor.Assign(ctx, g)
}

func TestWrapperAroundAFallback(t *testing.T) {
	embeddedtest.RunVirtual(t, "failure, repair and a failing edit", func(t *testing.T) {
		var down atomic.Bool
		var failures atomic.Int32
		g := startPolicyGroup(t, func(cfg *consumer.Config) {
			cfg.Assignors[0] = outage{Assignor: strategy.Fallback(outage{cfg.Assignors[0], &down}, sticky.Assignor{})}
			cfg.Observer = consumer.ObserverFunc(func(e consumer.Event) {
				if _, failed := e.(consumer.AssignorFailed); failed {
					failures.Add(1)
				}
			})
		})

		down.Store(true)
		g.restartWith(goldRules, gold, plain)
		time.Sleep(time.Minute)
		g.wantShare(gold, 6)
		if failures.Load() == 0 {
			t.Error("AssignorFailed events = 0, want at least one")
		}

		down.Store(false)
		time.Sleep(2 * time.Minute)
		g.wantShare(gold, 9)

		g.edit(failingRules, gold, plain)
		g.wantAfter(time.Minute, outcome{goldShare: 9})
		g.wantPolicy(gold, policy{loaded: failingRules, decided: goldRules, err: "it fails"})
	})
}

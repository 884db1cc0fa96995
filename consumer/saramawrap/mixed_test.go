package saramawrap_test

import (
	"context"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// awaitEqualShares waits for the end of a rebalance under either protocol.
func (r *rig) awaitEqualShares(apps ...*app) (claims assignment) {
	r.Helper()
	embeddedtest.Eventually(r, "the members have equal shares", func() bool {
		claims, _ = r.assignmentOf(apps)
		for _, a := range apps {
			if len(claims[a.Name]) != r.partitions/len(apps) {
				return false
			}
		}
		return true
	})
	return claims
}

// Members with Sarama's sticky strategies and with ours can decode each other's
// user data. The first to join leads.
func TestStickyMixesWithSaramasStrategies(t *testing.T) {
	eager := setup{open: sarama.NewConsumerGroup, adjust: func(c *sarama.Config) {
		c.Consumer.Group.Rebalance.GroupStrategies[0] = sarama.NewBalanceStrategySticky()
	}}
	cooperative := cooperatively(setup{open: sarama.NewConsumerGroup})
	tests := map[string][2]setup{
		"sticky, ours leads":                 {with(sticky.Assignor{}), eager},
		"sticky, Sarama's leads":             {eager, with(sticky.Assignor{})},
		"cooperative-sticky, ours leads":     {cooperatively(with(cooperativeSticky)), cooperative},
		"cooperative-sticky, Sarama's leads": {cooperative, cooperatively(with(cooperativeSticky))},
	}
	for name, inTurn := range tests {
		t.Run(name, func(t *testing.T) {
			inBothWays(t, 12, func(r *rig) {
				var apps []*app
				var before assignment
				for i, name := range []string{"d", "c", "b", "a"} {
					apps = append(apps, r.start(name, inTurn[i%2]))
					after := r.awaitEqualShares(apps...)
					r.expectOnlyLosses(before, after)
					before = after
				}
			})
		})
	}
}

// A wrecker panics wherever it is called.
type wrecker struct{}

func (wrecker) Name() string                      { return "wrecker" }
func (wrecker) UserData([]string) ([]byte, error) { panic("user data") }
func (wrecker) OnAssignment(strategy.Received)    { panic("received") }

func (wrecker) Assign(context.Context, *strategy.Group) (strategy.Assignment, error) { panic("assign") }

func TestGroupSurvivesPanicsOfItsAssignor(t *testing.T) {
	for name, s := range map[string]setup{"eager": with(wrecker{}), "cooperative": cooperatively(with(wrecker{}))} {
		t.Run(name, func(t *testing.T) {
			inBothWays(t, 4, func(r *rig) {
				a := r.start("a", s)
				r.settle(a)
				b := r.start("b", s)
				r.settle(a, b)

				a.stop()

				r.awaitEqualShares(b)
				for _, want := range []string{"cause=panic", "user data failed", "notifying an assignor failed"} {
					if a.logs.Count(want) == 0 {
						r.Errorf("the log is\n%swant %q in it", &a.logs, want)
					}
				}
			})
		})
	}
}

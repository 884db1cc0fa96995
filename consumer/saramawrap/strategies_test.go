package saramawrap_test

import (
	"context"
	"strings"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// cooperatively gives a member a cooperative configuration, with Sarama's
// default for the first offset.
func cooperatively(s setup) setup {
	s.unwatched = true
	s.adjust = func(c *sarama.Config) {
		c.Consumer.Offsets.Initial = sarama.OffsetNewest
		c.Consumer.Group.Rebalance.GroupStrategies[0] = sarama.NewBalanceStrategyCooperativeSticky()
	}
	return s
}

// inBothWays runs a test for the constructor and for an attachment.
func inBothWays(t *testing.T, partitions int, test func(r *rig)) {
	t.Parallel()
	for name, attached := range map[string]bool{"constructor": false, "attachment": true} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, partitions, 0)
			r.attached = attached
			test(r)
		})
	}
}

func TestCooperativeConfigurationStaysCooperative(t *testing.T) {
	for _, assignor := range []strategy.Assignor{cooperativeSticky, roundrobin.Assignor{}} {
		t.Run(assignor.Name(), func(t *testing.T) {
			inBothWays(t, 4, func(r *rig) {
				for p := range int32(4) {
					r.commit(p, 0, "")
				}
				s := cooperatively(with(assignor))
				a := r.start("a", s)
				r.settle(a)

				// The newcomer gets its partitions in a second rebalance.
				b := r.start("b", s)
				embeddedtest.Eventually(r, "the newcomer has partitions", func() bool {
					claims, _ := r.assignmentOf([]*app{a, b})
					return len(claims["b"]) == 2
				})
				claims, generation := r.settle(a, b)
				embeddedtest.Produce(r.T, r.cluster, r.name, claims["b"][0], 1)
				b.WaitRecords(1)

				if generation != 3 {
					r.Errorf("the generation = %d, want 3", generation)
				}
				a.expectSteps("setup")
				b.expectSteps("setup")
			})
		})
	}
}

func TestCooperativeGroupAppliesAnEdit(t *testing.T) {
	inBothWays(t, 2, func(r *rig) {
		p := r.newPolicy(goldFirst)
		a := r.start("a", cooperatively(p.member("gold")))
		a.waitFor("setup")
		b := r.start("b", cooperatively(p.member("silver")))
		r.await(assignment{"a": {0}, "b": {1}}, a, b)

		p.write(silverFirst)

		r.await(assignment{"a": {1}, "b": {0}}, a, b)
		a.expectSteps(map[bool]string{false: "setup", true: "setup cleanup setup"}[r.attached])
		b.expectSteps("setup")
	})
}

func TestCooperativeBridge(t *testing.T) {
	inBothWays(t, 2, func(r *rig) {
		plain := cooperatively(setup{open: sarama.NewConsumerGroup})
		a := r.start("a", plain)
		r.settle(a)
		bridge := cooperatively(with(roundrobin.Assignor{}))
		bridge.Bridge = true

		b := r.start("b", bridge)
		embeddedtest.Eventually(r, "the newcomer has a partition", func() bool {
			claims, _ := r.assignmentOf([]*app{a, b})
			return len(claims["b"]) == 1
		})
		a.stop()

		r.await(assignment{"b": {0, 1}}, b)
		b.expectSteps("setup")
	})
}

// joinCooperatively lets members from the constructor and with attachments join
// in turn. None may lose its session, or gain a partition.
func (r *rig) joinCooperatively() {
	// An attachment would end its session to read the first records of a partition
	// that has moved before its first commit.
	for p := range int32(r.partitions) {
		r.commit(p, 0, "")
	}

	var apps []*app
	var before assignment
	for i, name := range []string{"c", "b", "a"} {
		s := cooperatively(with(cooperativeSticky))
		s.attached = i%2 == 1
		apps = append(apps, r.start(name, s))
		after := r.awaitEqualShares(apps...)
		r.expectOnlyLosses(before, after)
		before = after
	}

	for _, a := range apps {
		if sessions := strings.Count(a.steps(), "setup"); sessions != 1 {
			r.Errorf("%s had %d sessions, want 1", a.Name, sessions)
		}
	}
}

func TestCooperativeMembersKeepSessionsAndPartitions(t *testing.T) {
	newRig(t, 12, 0).joinCooperatively()
}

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

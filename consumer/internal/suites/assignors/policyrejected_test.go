package assignors

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/assignortest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

const (
	typoRules = "name: p\neligible: partition.number < 6 || member.labels.tier == 'glod'\n"
	// Only the gold member may read the second half.
	guardedRules = "name: p\neligible: partition.number < 6 || member.labels.tier == 'gold'\n"
)

func (g *ruledGroup) wantShare(member, want int) {
	g.t.Helper()
	if got := strategy.Count(g.members[member].Owned()); got != want {
		g.t.Errorf("member %d owns %d partitions, want %d", member, got, want)
	}
}

func TestRejectedEditNeverDecides(t *testing.T) {
	tune.Slow(t)
	for name, c := range map[string]struct{ text, failure string }{
		"typo":  {typoRules, "allow_unread"},
		"limit": {"name: p\nlimit: 5\n", "without an owner"},
		"fails": {"name: p\nweight: 1 / (partition.number - 3)\n", "it fails"},
	} {
		for _, after := range []time.Duration{0, 3 * time.Second, time.Minute} { // before and after its dry run
			embeddedtest.RunVirtual(t, fmt.Sprint(name, "/", after), func(t *testing.T) {
				g := startRuled(t, true, nil)
				g.edit(c.text, 0, 1)
				time.Sleep(after)
				_ = g.members[0].Rejoin("for another cause")
				g.wantAfter(time.Minute, 6, 1)
				g.wantPolicy(0, c.text, evenRules, c.failure)
				g.wantPolicy(1, c.text, "", c.failure)
			})
			embeddedtest.RunVirtual(t, fmt.Sprint(name, "/", after, "/new leader"), func(t *testing.T) {
				g := startRuled(t, true, func(cfg *consumer.Config) { cfg.HandOver.Off = true })
				g.edit(c.text, 0, 1)
				time.Sleep(after)
				g.members[0].Closes()
				time.Sleep(time.Minute)
				g.wantShare(1, 12)
				g.wantPolicy(1, c.text, evenRules, c.failure)
			})
		}
	}
}

// The follower first leads when the only eligible member has gone. It must not
// blame the edit, and return to rules without the constraint.
func TestNewLeaderKeepsAnAcceptedConstraint(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startRuled(t, true, nil)
		g.edit(guardedRules, 0, 1)
		time.Sleep(time.Minute)
		g.edit(typoRules+"limit: 1\n", 0, 1)
		time.Sleep(time.Minute)
		g.members[0].Closes()
		time.Sleep(time.Minute)
		g.wantShare(1, 6)
		if got := g.members[1].Stats().Policy.Decided; got != digitsOf(guardedRules) {
			t.Errorf("Decided = %s, want %s", got, digitsOf(guardedRules))
		}
	})
}

// While the only eligible member is away, the old rules leave as much unread as the
// typo. That must not lift the rejection.
func TestRejectionOutlastsARestartOfTheEligibleMember(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startRuled(t, true, nil)
		g.edit(guardedRules, 0, 1)
		time.Sleep(time.Minute)
		g.edit(typoRules, 1)
		time.Sleep(time.Minute)
		g.members[0].Closes()
		time.Sleep(time.Minute)
		g.start(0)
		time.Sleep(time.Minute)
		g.wantShare(0, 6)
		g.wantPolicy(1, typoRules, guardedRules, "allow_unread")
	})
}

func TestMemberThatStartsWithBadRulesSaysSo(t *testing.T) {
	tune.Slow(t)
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startRuled(t, true, nil)
		g.edit(typoRules, 0, 1)
		g.members[1].Closes()
		g.members[0].Closes()
		g.start(0)
		time.Sleep(time.Hour)
		g.wantShare(0, 6)
		g.wantPolicy(0, typoRules, typoRules, "it leaves partitions without an owner (6 ineligible)")
		g.edit(evenRules, 0)
		time.Sleep(applyTime)
		g.wantShare(0, 12)
		g.wantPolicy(0, evenRules, evenRules, "")
	})
}

func TestNegativeHoldDownUsesAnyEdit(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startRuled(t, true, func(cfg *consumer.Config) { cfg.Signals.HoldDown = -1 })
		g.edit(typoRules, 0, 1)
		time.Sleep(time.Minute)
		_ = g.members[0].Rejoin("to apply it")
		time.Sleep(applyTime)
		g.wantShare(0, 3)
		g.wantShare(1, 3)
	})
}

func TestEditThatMeansToStopReading(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startRuled(t, true, nil)
		const stops = "name: p\neligible: partition.number < 6\nallow_unread: partition.number >= 6\n"
		g.edit(stops, 0, 1)
		time.Sleep(applyTime)
		g.wantShare(0, 3)
		g.wantShare(1, 3)
		g.wantPolicy(0, stops, stops, "")
		g.wantPolicy(1, stops, "", "")
		events := membertest.EventsOf[consumer.PartitionsUnassigned](g.members[0].Member)
		if g.logged("level=WARN") > 0 || len(events) > 0 {
			t.Errorf("got %d events of unassigned partitions and this log, want no warning:\n%s", len(events), &g.log)
		}
	})
}

// The accepted rules read a signal that the rejected ones do not name.
func TestSignalsApplyBesideARejectedEdit(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var cpu goldCPU
		g := startRuled(t, true, cpu.configure)
		g.edit(cpuRules, 0, 1)
		g.wantAfter(applyTime, 6, 0)
		g.edit(typoRules, 0, 1)
		g.wantAfter(time.Minute, 6, 0)
		cpu.raised.Store(true)
		g.wantAfter(10*time.Minute, 9, 2)
	})
}

// The edit's moves wait 40 s for OnPrepare. They are announced after about 5 s.
func TestRollBackCancelsAnnouncedMoves(t *testing.T) {
	tune.Slow(t)
	for _, after := range []time.Duration{2 * time.Second, 8 * time.Second, 25 * time.Second, 43 * time.Second} {
		for _, restart := range []bool{false, true} {
			embeddedtest.RunVirtual(t, fmt.Sprint(after, "/restart=", restart), func(t *testing.T) {
				rollBack(t, after, restart)
			})
		}
	}
}

func rollBack(t *testing.T, after time.Duration, restartLeader bool) {
	var slow atomic.Bool
	g := startRuled(t, true, func(cfg *consumer.Config) {
		cfg.InstanceID = cfg.Labels["tier"]
		cfg.Callbacks = callbacks.Funcs{OnPrepare: slowPrepare(&slow)}
	})
	before := fmt.Sprint(g.members[0].Owned(), g.members[1].Owned())
	slow.Store(true)
	g.edit("name: p\ncapacity: 'member.labels.tier == \"gold\" ? 1 : 3'\n", 0, 1)
	time.Sleep(after)
	g.edit(evenRules, 0, 1)
	if restartLeader {
		g.members[0].Closes()
		g.start(0)
	}
	time.Sleep(5 * time.Minute)
	if got := fmt.Sprint(g.members[0].Owned(), g.members[1].Owned()); got != before {
		t.Errorf("the owners are %s, want %s as before the edit", got, before)
	}
	for _, e := range membertest.EventsOf[consumer.RebalanceEnded](g.members[1].Member)[1:] {
		if len(e.Removed) > 0 && !restartLeader { // it may stand in while the restarted member prepares
			t.Errorf("the follower gave up %v, want nothing", e.Removed)
		}
	}
}

// The leader stops just after the rollback. The member that has prepared for the
// cancelled moves must not stand in for their new owner, and give them up again.
func TestRollBackEndsHeadStarts(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var slow atomic.Bool
		g := startRuled(t, true, func(cfg *consumer.Config) {
			cfg.Callbacks = callbacks.Funcs{OnPrepare: slowPrepare(&slow)}
		})
		second := g.members[1]
		g.start(1)
		third := g.members[1]
		time.Sleep(time.Minute)
		slow.Store(true)
		g.edit("name: p\ncapacity: 'member.id == \""+second.Stats().Member+"\" ? 10 : 1'\n", 0, 1)
		time.Sleep(applyTime)
		before := len(membertest.EventsOf[consumer.RebalanceEnded](second.Member))
		g.edit(evenRules, 0, 1)
		g.members[0].Closes()
		time.Sleep(5 * time.Minute)
		for _, e := range membertest.EventsOf[consumer.RebalanceEnded](second.Member)[before:] {
			if len(e.Removed) > 0 {
				t.Errorf("the second member gave up %v, want nothing", e.Removed)
			}
		}
		if got := strategy.Count(third.Owned()); got != 6 {
			t.Errorf("the third member owns %d partitions, want 6", got)
		}
	})
}

// slowPrepare returns an OnPrepare that takes 40 s while slow is set.
func slowPrepare(slow *atomic.Bool) func(context.Context, *callbacks.Preparation) error {
	return func(ctx context.Context, _ *callbacks.Preparation) error {
		if slow.Load() {
			select {
			case <-ctx.Done():
			case <-time.After(40 * time.Second):
			}
		}
		return nil
	}
}

// The rules leave partition 0 unread already, and the edit precedes its member.
func TestRestrictionAppliesOnceItsMemberJoins(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startRuled(t, true, nil)
		g.restartWith("name: p\neligible: partition.number > 0\n", 1)
		g.edit("name: p\neligible: partition.number > 0 && member.labels.tier == 'gold'\n", 0, 1)
		time.Sleep(time.Minute)
		g.wantShare(1, 11)
		g.start(0)
		time.Sleep(time.Minute)
		g.wantShare(1, 0)
	})
}

// restartWith stops both members, and starts the given ones with other rules.
func (g *ruledGroup) restartWith(text string, members ...int) {
	g.members[0].Closes()
	g.members[1].Closes()
	g.edit(text, 0, 1)
	for _, i := range members {
		g.start(i)
		time.Sleep(applyTime)
	}
}

func TestRollBackMayDropPartitions(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		const half = "name: p\neligible: partition.number < 6\n"
		g := startRuled(t, true, nil)
		g.restartWith(half, 0, 1)
		g.edit(evenRules, 0, 1)
		time.Sleep(time.Minute)
		g.wantShare(0, 6)
		g.edit(half, 0, 1)
		time.Sleep(time.Minute)
		g.wantShare(0, 3)
		g.wantPolicy(1, half, "", "")
	})
}

func TestFollowerJudgesWithALeaderAndAGeneration(t *testing.T) {
	for name, cooperative := range map[string]bool{"cooperative": true, "eager": false} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			g := startRuled(t, cooperative, func(cfg *consumer.Config) {
				cfg.Assignors[0] = assignortest.Strict{Assignor: cfg.Assignors[0]}
			})
			g.edit(goldRules, 0, 1)
			time.Sleep(time.Minute)
			g.wantPolicy(1, goldRules, "", "")
		})
	}
}

func TestLateFollowerAcceptsARestrictionInEffect(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		const away = "name: p\neligible: partition.number < 6 || member.labels.tier == 'away'\n"
		g := startRuled(t, true, nil)
		g.restartWith(away, 0)
		g.edit(evenRules, 1)
		g.start(1)
		time.Sleep(time.Minute)
		g.edit(away, 1)
		time.Sleep(time.Minute)
		g.members[0].Closes()
		time.Sleep(time.Minute)
		g.wantShare(1, 6)
	})
}

// Only the gold member subscribes to the topic that the edit drops.
func TestRejectionSleepsWhileItsTopicHasNoSubscriber(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startRuled(t, true, nil)
		g.configure = func(cfg *consumer.Config) {
			if cfg.Labels["tier"] == "plain" {
				cfg.Topics = []string{"audit"}
			}
		}
		g.restartWith(evenRules, 0, 1)
		const drops = "name: p\neligible: partition.topic == 'audit' && member.labels.tier == 'plain'\n"
		g.edit(drops, 0, 1)
		time.Sleep(time.Minute)
		g.wantPolicy(1, drops, "", "would leave")
		g.members[0].Closes()
		time.Sleep(time.Minute)
		g.wantPolicy(1, drops, evenRules, "")
		g.start(0)
		time.Sleep(time.Minute)
		g.wantShare(0, 12)
		g.wantPolicy(1, drops, evenRules, "would leave")

		// The edit applies in the first round in which it matters.
		g.members[0].Closes()
		time.Sleep(time.Minute)
		before := g.generation()
		g.configure = func(cfg *consumer.Config) { cfg.Topics = []string{"audit"} }
		g.start(0)
		time.Sleep(time.Minute)
		g.wantShare(0, 0)
		g.wantPolicy(1, drops, drops, "")
		if got := g.generation() - before; got != 1 {
			t.Errorf("the join took %d rounds, want 1", got)
		}
	})
}

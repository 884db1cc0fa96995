package assignors

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/assignortest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// limitRules leave two partitions without an owner.
	limitRules = "name: p\nlimit: 5\n"
	// failingRules divide by zero for partition 3.
	failingRules = "name: p\nweight: 1 / (partition.number - 3)\n"
)

func TestBadEditStartsNoRebalance(t *testing.T) {
	tune.Slow(t)
	tests := map[string]struct {
		rules   string
		loads   bool // the file is valid, and only its dry run is rejected
		wantErr string
	}{
		"unknown name": {rules: "name: p\neligible: membr.rack == 'a'\n", wantErr: "unknown name"},
		"renamed":      {rules: "name: q\n", wantErr: "the protocol name changed"},
		"fails":        {rules: failingRules, loads: true, wantErr: "it fails"},
		"low limit":    {rules: limitRules, loads: true, wantErr: "without an owner (2 limit)"},
		"typo": {
			rules: "name: p\neligible: member.labels.tier == 'glod'\n",
			loads: true, wantErr: "without an owner (12 ineligible)",
		},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			g := startPolicyGroup(t, nil)
			loaded := evenRules
			if test.loads {
				loaded = test.rules
			}

			g.edit(test.rules, gold, plain)

			g.wantAfter(5*time.Minute, outcome{goldShare: 6})
			g.wantPolicy(gold, policy{loaded: loaded, decided: evenRules, err: test.wantErr})
			g.log.HasLines(t, "level=WARN", 1)
			if version := versionOf(test.rules); g.log.Count("policy="+version) == 0 {
				t.Errorf("the log lacks the version %s, want it in the warning:\n%s", version, &g.log)
			}

			// A rollback clears the error, and the next good edit applies.
			g.edit(evenRules, gold, plain)
			g.wantAfter(applyTime, outcome{goldShare: 6})
			g.wantPolicy(gold, policy{loaded: evenRules, decided: evenRules})
			g.edit(goldRules, gold, plain)
			g.wantAfter(applyTime, outcome{goldShare: 9, rounds: 2})
		})
	}
}

// A rebalance for another cause comes before or after the edit's dry run.
func TestRejectedEditNeverDecides(t *testing.T) {
	tune.Slow(t)
	tests := map[string]struct{ rules, wantErr string }{
		"typo":      {rules: typoRules, wantErr: "allow_unread"},
		"low limit": {rules: limitRules, wantErr: "without an owner"},
		"fails":     {rules: failingRules, wantErr: "it fails"},
	}

	for name, test := range tests {
		for _, delay := range []time.Duration{0, 3 * time.Second, time.Minute} {
			embeddedtest.RunVirtual(t, fmt.Sprint(name, "/", delay), func(t *testing.T) {
				g := startPolicyGroup(t, nil)
				g.edit(test.rules, gold, plain)
				time.Sleep(delay)

				_ = g.members[gold].Rejoin("for another cause")

				g.wantAfter(time.Minute, outcome{goldShare: 6, rounds: 1})
				g.wantPolicy(gold, policy{loaded: test.rules, decided: evenRules, err: test.wantErr})
				g.wantPolicy(plain, policy{loaded: test.rules, err: test.wantErr})
			})

			embeddedtest.RunVirtual(t, fmt.Sprint(name, "/", delay, "/new leader"), func(t *testing.T) {
				g := startPolicyGroup(t, func(cfg *consumer.Config) { cfg.HandOver.Off = true })
				g.edit(test.rules, gold, plain)
				time.Sleep(delay)

				g.members[gold].Closes()
				time.Sleep(time.Minute)

				g.wantShare(plain, 12)
				g.wantPolicy(plain, policy{loaded: test.rules, decided: evenRules, err: test.wantErr})
			})
		}
	}
}

func TestEditWhileConnectingGetsADryRun(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startPolicyGroup(t, nil)
		g.restartWith(evenRules)
		fake := g.cluster.Fake()
		fake.ControlKey(int16(kmsg.Metadata), func(kmsg.Request) (kmsg.Response, error, bool) {
			fake.DropControl()
			fake.SleepControl(func() { time.Sleep(5 * time.Second) })
			return nil, nil, false
		})

		g.start(gold)
		time.Sleep(time.Second)
		g.edit(typoRules, gold)
		time.Sleep(time.Minute)

		g.wantShare(gold, 12)
		g.wantPolicy(gold, policy{loaded: typoRules, decided: evenRules, err: "allow_unread"})
	})
}

// The follower first leads when the only eligible member has gone. It must not
// blame the edit, and return to rules without the constraint.
func TestNewLeaderKeepsAnAcceptedConstraint(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startPolicyGroup(t, nil)
		g.edit(guardedRules, gold, plain)
		time.Sleep(time.Minute)
		g.edit(typoRules+"limit: 1\n", gold, plain)
		time.Sleep(time.Minute)

		g.members[gold].Closes()
		time.Sleep(time.Minute)

		g.wantShare(plain, 6)
		if got, want := g.members[plain].Stats().Policy.Decided, versionOf(guardedRules); got != want {
			t.Errorf("Policy.Decided = %s, want %s", got, want)
		}
	})
}

// While the only eligible member is gone, the old rules leave as much unread as
// the typo. That must not lift the rejection.
func TestRejectionOutlastsARestartOfTheEligibleMember(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startPolicyGroup(t, nil)
		g.edit(guardedRules, gold, plain)
		time.Sleep(time.Minute)
		g.edit(typoRules, plain)
		time.Sleep(time.Minute)

		g.members[gold].Closes()
		time.Sleep(time.Minute)
		g.start(gold)
		time.Sleep(time.Minute)

		g.wantShare(gold, 6)
		g.wantPolicy(plain, policy{loaded: typoRules, decided: guardedRules, err: "allow_unread"})
	})
}

func TestMemberThatStartsWithBadRulesReportsThem(t *testing.T) {
	tune.Slow(t)
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startPolicyGroup(t, nil)
		g.edit(typoRules, gold, plain)
		g.members[plain].Closes()
		g.members[gold].Closes()

		// A new member has no earlier rules, so it must use these.
		g.start(gold)
		time.Sleep(time.Hour)
		g.wantShare(gold, 6)
		g.wantPolicy(gold, policy{
			loaded: typoRules, decided: typoRules, err: "it leaves partitions without an owner (6 ineligible)",
		})

		g.edit(evenRules, gold)
		time.Sleep(applyTime)
		g.wantShare(gold, 12)
		g.wantPolicy(gold, policy{loaded: evenRules, decided: evenRules})
	})
}

func TestNegativeHoldDownRejectsNoEdit(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startPolicyGroup(t, func(cfg *consumer.Config) { cfg.Signals.HoldDown = -1 })
		g.edit(typoRules, gold, plain)
		time.Sleep(time.Minute)

		_ = g.members[gold].Rejoin("to apply the edit")
		time.Sleep(applyTime)

		g.wantShare(gold, 3)
		g.wantShare(plain, 3)
	})
}

func TestEditWithAllowUnreadAppliesWithoutAWarning(t *testing.T) {
	const half = "name: p\neligible: partition.number < 6\nallow_unread: partition.number >= 6\n"
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startPolicyGroup(t, nil)

		g.edit(half, gold, plain)
		time.Sleep(applyTime)

		g.wantShare(gold, 3)
		g.wantShare(plain, 3)
		g.wantPolicy(gold, policy{loaded: half, decided: half})
		g.wantPolicy(plain, policy{loaded: half})
		g.log.HasLines(t, "level=WARN", 0)
		if got := membertest.EventsOf[consumer.PartitionsUnassigned](g.members[gold].Member); len(got) > 0 {
			t.Errorf("PartitionsUnassigned events = %+v, want none", got)
		}
	})
}

func TestRestrictionAppliesOnceItsMemberJoins(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		// The rules leave partition 0 unread already.
		g := startPolicyGroup(t, nil)
		g.restartWith("name: p\neligible: partition.number > 0\n", plain)

		// The edit comes before the only member that it allows.
		g.edit("name: p\neligible: partition.number > 0 && member.labels.tier == 'gold'\n", gold, plain)
		time.Sleep(time.Minute)
		g.wantShare(plain, 11)

		g.start(gold)
		time.Sleep(time.Minute)
		g.wantShare(plain, 0)
	})
}

// The strict assignor fails on an input without a leader or a generation.
func TestFollowersDryRunHasALeaderAndAGeneration(t *testing.T) {
	protocols := map[string]strategy.Protocol{
		"cooperative": strategy.ProtocolCooperative,
		"eager":       strategy.ProtocolEager,
	}

	for name, protocol := range protocols {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			g := startPolicyGroupWith(t, protocol, func(cfg *consumer.Config) {
				cfg.Assignors[0] = assignortest.Strict{Assignor: cfg.Assignors[0]}
			})

			g.edit(goldRules, gold, plain)
			time.Sleep(time.Minute)

			g.wantPolicy(plain, policy{loaded: goldRules})
		})
	}
}

func TestLateFollowerAcceptsARestrictionInEffect(t *testing.T) {
	const restricted = "name: p\neligible: partition.number < 6 || member.labels.tier == 'away'\n"
	embeddedtest.Virtual(t, func(t *testing.T) {
		// The leader has the restriction, and the follower starts without it.
		g := startPolicyGroup(t, nil)
		g.restartWith(restricted, gold)
		g.edit(evenRules, plain)
		g.start(plain)
		time.Sleep(time.Minute)

		// The follower gets the same rules, and then becomes the leader.
		g.edit(restricted, plain)
		time.Sleep(time.Minute)
		g.members[gold].Closes()
		time.Sleep(time.Minute)

		g.wantShare(plain, 6)
	})
}

func TestRejectionIsSuspendedWhileItsTopicHasNoSubscriber(t *testing.T) {
	const dropsOrders = "name: p\neligible: partition.topic == 'audit' && member.labels.tier == 'plain'\n"
	embeddedtest.Virtual(t, func(t *testing.T) {
		// Only the gold member subscribes to the topic that the edit drops.
		g := startPolicyGroup(t, nil)
		g.configure = func(cfg *consumer.Config) {
			if cfg.Labels["tier"] == "plain" {
				cfg.Topics = []string{"audit"}
			}
		}
		g.restartWith(evenRules, gold, plain)

		g.edit(dropsOrders, gold, plain)
		time.Sleep(time.Minute)
		g.wantPolicy(plain, policy{loaded: dropsOrders, err: "would leave"})

		// With no subscriber there is no error, but the edit does not apply.
		g.members[gold].Closes()
		time.Sleep(time.Minute)
		g.wantPolicy(plain, policy{loaded: dropsOrders, decided: evenRules})

		// The error returns with the subscriber.
		g.start(gold)
		time.Sleep(time.Minute)
		g.wantShare(gold, 12)
		g.wantPolicy(plain, policy{loaded: dropsOrders, decided: evenRules, err: "would leave"})

		// The gold member returns for the other topic. The edit applies in the
		// first round in which it matters.
		g.members[gold].Closes()
		time.Sleep(time.Minute)
		before := g.generation()
		g.configure = func(cfg *consumer.Config) { cfg.Topics = []string{"audit"} }
		g.start(gold)
		time.Sleep(time.Minute)

		g.wantShare(gold, 0)
		g.wantPolicy(plain, policy{loaded: dropsOrders, decided: dropsOrders})
		if got := g.generation() - before; got != 1 {
			t.Errorf("the join took %d rounds, want 1", got)
		}
	})
}

package assignors

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

func TestEditAndRollBackRebalanceTheGroup(t *testing.T) {
	tests := map[string]struct {
		protocol strategy.Protocol
		rounds   int32
	}{
		"eager":       {protocol: strategy.ProtocolEager, rounds: 1},
		"cooperative": {protocol: strategy.ProtocolCooperative, rounds: 2},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			g := startPolicyGroupWith(t, test.protocol, nil)

			g.edit(goldRules, gold, plain)
			g.wantAfter(applyTime, outcome{goldShare: 9, rounds: test.rounds})
			g.wantPolicy(gold, policy{loaded: goldRules, decided: goldRules})
			g.wantPolicy(plain, policy{loaded: goldRules})
			g.wantAfter(5*time.Minute, outcome{goldShare: 9})

			g.edit(evenRules, gold, plain)
			g.wantAfter(applyTime, outcome{goldShare: 6, rounds: test.rounds})

			if reason := "policy " + versionOf(goldRules) + " moves 3 partitions"; g.log.Count(reason) == 0 {
				t.Errorf("the log lacks the reason for the rebalance, want %q in:\n%s", reason, &g.log)
			}
		})
	}
}

// A function chooses the owners, among those that the rules allow.
func TestEditChangesAFunctionsConstraints(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		modulo := func(c strategy.Choice) *strategy.Member { return c.Members[int(c.Partition)%len(c.Members)] }
		g := startPolicyGroupWith(t, strategy.ProtocolEager, func(cfg *consumer.Config) {
			cfg.Assignors[0] = strategy.ChooseWithin("modulo", cfg.Assignors[0].(*rules.File), modulo)
		})

		const onlyGold = "name: p\neligible: member.labels.tier == 'gold'"
		g.edit(onlyGold, gold, plain)
		g.wantAfter(applyTime, outcome{goldShare: 12, rounds: 2})

		// An edit that would leave a partition unread is rejected.
		const unread = onlyGold + " && partition.number > 0"
		g.edit(unread, gold, plain)
		g.wantAfter(time.Minute, outcome{goldShare: 12})
		g.wantPolicy(gold, policy{loaded: unread, decided: onlyGold, err: "allow_unread"})

		g.edit(unread+"\nallow_unread: partition.number == 0", gold, plain)
		time.Sleep(applyTime)
		g.wantShare(gold, 11)
	})
}

func TestEditThatMovesNothingStartsNoRebalance(t *testing.T) {
	const commented = "# for the record\n" + evenRules
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startPolicyGroup(t, nil)

		g.edit(commented, gold)

		g.wantAfter(time.Minute, outcome{goldShare: 6})
		g.wantPolicy(gold, policy{loaded: commented, decided: commented})
	})
}

// A rebalance neither waits for the writer nor uses what it has written so far.
func TestSlowlyWrittenFileMovesNothing(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startPolicyGroup(t, nil)
		g.edit(goldRules, gold, plain)
		g.wantAfter(applyTime, outcome{goldShare: 9, rounds: 2})

		for lines := range 20 {
			g.edit(evenRules+strings.Repeat("# more\n", lines), gold)
			if lines%5 == 0 {
				_ = g.members[gold].Rejoin("to read the file")
			}
			time.Sleep(2 * time.Second)
			if got := strategy.Count(g.members[gold].Owned()); got != 9 {
				t.Fatalf("after %d lines the leader owns %d partitions, want 9", lines, got)
			}
		}
		g.wantPolicy(gold, policy{loaded: goldRules, decided: goldRules})

		// The file applies once it has stopped changing.
		g.wantAfter(applyTime, outcome{goldShare: 6, rounds: 2})
	})
}

// The beginning of the file is a valid policy that would even the group out.
func TestHalfWrittenFileMovesNothing(t *testing.T) {
	for name, rounds := range map[string]int32{"alone": 0, "during a rebalance": 1} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			g := startPolicyGroup(t, nil)
			g.edit(goldRules, gold, plain)
			g.wantAfter(applyTime, outcome{goldShare: 9, rounds: 2})
			before := g.generation()

			g.edit(evenRules, gold)
			if rounds > 0 {
				_ = g.members[gold].Rejoin("to read the file")
			}
			time.Sleep(4 * time.Second)
			g.edit(goldRules+"# the end\n", gold)

			roundsLeft := before + rounds - g.generation()
			g.wantAfter(time.Minute, outcome{goldShare: 9, rounds: roundsLeft})
		})
	}
}

func TestRewritingAFileDoesNotDelayIt(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startPolicyGroup(t, nil)

		for range 7 {
			g.edit(goldRules, gold, plain)
			time.Sleep(2 * time.Second)
		}

		g.wantAfter(0, outcome{goldShare: 9})
	})
}

func TestOnlyTheLeadersFileCounts(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startPolicyGroup(t, nil)

		g.edit(goldRules, plain)
		g.wantAfter(time.Minute, outcome{goldShare: 6})

		g.edit(goldRules, gold)
		g.wantAfter(applyTime, outcome{goldShare: 9, rounds: 2})

		g.edit(evenRules, gold)
		g.wantAfter(5*time.Minute, outcome{goldShare: 6, rounds: 2})
		g.wantPolicy(plain, policy{loaded: goldRules})
	})
}

func TestNegativeHoldDownWaitsForARebalance(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startPolicyGroup(t, func(cfg *consumer.Config) { cfg.Signals.HoldDown = -1 })

		g.edit(goldRules, gold, plain)
		g.wantAfter(5*time.Minute, outcome{goldShare: 6})
		g.wantPolicy(gold, policy{loaded: goldRules, decided: evenRules})

		_ = g.members[gold].Rejoin("to apply the edit")
		g.wantAfter(applyTime, outcome{goldShare: 9, rounds: 2})
	})
}

// Partitions move only after their warm-up, and a rollback during it cancels
// the moves.
func TestEditWaitsForTheWarmUp(t *testing.T) {
	tests := map[string]struct {
		rollBack  bool
		goldShare int
	}{
		"kept":        {goldShare: 9},
		"rolled back": {rollBack: true, goldShare: 6},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			var slow atomic.Bool
			g := startPolicyGroup(t, func(cfg *consumer.Config) {
				cfg.Callbacks = callbacks.Funcs{OnPrepare: slowPrepare(&slow)}
			})
			slow.Store(true)

			// The first round only announces the moves.
			g.edit(goldRules, gold, plain)
			g.wantAfter(applyTime, outcome{goldShare: 6, rounds: 1})

			if test.rollBack {
				g.edit(evenRules, gold, plain)
			}
			time.Sleep(2 * time.Minute)

			g.wantAfter(time.Minute, outcome{goldShare: test.goldShare})
			if test.rollBack {
				wantNothingRevoked(t, rebalancesOf(g.members[plain]))
			}
		})
	}
}

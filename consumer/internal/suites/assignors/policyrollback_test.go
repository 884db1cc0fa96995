package assignors

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// The edit's moves wait 40 s for OnPrepare. They are announced after about 5 s.
func TestRollBackCancelsAnnouncedMoves(t *testing.T) {
	tune.Slow(t)
	for _, delay := range []time.Duration{2 * time.Second, 8 * time.Second, 25 * time.Second, 43 * time.Second} {
		for _, restartLeader := range []bool{false, true} {
			embeddedtest.RunVirtual(t, fmt.Sprint(delay, "/restart=", restartLeader), func(t *testing.T) {
				var slow atomic.Bool
				g := startPolicyGroup(t, func(cfg *consumer.Config) {
					cfg.InstanceID = cfg.Labels["tier"]
					cfg.Callbacks = callbacks.Funcs{OnPrepare: slowPrepare(&slow)}
				})
				before := fmt.Sprint(g.members[gold].Owned(), g.members[plain].Owned())
				slow.Store(true)

				g.edit("name: p\ncapacity: 'member.labels.tier == \"gold\" ? 1 : 3'\n", gold, plain)
				time.Sleep(delay)
				g.edit(evenRules, gold, plain)
				if restartLeader {
					g.members[gold].Closes()
					g.start(gold)
				}
				time.Sleep(5 * time.Minute)

				if got := fmt.Sprint(g.members[gold].Owned(), g.members[plain].Owned()); got != before {
					t.Errorf("the members own %s, want %s as before the edit", got, before)
				}

				// The follower may stand in while a restarted leader prepares.
				if !restartLeader {
					wantNothingRevoked(t, rebalancesOf(g.members[plain])[1:])
				}
			})
		}
	}
}

// The leader stops just after the rollback. The member that has prepared for
// the cancelled moves must not stand in for their new owner, and give them up
// again.
func TestRollBackEndsHeadStarts(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var slow atomic.Bool
		g := startPolicyGroup(t, func(cfg *consumer.Config) {
			cfg.Callbacks = callbacks.Funcs{OnPrepare: slowPrepare(&slow)}
		})
		second := g.members[plain]
		g.start(plain)
		third := g.members[plain]
		time.Sleep(time.Minute)

		// The second member starts to prepare for most partitions.
		slow.Store(true)
		g.edit("name: p\ncapacity: 'member.id == \""+second.Stats().Member+"\" ? 10 : 1'\n", gold, plain)
		time.Sleep(applyTime)
		before := len(rebalancesOf(second))

		g.edit(evenRules, gold, plain)
		g.members[gold].Closes()
		time.Sleep(5 * time.Minute)

		wantNothingRevoked(t, rebalancesOf(second)[before:])
		if got := strategy.Count(third.Owned()); got != 6 {
			t.Errorf("the third member owns %d partitions, want 6", got)
		}
	})
}

// The group starts with rules that leave half of the partitions unread. It may
// return to them, although they have no allow_unread.
func TestRollBackMayDropPartitions(t *testing.T) {
	const half = "name: p\neligible: partition.number < 6\n"
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startPolicyGroup(t, nil)
		g.restartWith(half, gold, plain)

		g.edit(evenRules, gold, plain)
		time.Sleep(time.Minute)
		g.wantShare(gold, 6)

		g.edit(half, gold, plain)
		time.Sleep(time.Minute)
		g.wantShare(gold, 3)
		g.wantPolicy(plain, policy{loaded: half})
	})
}

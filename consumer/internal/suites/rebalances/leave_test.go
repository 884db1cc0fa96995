package rebalances

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategy"
)

// A member that stays in the group keeps its partitions until its session
// expires.
func TestLeaveOnCloseDecidesWhetherAMemberStays(t *testing.T) {
	tests := map[string]struct {
		instance    string
		leave       consumer.LeaveOnClose
		wantMembers int
	}{
		"dynamic":         {leave: consumer.LeaveByKind, wantMembers: 1},
		"dynamic, leaves": {leave: consumer.LeaveAlways, wantMembers: 1},
		"dynamic, stays":  {leave: consumer.LeaveNever, wantMembers: 2},
		"static":          {instance: "i", leave: consumer.LeaveByKind, wantMembers: 2},
		"static, leaves":  {instance: "i", leave: consumer.LeaveAlways, wantMembers: 1},
		"static, stays":   {instance: "i", leave: consumer.LeaveNever, wantMembers: 2},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
			cfg := config(cluster.Addrs(), "g", "orders")
			b := start(t, "b", cfg, nil)
			b.WaitOwned(2)

			cfg.InstanceID = test.instance
			cfg.LeaveOnClose = test.leave
			cfg.SessionTimeout = 8 * time.Second
			a := start(t, "a", cfg, nil)
			a.WaitOwned(1)
			b.WaitOwned(1)

			a.Closes()

			groups, err := embeddedtest.Admin(t, cluster).DescribeConsumerGroups([]string{"g"})
			if err != nil {
				t.Fatal(err)
			}
			if n := len(groups[0].Members); n != test.wantMembers {
				t.Errorf("the group has %d members, want %d", n, test.wantMembers)
			}

			b.WaitOwned(2)
			expectNoLoss(b)
		})
	}
}

// slowAssignor makes the followers wait in SyncGroup.
type slowAssignor struct{ rangeassign.Assignor }

func (a slowAssignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	time.Sleep(20 * time.Millisecond)
	return a.Assignor.Assign(ctx, g)
}

// Members leave at random points of their join, even during SyncGroup.
func TestGroupRecoversFromMembersThatLeaveWhileJoining(t *testing.T) {
	for seed := range uint64(10) {
		embeddedtest.RunVirtual(t, strconv.FormatUint(seed, 10), func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 6})
			rng := rand.New(rand.NewPCG(seed, 1))
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.Assignors = []strategy.Assignor{slowAssignor{}}
			if seed%2 == 0 {
				cfg.Assignors[0] = strategy.Cooperative(cfg.Assignors[0])
			}
			remaining := start(t, "remaining", cfg, nil)

			var leaving sync.WaitGroup
			for i := range 3 {
				m := newMember(t, "m"+strconv.Itoa(i), cfg)
				delay := time.Duration(rng.IntN(100_000)) * time.Microsecond
				m.StartHandler(nil)
				leaving.Go(func() {
					time.Sleep(delay)
					if err := m.Close(); err != nil {
						t.Errorf("%s: Close = %v, want nil", m.Name, err)
					}
				})
			}
			leaving.Wait()

			embeddedtest.Eventually(t, "the remaining member owns all partitions", func() bool {
				stats := remaining.Stats()
				return stats.State == "stable" && len(stats.Partitions) == 6
			})
		})
	}
}

// Close must not hang while many partitions are being assigned or revoked.
func TestCloseSucceedsAtAnyStageOfAJoin(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 256})
		start(t, "remaining", config(cluster.Addrs(), "g", "orders"), nil).WaitOwned(256)

		for i := range 12 {
			m := start(t, fmt.Sprint("leaving", i), config(cluster.Addrs(), "g", "orders"), nil)
			time.Sleep(time.Duration(i*7) * time.Millisecond) // each member reaches a later stage
			m.Closes()
		}
	})
}

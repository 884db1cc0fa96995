package consumer_test

import (
	"context"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategy"
)

// Members leave at random points of their join, even during SyncGroup. The
// remaining member gets all partitions.
func TestLeavingWhileJoining(t *testing.T) {
	for seed := range uint64(10) {
		embeddedtest.RunVirtual(t, strconv.FormatUint(seed, 10), func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 6})
			rng := rand.New(rand.NewPCG(seed, 1))
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.Assignors = []strategy.Assignor{lingering{rangeassign.Assignor{}}}
			if seed%2 == 0 {
				cfg.Assignors[0] = strategy.Cooperative(cfg.Assignors[0])
			}
			stays := start(t, "stays", cfg, nil)
			var all sync.WaitGroup
			for i := range 3 {
				m := newMember(t, "m"+strconv.Itoa(i), cfg)
				after := time.Duration(rng.IntN(100_000)) * time.Microsecond
				m.run(nil)
				all.Go(func() {
					time.Sleep(after)
					if err := m.Close(); err != nil {
						t.Errorf("%s: %v", m.Name, err)
					}
				})
			}
			all.Wait()
			embeddedtest.Eventually(t, "who stays has all", func() bool {
				s := stays.Stats()
				return s.State == "stable" && len(s.Partitions) == 6
			})
		})
	}
}

// lingering is a slow assignor, so that the followers wait in SyncGroup.
type lingering struct{ rangeassign.Assignor }

func (a lingering) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	time.Sleep(20 * time.Millisecond)
	return a.Assignor.Assign(ctx, g)
}

package assignors

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// A splitGroup has two members. Its signal says how many of the eight
// partitions the first member gets.
type splitGroup struct {
	t       *testing.T
	members []*member // the leader is the first

	share    atomic.Int64 // the outside data
	delay    atomic.Int64 // how long the source takes after it has read the data
	down     atomic.Bool
	restless atomic.Bool // each measurement changes the data
}

func startSplitGroup(t *testing.T, adjust func(*consumer.Config)) *splitGroup {
	g := &splitGroup{t: t}
	g.share.Store(4)
	choose := func(c strategy.Choice) *strategy.Member {
		share := c.Group.Topics[0].Signals["share"]
		if len(share) > 0 && float64(c.Partition) < share[0] {
			return c.Members[0]
		}
		return c.Members[len(c.Members)-1]
	}
	assignor := strategy.Cooperative(strategy.WithSignals(strategy.Choose("split", choose), "share"))

	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 8})
	cfg := signalConfig(cluster, assignor, ordersSignal("share", g.measure))
	cfg.Signals = consumer.Signals{Measure: cfg.Signals.Measure}
	cfg.HeartbeatInterval = time.Second
	cfg.HandOver.Off = true
	adjust(&cfg)
	for _, name := range []string{"a", "b"} {
		m := start(t, name, cfg, nil)
		m.WaitOwned(8 / (len(g.members) + 1))
		g.members = append(g.members, m)
	}
	return g
}

func (g *splitGroup) measure(ctx context.Context) ([]float64, error) {
	if g.down.Load() {
		return nil, errors.New("the source is down")
	}
	if g.restless.Load() {
		g.share.Store(g.share.Load()%7 + 1)
	}

	values := slices.Repeat([]float64{float64(g.share.Load())}, 8)
	select {
	case <-time.After(time.Duration(g.delay.Load())):
		return values, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// change sets the outside data, and has a member call Rejoin.
func (g *splitGroup) change(share int64, caller int) {
	g.share.Store(share)
	_ = g.members[caller].Rejoin("the share has changed")
}

func (g *splitGroup) wantLatestShare() {
	g.t.Helper()
	want := int(g.share.Load())
	var got []int
	for _, m := range g.members {
		if owned := m.Owned(); len(owned) > 0 && owned[0].Partitions[0] == 0 {
			got = append(got, strategy.Count(owned))
		}
	}
	if !slices.Equal(got, []int{want}) {
		g.t.Errorf("the owner of orders-0 has %v partitions, want %d", got, want)
	}
}

// ownRebalances counts the rebalances that the leader has begun for signals.
func (g *splitGroup) ownRebalances() (n int) {
	g.members[0].Mu.Lock()
	defer g.members[0].Mu.Unlock()
	for _, e := range g.members[0].RebalancesEnded() {
		if e.Cause == "signals" {
			n++
		}
	}
	return n
}

// Only Rejoin can apply the data here, as signals start no rebalance.
func TestLatestDataDecidesAfterRejoin(t *testing.T) {
	for seed := range uint64(tune.Cases(400)) {
		embeddedtest.RunVirtual(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			g := startSplitGroup(t, func(c *consumer.Config) {
				c.Signals.HoldDown = -1
				c.Signals.Interval = time.Hour
			})
			g.delay.Store(random.Int64N(int64(4 * time.Second)))

			for range 1 + random.IntN(3) {
				time.Sleep(time.Duration(random.Int64N(int64(5 * time.Second))))
				g.change(1+random.Int64N(7), random.IntN(2))
			}
			time.Sleep(30 * time.Second)

			g.wantLatestShare()
		})
	}
}

func TestRejoinInARebalanceForSignalsGetsNewValues(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startSplitGroup(t, func(c *consumer.Config) { c.Signals.Interval = 2 * time.Second })
		g.delay.Store(int64(time.Millisecond))
		leader := g.members[0]
		g.share.Store(2)
		leader.Sees("a rebalance for signals", func(e consumer.Event) bool {
			began, ok := e.(consumer.RebalanceBegan)
			return ok && began.Cause == "signals"
		})

		time.Sleep(2 * time.Millisecond) // the leader measures as it joins
		g.change(6, 1)
		time.Sleep(30 * time.Second)

		g.wantLatestShare()
	})
}

func TestRejoinWarnsOfAFailedSourceAndAppliesItsNextValues(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startSplitGroup(t, func(c *consumer.Config) {
			c.Signals.HoldDown = -1
			c.Signals.Interval = 5 * time.Second
			c.Signals.MaxAge = time.Hour
		})
		g.down.Store(true)

		g.change(2, 0)
		time.Sleep(20 * time.Second)
		g.down.Store(false)
		time.Sleep(20 * time.Second)

		g.wantLatestShare()
		missing := membertest.EventsOf[consumer.SignalMissing](g.members[0].Member)
		if len(missing) != 1 || !mentions(missing[0].Err, "earlier values") {
			t.Errorf("SignalMissing events = %+v, want one about the earlier values", missing)
		}
	})
}

// Each value of this source comes late, and would move partitions.
func TestSlowNoisySignalDoesNotKeepTheGroupRebalancing(t *testing.T) {
	tests := map[string]struct {
		holdDown time.Duration
		rejoins  bool
		want     int
	}{
		"after Rejoin":        {holdDown: -1, rejoins: true, want: 3},
		"after its rebalance": {holdDown: time.Hour, want: 1},
		"without either":      {holdDown: -1, want: 0},
	}
	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			g := startSplitGroup(t, func(c *consumer.Config) {
				c.Signals.HoldDown = test.holdDown
				c.Signals.Interval = 10 * time.Second
			})
			g.delay.Store(int64(3 * time.Second))
			g.restless.Store(true)

			if test.rejoins {
				g.change(1, 1)
			}
			time.Sleep(2 * time.Minute)

			if got := g.ownRebalances(); got != test.want {
				t.Errorf("signals began %d rebalances, want %d", got, test.want)
			}
		})
	}
}

// The source takes longer than the group allows for a whole rebalance. The
// leader assigns without it, but lets it finish.
func TestTimeoutAboveTheRebalanceTimeout(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startSplitGroup(t, func(c *consumer.Config) {
			c.RebalanceTimeout = 9 * time.Second
			c.Signals.Timeout = time.Hour
			c.Signals.HoldDown = -1
		})
		g.delay.Store(int64(20 * time.Second))
		leader := g.members[0]
		ended := func() (n int) {
			leader.Update(func() { n = len(leader.RebalancesEnded()) })
			return n
		}
		synctest.Wait() // the follower may have its partitions before the leader reports that rebalance
		before := ended()

		g.change(2, 0)
		time.Sleep(9 * time.Second)

		if got := ended() - before; got != 1 {
			t.Errorf("%d rebalances ended within the rebalance timeout, want 1", got)
		}
		time.Sleep(30 * time.Second)
		g.wantLatestShare()
	})
}

func TestCloseWhileTheLeaderWaitsForASignal(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startSplitGroup(t, func(c *consumer.Config) {
			c.RebalanceTimeout = 5 * time.Minute
			c.Signals.Timeout = time.Hour
		})
		g.delay.Store(int64(time.Hour))
		g.change(2, 0)
		time.Sleep(5 * time.Second)

		g.members[0].Closes()
	})
}

package brokerfaults_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// podDowntime is how long a static member's restart takes.
const podDowntime = 20 * time.Second

// A staticGroup has three static members, of which the first leads.
type staticGroup struct {
	*world
	setup    setup
	assignor func() strategy.Assignor
	pods     [3]*app
}

func always(a strategy.Assignor) func() strategy.Assignor {
	return func() strategy.Assignor { return a }
}

func ofSarama(s func() sarama.BalanceStrategy) func() strategy.Assignor {
	return func() strategy.Assignor { return saramagroup.Assignor(s(), nil) }
}

func startStaticGroup(w *world, s setup, assignor func() strategy.Assignor) *staticGroup {
	g := &staticGroup{world: w, setup: s, assignor: assignor}
	g.setup.maxWait = 5 * time.Second
	for i := range g.pods {
		g.startPod(i)
		time.Sleep(time.Second)
	}
	time.Sleep(settled)
	return g
}

func (g *staticGroup) startPod(i int) {
	s := g.setup
	s.config.InstanceID = fmt.Sprint("pod", i)
	s.config.Assignors = []strategy.Assignor{g.assignor()}
	g.pods[i] = g.start(s)
}

func (g *staticGroup) generation() int32 {
	ended := eventsOf[consumer.RebalanceEnded](g.pods[0])
	return ended[len(ended)-1].Generation
}

// restart restarts a member, and fails unless that causes the given rebalances.
func (g *staticGroup) restart(i int, want int32) {
	g.t.Helper()
	before := g.generation()
	g.pods[i].stop()
	time.Sleep(podDowntime)
	g.startPod(i)
	time.Sleep(2 * settled)
	if got := g.generation() - before; got != want {
		g.t.Errorf("the restart of member %d caused %d rebalances, want %d", i, got, want)
	}
}

func TestStaticRestartsCauseNoRebalance(t *testing.T) {
	tune.Slow(t)
	for name, assignor := range map[string]func() strategy.Assignor{
		"range":               always(rangeassign.Assignor{}),
		"range-even":          always(&rangeassign.Assignor{Even: true}),
		"roundrobin":          always(roundrobin.Assignor{}),
		"sticky":              always(sticky.Assignor{}),
		"Sarama's range":      ofSarama(sarama.NewBalanceStrategyRange),
		"Sarama's roundrobin": ofSarama(sarama.NewBalanceStrategyRoundRobin),
		"Sarama's sticky":     ofSarama(sarama.NewBalanceStrategySticky),
	} {
		t.Run(name, func(t *testing.T) {
			withOrders(t, 7, 1, func(w *world) {
				w.CreateTopic("refunds", 5)
				s := setup{config: consumer.Config{Topics: []string{orders, "refunds", "missing"}}}
				g := startStaticGroup(w, s, assignor)
				for _, i := range []int{0, 1, 2, 0} {
					g.restart(i, 0)
				}
				w.expectHandled(settled, w.produceAll(7, 1))
				w.expectNoRepeats()
			})
		})
	}
}

func TestStaticLeaderRestartsWithEachDelivery(t *testing.T) {
	forEach(t, []api{viaBatch, viaPoll, viaSarama, viaTransact}, func(t *testing.T, via api) {
		withOrders(t, 6, 1, func(w *world) {
			startStaticGroup(w, setup{api: via}, always(roundrobin.Assignor{})).restart(0, 0)
			w.expectHandled(settled, w.produceAll(6, 1))
			w.expectNoRepeats()
		})
	})
}

// Each pod stops as soon as the one before is back.
func TestStaticSaramaGroupRollsWithoutAPause(t *testing.T) {
	withOrders(t, 8, 1, func(w *world) {
		var sessions atomic.Int32
		var pods [4]*saramaProgram
		start := func(i int) {
			p := &saramaProgram{setup: func(sarama.ConsumerGroupSession) error { sessions.Add(1); return nil }}
			static := func(c *sarama.Config) {
				c.Version = sarama.MaxVersion
				c.Consumer.Group.InstanceId = fmt.Sprint("pod", i)
				c.Consumer.Group.Session.Timeout = time.Minute
			}
			pods[i] = p.open(w, saramagroup.Options{}, static).loop()
			time.Sleep(100 * time.Millisecond)
		}
		for i := range pods {
			start(i)
		}
		time.Sleep(2 * settled)
		sessions.Store(0)
		for i, p := range pods {
			w.must(p.Close())
			time.Sleep(podDowntime)
			start(i)
		}
		w.expectHandled(time.Second, w.produceAll(8, 1))
		if got := sessions.Load(); got != 4 {
			t.Errorf("%d sessions began, want one for each of the 4 restarts", got)
		}
	})
}

type (
	ownAssignor struct{ rangeassign.Assignor }
	ownStrategy struct{ sarama.BalanceStrategy }
)

func TestRestartedLeaderRebalancesForOtherAssignors(t *testing.T) {
	for name, assignor := range map[string]func() strategy.Assignor{
		"cooperative":  always(strategy.Cooperative(roundrobin.Assignor{})),
		"parameters":   always(sticky.Assignor{Locality: true}),
		"own assignor": always(ownAssignor{}),
		"own strategy": always(saramagroup.Assignor(ownStrategy{sarama.NewBalanceStrategyRange()}, nil)),
	} {
		t.Run(name, func(t *testing.T) {
			withOrders(t, 6, 0, func(w *world) { startStaticGroup(w, setup{}, assignor).restart(0, 1) })
		})
	}
}

// Sarama's format has no checksum, and no member refreshes its metadata here. So
// only the restarted leader can notice these.
func TestRestartedLeaderRebalancesInDoubt(t *testing.T) {
	both := []string{orders, "refunds"}
	for name, change := range map[string]func(*staticGroup){
		"added partitions": func(g *staticGroup) { g.AddPartitions(orders, 1) },
		"no description":   func(g *staticGroup) { g.Ignore(kmsg.DescribeGroups) },
		"its subscription": func(g *staticGroup) { g.setup.config.Topics = both },
		"another's subscription": func(g *staticGroup) {
			g.setup.config.Topics = both
			g.restart(1, 0)
			g.setup.config.Topics = nil
		},
		"a topic that only it was given": func(g *staticGroup) {
			g.setup.config.Topics = both
			g.restart(0, 1)
			g.restart(1, 0)
			g.restart(2, 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withOrders(t, 6, 0, func(w *world) {
				w.CreateTopic("refunds", 3)
				s := setup{config: consumer.Config{TopicInterval: time.Hour}}
				g := startStaticGroup(w, s, ofSarama(sarama.NewBalanceStrategyRange))
				change(g)
				g.restart(0, 1)
			})
		})
	}
}

func TestRestartedLeaderAppliesAnotherRange(t *testing.T) {
	withOrders(t, 4, 0, func(w *world) {
		g := startStaticGroup(w, setup{}, always(rangeassign.Assignor{}))
		g.assignor = always(rangeassign.Assignor{Even: true})
		g.restart(0, 1)
	})
}

func TestRestartedLeaderReplacesAnAssignorOfItsName(t *testing.T) {
	withOrders(t, 6, 0, func(w *world) {
		g := startStaticGroup(w, setup{}, always(rangeassign.Assignor{Wire: "roundrobin"}))
		g.assignor = always(roundrobin.Assignor{})
		g.restart(0, 1)
	})
}

// The followers of a large group leave the watch to the leader.
func TestRestartedLeaderWatchesTopics(t *testing.T) {
	tune.Slow(t)
	for name, change := range map[string]func(*world) strategy.TopicPartition{
		"new topic": func(w *world) strategy.TopicPartition {
			w.CreateTopic(tenant(tenants, 0).Topic, 3)
			return tenant(tenants, 0)
		},
		"added partitions": func(w *world) strategy.TopicPartition {
			w.AddPartitions(tenant(0, 0).Topic, 3)
			return tenant(0, tenantPartitions)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withLargeGroup(t, consumer.GroupProtocolClassic, func(l *largeGroup) {
				startStaticGroup(l.world, l.setup, always(roundrobin.Assignor{})).restart(0, 0)
				p := change(l.world)
				var ids []sim.RecordID
				for range 3 {
					ids = append(ids, l.Produce(p, 2)...)
					p.Partition++
				}
				l.expectHandled(2*settled, ids)
			})
		})
	}
}

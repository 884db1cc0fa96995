//go:build kafka

package consumer_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/metadata"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

func TestKafkaMigration(t *testing.T) {
	c := startKafka(t, kafkatest.Config{Properties: map[string]string{
		"group.consumer.heartbeat.interval.ms": "200", "group.consumer.min.heartbeat.interval.ms": "200",
	}})
	cases := map[string]func(*migration){
		"dynamic": func(g *migration) { g.rollsBothWays(false, false) },
		"surge":   func(g *migration) { g.rollsBothWays(false, true) },
		"static":  func(g *migration) { g.rollsBothWays(true, false) },
		"refused": (*migration).refuses,
		"lagging": func(g *migration) { g.lagsAtDowngrade(nil, false) },
		"eager":   func(g *migration) { g.lagsAtDowngrade([]strategy.Assignor{roundrobin.Assignor{}}, false) },
		"closing": func(g *migration) { g.lagsAtDowngrade(nil, true) },
		"restart": (*migration).restarts,
		"drain":   (*migration).drains,
		"large":   (*migration).convertsInLargeCluster,
	}
	for name := range cases {
		c.Create(t, name, migrationPartitions)
	}
	c.Create(t, "idle", 1) // all static members but one get an empty assignment for this topic
	c.Create(t, "wide", int32(metadata.Many))
	// A broker serves a new topic before its group coordinator knows the topic.
	// Converting a group at that moment drops the topic's assignments. The
	// broker applies changes in order, so once it serves this extra topic, the
	// coordinator knows the earlier topics.
	c.Create(t, "barrier", 1)
	for name, run := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := &migration{realCluster: c, t: t, name: name}
			w := c.write(t, name, migrationPartitions, 50*time.Millisecond)
			run(g)
			w.stop()
			g.checkRecords()
		})
	}
}

const migrationPartitions = 6

// A migration is a group and its topic, which have the same name.
type migration struct {
	*realCluster
	t    *testing.T
	name string
	all  []*member
}

func (g *migration) start(protocol consumer.GroupProtocol, change func(*consumer.Config)) *member {
	cfg := named(g.realCluster, fmt.Sprintf("%s-%d", protocol, len(g.all)), g.name, g.name)
	cfg.GroupProtocol = protocol
	if change != nil {
		change(&cfg)
	}
	m := start(g.t, cfg.Sarama.ClientID, cfg, nil)
	g.all = append(g.all, m)
	return m
}

// settle waits until the members share the partitions evenly, and each has
// processed more records.
func (g *migration) settle(members ...*member) {
	g.t.Helper()
	eventually(g.t, "an even assignment", func() (string, bool) {
		var all []string
		even := true
		for _, m := range members {
			owned := slices.DeleteFunc(m.has(), func(p string) bool { return strings.Contains(p, "idle") })
			all, even = append(all, owned...), even && len(owned) >= migrationPartitions/len(members)
		}
		distinct := slices.Compact(slices.Sorted(slices.Values(all)))
		return fmt.Sprint(all), even && len(all) == migrationPartitions && len(distinct) == len(all)
	})
	for _, m := range members {
		m.WaitRecords(len(m.Handled()) + 1)
	}
}

// awaitAssigner waits until a classic member's latest assignment comes from the
// broker. If the broker argument is false, it waits for an assignment from the
// group leader instead.
func (g *migration) awaitAssigner(m *member, broker bool) {
	g.t.Helper()
	eventually(g.t, fmt.Sprint("ByBroker = ", broker), func() (string, bool) {
		rounds := m.rounds()
		return fmt.Sprintf("%+v", rounds), len(rounds) > 0 && rounds[len(rounds)-1].ByBroker == broker
	})
}

func (g *migration) checkRecords() {
	g.waitCommitted(g.t, g.name, g.name, migrationPartitions)
	read := newTally()
	for _, m := range g.all {
		if calls := m.Noted(); strings.Contains(strings.Join(calls, " "), "lost") {
			g.t.Errorf("%s: %q", m.Name, calls)
		}
		read.add(m.Name, m.Handled()...)
	}
	read.once(g.t, g.name, g.ends(g.t, g.name, migrationPartitions))
}

// rollsBothWays migrates the group to the consumer protocol and back, one
// member at a time. If surge is true, each new member starts before the old
// member stops.
func (g *migration) rollsBothWays(static, surge bool) {
	begin := func(i int, protocol consumer.GroupProtocol) *member {
		return g.start(protocol, func(cfg *consumer.Config) {
			if static {
				cfg.InstanceID, cfg.Topics = fmt.Sprint("i", i), append(cfg.Topics, "idle")
			} else if surge { // this Start blocks conversion, unless ConversionAllow is set
				cfg.Start = callbacks.Start{From: callbacks.FromTimestamp, Time: time.Unix(1, 0)}
				cfg.Conversion = consumer.ConversionAllow
			}
		})
	}
	running := make([]*member, 3)
	for i := range running {
		running[i] = begin(i, consumer.GroupProtocolClassic)
	}
	g.settle(running...)
	for _, protocol := range []consumer.GroupProtocol{consumer.GroupProtocolConsumer, consumer.GroupProtocolClassic} {
		for i, old := range running {
			if surge {
				running[i] = begin(i, protocol)
				g.settle(append(slices.Clone(running), old)...)
			}
			old.closes()
			if !surge {
				running[i] = begin(i, protocol)
			}
			g.settle(running...)
		}
	}
	for _, m := range running {
		g.awaitAssigner(m, false)
	}
}

// The refuses test checks that one follower with ConversionRefuse blocks
// conversion, although the leader allows it.
func (g *migration) refuses() {
	leader := g.start(consumer.GroupProtocolClassic, nil)
	g.settle(leader)
	follower := g.start(consumer.GroupProtocolClassic, func(cfg *consumer.Config) {
		cfg.Conversion = consumer.ConversionRefuse
	})
	g.settle(leader, follower)
	if err := g.start(consumer.GroupProtocolConsumer, nil).Result(); !errors.Is(err, consumer.ErrConversionRefused) {
		g.t.Errorf("the newcomer ended with %v", err)
	}
	g.settle(leader, follower)
	if slices.ContainsFunc(leader.rounds(), func(e consumer.RebalanceEnded) bool { return e.ByBroker }) {
		g.t.Error("the group was converted")
	}
	follower.closes()
	g.settle(leader, g.start(consumer.GroupProtocolConsumer, nil))
}

// convertsInLargeCluster has members whose pattern makes them list so many
// partitions that their leader could watch the topics for them.
func (g *migration) convertsInLargeCluster() {
	byPattern := func(cfg *consumer.Config) { cfg.Pattern.Match = []string{g.name} }
	leader := g.start(consumer.GroupProtocolClassic, byPattern)
	g.settle(leader)
	follower := g.start(consumer.GroupProtocolClassic, byPattern)
	g.settle(leader, follower)
	g.settle(leader, follower, g.start(consumer.GroupProtocolConsumer, nil))
	g.awaitAssigner(follower, true)
}

// lagsAtDowngrade makes the broker convert the group back to the classic
// protocol before the classic member has received the latest epoch. If closes
// is true, that member then shuts down immediately.
func (g *migration) lagsAtDowngrade(assignors []strategy.Assignor, closes bool) {
	classic := g.start(consumer.GroupProtocolClassic, func(cfg *consumer.Config) {
		cfg.Assignors = assignors
		cfg.Conversion = consumer.ConversionAllow
		cfg.HandOver.Off = closes
		cfg.HeartbeatInterval = 2 * time.Second
		cfg.CommitInterval = 2 * time.Second
	})
	g.settle(classic)
	abrupt := func(cfg *consumer.Config) { cfg.HandOver.Off = true }
	a, b := g.start(consumer.GroupProtocolConsumer, abrupt), g.start(consumer.GroupProtocolConsumer, abrupt)
	g.settle(classic, a, b)
	a.closes()
	b.closes()
	if closes {
		classic.closes()
		classic = g.start(consumer.GroupProtocolClassic, nil)
	}
	g.settle(classic)
	g.awaitAssigner(classic, false)
}

// The restarts test restarts a static follower with different settings, and
// checks which restarts cause a rebalance.
func (g *migration) restarts() {
	leader := g.start(consumer.GroupProtocolClassic, nil)
	g.settle(leader)
	var before int32
	for _, next := range []struct {
		tier       string
		conversion consumer.Conversion
		rebalances bool
	}{
		{"", consumer.ConversionAuto, true},
		{"", consumer.ConversionAuto, false},
		{"gold", consumer.ConversionAuto, true},
		{"gold", consumer.ConversionAuto, false},
		{"gold", consumer.ConversionAllow, true},
		{"gold", consumer.ConversionAllow, true},
		{"", consumer.ConversionAllow, true},
		{"", consumer.ConversionAllow, false},
		{"iron", consumer.ConversionRefuse, true},
		{"iron", consumer.ConversionRefuse, false},
	} {
		m := g.start(consumer.GroupProtocolClassic, func(cfg *consumer.Config) {
			cfg.InstanceID, cfg.Conversion = "i", next.conversion
			if next.tier != "" {
				cfg.Labels = map[string]string{"tier": next.tier}
			}
		})
		if next.rebalances {
			m.Sees("a rebalance", func(e consumer.Event) bool {
				r, ok := e.(consumer.RebalanceEnded)
				return ok && r.Generation > before
			})
		}
		g.settle(leader, m)
		m.closes()
		rounds := m.rounds()
		after := rounds[len(rounds)-1].Generation
		if !next.rebalances && (after != before || len(rounds) > 1) {
			g.t.Errorf("%+v: generation %d, then %+v", next, before, rounds)
		}
		before = after
	}
	// Start the static member again, so that its partitions are read to their
	// ends.
	g.start(consumer.GroupProtocolClassic, func(cfg *consumer.Config) { cfg.InstanceID = "i" })
}

// The drains test drains a classic member of a group that was converted to the
// consumer protocol.
func (g *migration) drains() {
	classic := g.start(consumer.GroupProtocolClassic, nil)
	g.settle(classic)
	other := g.start(consumer.GroupProtocolConsumer, nil)
	g.settle(classic, other)
	if err := classic.SetCapacity(0); err != nil {
		g.t.Fatal(err)
	}
	g.settle(other)
}

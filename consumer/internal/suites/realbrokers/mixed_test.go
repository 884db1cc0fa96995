//go:build kafka

package realbrokers_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/consumer"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// common holds each client's implementation of one assignor that all clients
// offer.
type common struct {
	name   string
	ours   strategy.Assignor
	java   string
	franz  kgo.GroupBalancer
	sarama sarama.BalanceStrategy
}

func commons() []common {
	return []common{
		{"range", rangeassign.Assignor{Even: true}, "RangeAssignor", kgo.RangeBalancer(), sarama.NewBalanceStrategyRange()},
		{"cooperative-sticky", strategy.Cooperative(sticky.Assignor{}), "CooperativeStickyAssignor", kgo.CooperativeStickyBalancer(), sarama.NewBalanceStrategyCooperativeSticky()},
	}
}

// Four different clients share a topic, and each leads the group once. Every
// record is read once while members join and leave. The groups run in parallel,
// because they mostly wait.
func kafkaMixed(t *testing.T, c *realCluster) {
	for i, a := range commons() {
		for _, leader := range []string{"ours", "java", "franz", "sarama"} {
			t.Run(a.name+", "+leader+" leads", func(t *testing.T) {
				t.Parallel()
				mixed(t, c, commons()[i], leader) // make new strategies, because Sarama's are stateful
			})
		}
	}
	t.Run("rolling upgrade", func(t *testing.T) {
		t.Parallel()
		upgrade(t, c)
	})
}

func mixed(t *testing.T, c *realCluster, a common, leader string) {
	const partitions = 12
	group := "mixed-" + a.name + "-" + leader
	topic := group
	c.Create(t, topic, partitions)
	w := c.write(t, topic, partitions, 40*time.Millisecond)
	records := newTally()
	configured := func(id string) consumer.Config {
		cfg := named(c, id, group, topic)
		cfg.Assignors = []strategy.Assignor{a.ours}
		return cfg
	}
	var ours *member
	var others []func()
	var killJava func()
	join := map[string]func(){
		"ours":   func() { ours = start(t, "ours", configured("ours"), nil) },
		"java":   func() { killJava = c.java(t, "java", group, topic, records, a.java) },
		"franz":  func() { others = append(others, c.franz(t, "franz", group, topic, records, a.franz)) },
		"sarama": func() { others = append(others, c.sarama(t, "sarama", group, topic, records, a.sarama)) },
	}
	join[leader]()
	c.waitShared(t, group, 1, partitions)
	for _, client := range []string{"java", "franz", "sarama", "ours"} {
		if client != leader {
			join[client]()
		}
	}
	if owners := c.waitShared(t, group, 4, partitions); len(allOf(owners)) != 4 {
		t.Errorf("somebody has nothing: %v", owners)
	}
	second := start(t, "second", configured("second"), nil)
	c.waitShared(t, group, 5, partitions)
	second.WaitOwned(len(second.shareOf(c, group)))
	second.Closes()
	c.waitShared(t, group, 4, partitions)
	w.stop()
	c.waitCommitted(t, group, topic, partitions)
	for _, r := range append(ours.rounds(), second.rounds()...) {
		if r.Assignor != a.name {
			t.Errorf("generation %d was assigned by %s", r.Generation, r.Assignor)
		}
	}
	for _, r := range ours.rounds() {
		if r.Leader != (leader == "ours") {
			t.Errorf("generation %d: our member leads: %t", r.Generation, r.Leader)
		}
	}
	for _, leave := range others {
		leave()
	}
	ours.Closes()
	killJava() // kill Java last, so that no rebalance waits for its session to expire
	records.add("ours", ours.Handled()...)
	records.add("second", second.Handled()...)
	var repeats []string
	if a.name == "cooperative-sticky" {
		repeats = []string{"java"} // the Java member keeps reading after its last commit before a revocation
	}
	records.once(t, topic, c.ends(t, topic, partitions), repeats...)
}

// shareOf returns the member's partitions, as reported by the broker.
func (m *member) shareOf(c *realCluster, group string) (list []string) {
	_, owners, _ := c.members(group)
	for p, who := range owners {
		if slices.Contains(who, m.Name) {
			list = append(list, p)
		}
	}
	return list
}

// upgrade switches a group from an eager assignor to a cooperative assignor in
// two rolling restarts. It then switches the group back.
func upgrade(t *testing.T, c *realCluster) {
	const topic, partitions = "upgrade", 6
	c.Create(t, topic, partitions)
	w := c.write(t, topic, partitions, 40*time.Millisecond)
	records := newTally()
	eager := commons()[0]
	cooperative := commons()[1]
	ours := map[string]*member{}
	var franz func()
	join := func(id string, list []common) {
		if id == "franz" {
			var balancers []kgo.GroupBalancer
			for _, a := range list {
				balancers = append(balancers, a.franz)
			}
			franz = c.franz(t, id, topic, topic, records, balancers...)
			return
		}
		cfg := named(c, id, topic, topic)
		cfg.Assignors = nil
		for _, a := range list {
			cfg.Assignors = append(cfg.Assignors, a.ours)
		}
		ours[id] = start(t, id, cfg, nil)
	}
	leave := func(id string) {
		if id == "franz" {
			franz()
			return
		}
		ours[id].Closes()
		records.add(id, ours[id].Handled()...)
	}
	ids := []string{"a", "franz", "b"}
	for bounce, list := range [][]common{{eager}, {cooperative, eager}, {cooperative}, {cooperative, eager}, {eager}} {
		for _, id := range ids {
			if bounce > 0 {
				leave(id)
				c.waitShared(t, topic, 2, partitions)
			}
			join(id, list)
			if bounce > 0 {
				c.waitShared(t, topic, 3, partitions)
			}
		}
		c.waitShared(t, topic, 3, partitions)
		upgraded(t, ours["b"], bounce, list)
	}
	w.stop()
	c.waitCommitted(t, topic, topic, partitions)
	for _, id := range ids {
		leave(id)
	}
	// The franz-go member may handle a record after its last commit.
	records.once(t, topic, c.ends(t, topic, partitions), "franz")
}

// upgraded checks which assignor the last member of a rolling restart saw.
func upgraded(t *testing.T, m *member, bounce int, list []common) {
	t.Helper()
	m.Wait("partitions", func() bool { return m.Count() > 0 })
	m.Sees("the end of a rebalance", func(e consumer.Event) bool { _, ok := e.(consumer.RebalanceEnded); return ok })
	rounds := m.rounds()
	last := rounds[len(rounds)-1]
	if last.Assignor != list[0].name {
		t.Errorf("bounce %d: assigned by %s, want %s", bounce, last.Assignor, list[0].name)
	}
	if len(list) == 1 && list[0].name == "range" {
		return
	}
	if log := strings.Join(m.Noted(), "; "); strings.Contains(log, "lost") {
		t.Errorf("bounce %d: %s", bounce, log)
	}
}

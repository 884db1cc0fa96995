//go:build kafka

package realbrokers_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
)

// These scenarios have broken other clients, and need a real broker. Each
// comment describes the other client's bug.
func kafkaWild(t *testing.T, c *realCluster) {
	c.try(t, []sharedTest{
		// A commit was rejected during the second join of a rebalance, and all
		// partitions were declared lost.
		{"14 commits race rebalances", commitsRaceRebalances},
		// Closing a static member caused a rebalance, and the member could not
		// leave permanently.
		{"18 static members close", staticRestart}, {"18 and leave if told to", staticLeaves},
		// A fenced member kept running without consuming.
		{"19 fenced members end", fenced},
		// If only a follower noticed new partitions, they stayed unassigned or
		// lost their first records.
		{"20 partitions added", grown},
		// After several quick rebalances, some assigned partitions were not
		// read.
		{"26 rebalances in quick succession", quickSuccession},
	})
}

// commitsRaceRebalances commits all the time while members join and leave.
func commitsRaceRebalances(t *testing.T, c *realCluster) {
	const topic, n = "races", 6
	c.Create(t, topic, n)
	w := c.write(t, topic, n, 5*time.Millisecond)
	busy := func(name string) consumer.Config {
		cfg := named(c, name, topic, topic)
		cfg.CommitInterval = time.Millisecond
		return cfg
	}
	a := start(t, "a", busy("a"), nil)
	a.WaitOwned(n)
	records := newTally()
	for i := range 5 {
		name := fmt.Sprint("b", i)
		b := start(t, name, busy(name), nil)
		c.waitShared(t, topic, 2, n)
		b.Closes()
		records.add(name, b.Handled()...)
		if log := strings.Join(b.Noted(), " "); strings.Contains(log, "lost") {
			t.Errorf("%s: %s", name, log)
		}
		c.waitShared(t, topic, 1, n)
	}
	w.stop()
	c.waitCommitted(t, topic, topic, n)
	if log := strings.Join(a.Noted(), " "); strings.Contains(log, "lost") {
		t.Errorf("a: %s", log)
	}
	records.add("a", a.Handled()...)
	records.once(t, topic, c.ends(t, topic, n))
	a.Mu.Lock()
	defer a.Mu.Unlock()
	for _, e := range a.Events {
		if f, ok := e.(consumer.CommitFailed); ok {
			t.Error(f.Err)
		}
	}
}

// staticLeaves checks that a static member with LeaveAlways leaves the group
// when it closes.
func staticLeaves(t *testing.T, c *realCluster) {
	const topic, n = "static-leaves", 4
	c.Create(t, topic, n)
	static := func(id string) consumer.Config {
		cfg := named(c, id, topic, topic)
		cfg.InstanceID, cfg.LeaveOnClose = id, consumer.LeaveAlways
		return cfg
	}
	a := start(t, "a", static("one"), nil)
	a.WaitOwned(n)
	b := start(t, "b", static("two"), nil)
	b.WaitOwned(n / 2)
	c.waitShared(t, topic, 2, n)
	a.Closes()
	b.WaitOwned(n) // member b takes over long before a's session would expire
	c.waitShared(t, topic, 1, n)
}

// quickSuccession starts and closes members without waiting for the rebalances
// to finish.
func quickSuccession(t *testing.T, c *realCluster) {
	const topic, n = "succession", 12
	c.Create(t, topic, n)
	w := c.write(t, topic, n, 10*time.Millisecond)
	var all, here []*member
	for i := range 16 {
		name := fmt.Sprint("m", i)
		m := start(t, name, named(c, name, topic, topic), nil)
		all, here = append(all, m), append(here, m)
		if len(here) == 4 {
			here[i%3].Closes()
			here = append(here[:i%3:i%3], here[i%3+1:]...)
		}
	}
	owners := c.waitShared(t, topic, len(here), n)
	if len(allOf(owners)) != len(here) {
		t.Errorf("somebody has nothing: %v", owners)
	}
	w.stop()
	c.waitCommitted(t, topic, topic, n) // proves that every partition is being read
	records := newTally()
	for _, m := range all {
		records.add(m.Name, m.Handled()...)
	}
	records.once(t, topic, c.ends(t, topic, n))
}

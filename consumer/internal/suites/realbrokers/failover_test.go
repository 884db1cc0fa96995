//go:build kafka

package realbrokers_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategy"
)

// Three brokers are killed one at a time. Work that does not need the dead
// broker continues.
func TestKafkaFailover(t *testing.T) {
	// A long broker session gives a busy machine time to show progress during
	// the outage.
	c := startKafka(t, kafkatest.Config{Brokers: 3, Properties: map[string]string{"broker.session.timeout.ms": "12000"}})
	c.try(t, []sharedTest{
		{"coordinator", coordinatorKilled}, {"partition leader", leaderKilled},
		{"coordinator in a rebalance", killedInRebalance}, // must run last, because it leaves one broker down
	})
}

// perPartition counts the records that a member has handled.
func (m *member) perPartition() map[string]int {
	counts := map[string]int{}
	for _, r := range m.Handled() {
		p, _, _ := strings.Cut(r, "@")
		counts[p]++
	}
	return counts
}

// losses counts the member's CoordinatorLost and CoordinatorFound events.
func (m *member) losses() (lost, found int) {
	m.Mu.Lock()
	defer m.Mu.Unlock()
	for _, e := range m.Events {
		switch e.(type) {
		case consumer.CoordinatorLost:
			lost++
		case consumer.CoordinatorFound:
			found++
		}
	}
	return lost, found
}

// waitCoordinator waits until the member has lost its coordinator. If away is
// false, it waits until the member has a coordinator instead.
func (m *member) waitCoordinator(t *testing.T, away bool) {
	t.Helper()
	eventually(t, fmt.Sprintf("%s: the coordinator is away: %t", m.Name, away), func() (string, bool) {
		lost, found := m.losses()
		return "", (lost > found) == away
	})
}

// flows waits until the member has handled five more records from each of the
// partitions.
func (m *member) flows(t *testing.T, partitions []string) {
	t.Helper()
	before := m.perPartition()
	eventually(t, m.Name+": records of every partition", func() (string, bool) {
		now := m.perPartition()
		for _, p := range partitions {
			if now[p] < before[p]+5 {
				return fmt.Sprint(before, now), false
			}
		}
		return "", true
	})
}

// committing is a group of two members that commit automatically, synchronously
// or asynchronously.
type committing struct {
	cluster *realCluster
	name    string
	group   string
	waits   string // the partition whose handler commits synchronously
	members []*member

	mu       sync.Mutex
	failures []error
	answered int
}

func startCommitting(t *testing.T, c *realCluster, kind, topic string, broker int32) *committing {
	g := &committing{cluster: c, name: kind, group: c.groupAt(t, topic+"-"+kind+string(c.protocol), broker)}
	if kind == "sync" {
		g.waits = topic + "-0"
	}
	cfg := c.config(g.group, topic)
	if kind != "auto" {
		cfg.Commits = consumer.CommitManual
	}
	for _, name := range []string{kind + " a", kind + " b"} {
		m := newMember(t, name, cfg)
		g.members = append(g.members, m)
		m.StartHandler(g.handler(m))
	}
	return g
}

// handler returns a handler that commits each record, unless the group commits
// automatically.
func (g *committing) handler(m *member) consumer.Handler {
	return func(ctx context.Context, r *consumer.Message) error {
		switch {
		case g.name == "auto":
		case g.waits == fmt.Sprintf("%s-%d", r.Topic, r.Partition):
			err := r.Commit(ctx)
			g.answer(err)
			return err
		default:
			m.CommitAsync(map[strategy.TopicPartition]callbacks.Offset{r.At(): {Offset: r.Offset + 1}}, g.answer)
		}
		return nil
	}
}

func (g *committing) answer(err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.answered++
	if err != nil {
		g.failures = append(g.failures, err)
	}
}

// perPartition counts the records that the members have handled.
func (g *committing) perPartition() map[string]int {
	counts := map[string]int{}
	for _, m := range g.members {
		for p, n := range m.perPartition() {
			counts[p] += n
		}
	}
	return counts
}

// lives describes the members' callbacks and generations so far.
func (g *committing) lives() string {
	var text strings.Builder
	for _, m := range g.members {
		fmt.Fprintf(&text, "%s: %q", m.Name, m.Noted())
		for _, r := range m.rounds() {
			fmt.Fprintf(&text, " generation %d", r.Generation)
		}
		text.WriteString("; ")
	}
	return text.String()
}

// check waits until all records are committed, and closes the members. Each
// record must have been handled once, and each commit must have succeeded.
func (g *committing) check(t *testing.T, c *realCluster, topic string, partitions int32) {
	t.Helper()
	c.waitCommitted(t, g.group, topic, partitions)
	records, handled := newTally(), 0
	for _, m := range g.members {
		if err := m.CloseResult(); err != nil {
			t.Errorf("%s: %v", m.Name, err)
		}
		handled += len(m.Handled())
		records.add(m.Name, m.Handled()...)
	}
	records.once(t, topic, c.ends(t, topic, partitions))
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.failures) > 0 || g.name != "auto" && g.answered != handled {
		t.Errorf("%s: %d of %d commits answered, %d failed: %v", g.name, g.answered, handled, len(g.failures), g.failures)
	}
}

// coordinatorKilled kills a coordinator that leads none of the groups'
// partitions. Five groups, which differ in protocol and in how they commit,
// must be undisturbed. In a sixth group, the session expires before a new
// coordinator is elected, so the member loses its partitions and rejoins.
func coordinatorKilled(t *testing.T, c *realCluster) {
	const topic, n = "coordinator", 4
	victim := c.coordinator(t, "any")
	others := []int32{(victim + 1) % 3, (victim + 2) % 3}
	c.place(t, topic, others, []int32{others[1], others[0]}, others, []int32{others[1], others[0]})
	var partitions []string
	for p := range n {
		partitions = append(partitions, fmt.Sprintf("%s-%d", topic, p))
	}
	w := c.write(t, topic, n, 25*time.Millisecond)
	var groups []*committing
	for _, kind := range []string{"auto", "async", "sync"} {
		groups = append(groups, startCommitting(t, c, kind, topic, victim))
	}
	for _, kind := range []string{"auto", "async"} {
		groups = append(groups, startCommitting(t, c.consumerProtocol(), kind, topic, victim))
	}
	cfg := config(c.Addrs(), c.groupAt(t, topic+"-short", victim), topic)
	cfg.SessionTimeout = 6 * time.Second // the minimum, and half of broker.session.timeout.ms
	short := start(t, "short", cfg, nil)
	for _, g := range groups {
		g.cluster.waitShared(t, g.group, 2, n)
	}
	flow(t, groups, partitions, 20, nil)
	short.flows(t, partitions)
	var lives []string
	for _, g := range groups {
		lives = append(lives, g.lives())
	}
	// Cold brokers can stall for longer than the short session, so earlier losses
	// do not count.
	earlier := len(short.Noted())
	c.Kill(int(victim))
	members := []*member{short}
	for _, g := range groups {
		members = append(members, g.members...)
	}
	for _, m := range members {
		m.waitCoordinator(t, true)
	}
	found := foundIn(members)
	// Produce extra records. On a busy machine, the background writer produces
	// too few before a new coordinator is elected.
	burst := func() { c.fill(t, topic, n, 20) }
	flow(t, groups, partitions, 20, burst)
	sync := groups[2]
	waiting := sync.perPartition()[sync.waits]
	flow(t, groups, partitions, 20, burst)
	if now := sync.perPartition()[sync.waits]; now != waiting {
		t.Errorf("%d records were handled though their commits cannot have been answered", now-waiting)
	}
	if now := foundIn(members); !slices.Equal(now, found) {
		t.Errorf("records flowed only when there was a coordinator again: it was found %v times, then %v", found, now)
	}
	for _, m := range members {
		m.waitCoordinator(t, false)
	}
	for _, g := range groups {
		g.waits = ""
	}
	flow(t, groups, partitions, 5, nil)
	short.WaitOwned(n)
	short.flows(t, partitions)
	w.stop()
	for i, g := range groups {
		if now := g.lives(); now != lives[i] {
			t.Errorf("before the coordinator was killed: %s\nafterwards: %s", lives[i], now)
		}
		g.check(t, c, topic, n)
	}
	c.waitCommitted(t, cfg.Group, topic, n)
	shortLived(t, short, earlier, c.ends(t, topic, n))
	c.Restart(int(victim))
}

// shortLived checks that a member lost its partitions when its session expired,
// and regained them in a later generation. It must have handled every record at
// least once. The given number of callbacks came before the kill.
func shortLived(t *testing.T, m *member, earlier int, ends map[int32]int64) {
	t.Helper()
	rounds := m.rounds()
	log := m.Noted()[earlier:]
	if len(log) != 2 || !strings.HasPrefix(log[0], "lost(expired)") || !strings.HasPrefix(log[1], "assign") {
		t.Errorf("%s: callbacks since the kill = %q, want a loss and an assignment", m.Name, log)
	}
	if first, last := rounds[0].Generation, rounds[len(rounds)-1].Generation; last <= first {
		t.Errorf("%s was in generation %d and is in %d", m.Name, first, last)
	}
	if err := m.CloseResult(); err != nil {
		t.Errorf("%s: %v", m.Name, err)
	}
	records := newTally()
	records.add(m.Name, slices.Compact(slices.Sorted(slices.Values(m.Handled())))...)
	records.once(t, "coordinator", ends)
}

// foundIn counts how often each member has found its coordinator again.
func foundIn(members []*member) (counts []int) {
	for _, m := range members {
		_, found := m.losses()
		counts = append(counts, found)
	}
	return counts
}

// flow calls produce, unless it is nil. It then waits until every group has
// handled n more records of every partition. It skips a partition whose handler
// waits for a synchronous commit.
func flow(t *testing.T, groups []*committing, partitions []string, n int, produce func()) {
	t.Helper()
	var before []map[string]int
	for _, g := range groups {
		before = append(before, g.perPartition())
	}
	if produce != nil {
		produce()
	}
	eventually(t, "records of every partition", func() (string, bool) {
		for i, g := range groups {
			now := g.perPartition()
			for _, p := range partitions {
				if p != g.waits && now[p] < before[i][p]+n {
					return fmt.Sprint(g.name, before[i], now), false
				}
			}
		}
		return "", true
	})
}

// leaderKilled kills a broker that leads partitions, and is not the group's coordinator.
func leaderKilled(t *testing.T, c *realCluster) {
	const topic, n = "leaders", 6
	victim := (c.coordinator(t, topic) + 1) % 3
	var replicas [][]int32
	for p := range int32(n) {
		replicas = append(replicas, []int32{p % 3, (p + 1) % 3, (p + 2) % 3})
	}
	c.place(t, topic, replicas...)
	w := c.write(t, topic, n, 25*time.Millisecond)
	a := start(t, "a", config(c.Addrs(), topic, topic), nil)
	a.WaitOwned(n)
	b := start(t, "b", config(c.Addrs(), topic, topic), nil)
	a.WaitOwned(n / 2)
	b.WaitOwned(n / 2)
	a.flows(t, a.has())
	before := []string{fmt.Sprint(a.Noted()), fmt.Sprint(b.Noted())}
	c.Kill(int(victim))
	a.flows(t, a.has())
	b.flows(t, b.has())
	c.Restart(int(victim))
	a.flows(t, a.has())
	b.flows(t, b.has())
	w.stop()
	c.waitCommitted(t, topic, topic, n)
	if now := []string{fmt.Sprint(a.Noted()), fmt.Sprint(b.Noted())}; !slices.Equal(now, before) {
		t.Errorf("callbacks were %q and are %q", before, now)
	}
	records := newTally()
	records.add("a", a.Handled()...)
	records.add("b", b.Handled()...)
	records.once(t, topic, c.ends(t, topic, n))
	if offset, epoch := stored(t, c.Addrs(), topic, topic, victim); epoch < 1 {
		t.Errorf("offset %d of a partition whose leader was killed is committed with epoch %d", offset, epoch)
	}
	for _, m := range []*member{a, b} {
		m.Sees("a leader move", func(e consumer.Event) bool {
			l, ok := e.(consumer.LeaderMoved)
			return ok && l.From == victim && l.Epoch > 0
		})
		m.Sees("the broker's trouble", func(e consumer.Event) bool {
			l, ok := e.(consumer.BrokerTrouble)
			return ok && l.Broker == victim && l.Err != nil
		})
	}
}

// killedInRebalance kills the coordinator of three groups while one member of
// each is in a slow OnRevoke. The eager group is waiting for that member to
// rejoin. The cooperative group already has its new generation. The third group
// uses the consumer protocol.
func killedInRebalance(t *testing.T, c *realCluster) {
	const n = 4
	victim := c.coordinator(t, "any")
	release := make(chan struct{})
	type pair struct {
		cluster *realCluster
		group   string
		a, b    *member
	}
	var groups []*pair
	for name, assignors := range map[string][]strategy.Assignor{
		"eager": {rangeassign.Assignor{}}, "cooperative": {strategy.Cooperative(rangeassign.Assignor{})},
		"consumer": nil,
	} {
		g := &pair{cluster: c, group: c.groupAt(t, "killed-"+name, victim)}
		if assignors == nil {
			g.cluster = c.consumerProtocol()
		}
		c.Create(t, g.group, n)
		c.fill(t, g.group, n, 20)
		cfg := g.cluster.config(g.group, g.group)
		cfg.Assignors = assignors
		slow := cfg
		revoking := make(chan struct{}, 10)
		slow.Callbacks = callbacks.Funcs{OnRevoke: func(context.Context, *callbacks.Revocation) error {
			revoking <- struct{}{}
			<-release
			return nil
		}}
		g.a = start(t, name+" a", slow, nil)
		g.a.WaitRecords(20 * n)
		g.b = start(t, name+" b", cfg, nil)
		<-revoking
		groups = append(groups, g)
	}
	c.Kill(int(victim))
	for _, g := range groups {
		g.a.waitCoordinator(t, true)
	}
	close(release)
	for _, g := range groups {
		g.cluster.waitShared(t, g.group, 2, n)
		g.a.WaitOwned(n / 2)
		g.b.WaitOwned(n / 2)
		c.fill(t, g.group, n, 20)
		c.waitCommitted(t, g.group, g.group, n)
		for _, m := range []*member{g.a, g.b} {
			if log := m.Noted(); strings.Contains(strings.Join(log, " "), "lost") {
				t.Errorf("%s: %q", m.Name, log)
			}
		}
		records := newTally()
		records.add("a", g.a.Handled()...)
		records.add("b", g.b.Handled()...)
		records.once(t, g.group, c.ends(t, g.group, n))
	}
}

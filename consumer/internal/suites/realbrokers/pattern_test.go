//go:build kafka

package realbrokers_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
)

// kafkaPattern creates and deletes topics that match a pattern, and changes
// members' subscriptions, on a real broker.
func kafkaPattern(t *testing.T, c *realCluster) {
	c.try(t, []sharedTest{
		{"topics come, grow and go", patternFollows}, {"asked to look", patternRefreshed}, {"subscribe", subscribesAmongOthers},
		{"capacity", capacityChanges}, {"static and changed", staticChanged},
	})
}

func tenants(c *realCluster, id, group string) consumer.Config {
	cfg := named(c, id, group)
	cfg.Pattern = consumer.Pattern{Match: []string{group + "-.*"}, Exclude: []string{".*-dead"}}
	return cfg
}

// patternFollows checks that each record is read once, including those of new
// and recreated topics.
func patternFollows(t *testing.T, c *realCluster) {
	const group = "follows"
	c.Create(t, group+"-a", 2)
	c.Create(t, group+"-b-dead", 1)
	c.fill(t, group+"-a", 2, 10)
	c.fill(t, group+"-b-dead", 1, 10)
	cfg := tenants(c, "a", group)
	a := start(t, "a", cfg, nil)
	b := start(t, "b", tenants(c, "b", group), nil)
	c.waitShared(t, group, 2, 2)
	onceEach(t, 20, a, b)
	cfg.Start.From = callbacks.FromLatest // does not apply to new topics
	third := start(t, "c", cfg, nil)
	c.waitShared(t, group, 3, 2)

	c.Create(t, group+"-c", 3)
	c.fill(t, group+"-c", 3, 10)
	c.waitShared(t, group, 3, 5)
	onceEach(t, 50, a, b, third)
	if err := c.Admin.CreatePartitions(group+"-c", 6, nil, false); err != nil {
		t.Fatal(err)
	}
	c.Await(t, group+"-c", 6)
	for p := int32(3); p < 6; p++ {
		c.produce(t, group+"-c", p, 10)
	}
	c.waitShared(t, group, 3, 8)
	onceEach(t, 80, a, b, third)

	if err := c.Admin.DeleteTopic(group + "-a"); err != nil {
		t.Fatal(err)
	}
	c.waitShared(t, group, 3, 6)
	for _, m := range []*member{a, b, third} {
		for _, l := range m.Noted() {
			if strings.HasPrefix(l, "revoke "+group+"-a") && !strings.Contains(l, group+"-c") {
				t.Logf("%s: %s", m.Name, l) // the partition was revoked before its topic was deleted
			}
			if strings.Contains(l, "dead") {
				t.Errorf("%s: %s", m.Name, l)
			}
		}
	}
	eventually(t, "the topic's end", func() (string, bool) {
		topics, err := c.Admin.ListTopics()
		_, there := topics[group+"-a"]
		return fmt.Sprint(err), err == nil && !there
	})
	c.Create(t, group+"-a", 2)
	c.fill(t, group+"-a", 2, 5)
	c.waitShared(t, group, 3, 8)
	eventually(t, "the records of the new topic", func() (string, bool) {
		n := 0
		for _, m := range []*member{a, b, third} {
			n += len(m.Handled())
		}
		return fmt.Sprint(n, " records"), n == 90
	})
	for _, m := range []*member{a, b, third} {
		if err := m.Ready(); err != nil {
			t.Errorf("%s: %v", m.Name, err)
		}
		m.Closes()
	}
}

// patternRefreshed measures the time from RefreshTopics to the first record,
// without periodic refreshes.
func patternRefreshed(t *testing.T, c *realCluster) {
	const group = "refreshed"
	var all []*member
	for i := range 3 {
		cfg := tenants(c, fmt.Sprint("m", i), group)
		cfg.TopicInterval, cfg.HeartbeatInterval = time.Hour, 500*time.Millisecond
		all = append(all, start(t, fmt.Sprint("m", i), cfg, nil))
	}
	c.waitShared(t, group, 3, 0)
	for i := range 4 {
		topic := fmt.Sprintf("%s-%d", group, i)
		c.Create(t, topic, 3)
		c.fill(t, topic, 3, 1)
		began := time.Now()
		asked := all[:1]
		if i%2 == 1 {
			asked = all
		}
		for _, m := range asked {
			if err := m.RefreshTopics(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		eventually(t, "the new topic's records", func() (string, bool) {
			n := 0
			for _, m := range all {
				n += len(m.Handled())
			}
			return fmt.Sprint(n, " records"), n == 3*(i+1)
		})
		t.Logf("%d of 3 members are asked to look: the new topic is read after %v", len(asked), time.Since(began).Round(time.Millisecond))
	}
	for _, m := range all {
		m.Closes()
	}
}

// In subscribesAmongOthers, members change their subscriptions while other
// members join and leave. A subscription change must not make a member leave
// the group, and each record must be read once.
func subscribesAmongOthers(t *testing.T, c *realCluster) {
	const group = "changing"
	topics := []string{"changing-x", "changing-y", "changing-z"}
	for _, topic := range topics {
		c.Create(t, topic, 3)
		c.fill(t, topic, 3, 300)
	}
	rng := rand.New(rand.NewPCG(3, 3))
	var all, running []*member
	join := func() {
		name := fmt.Sprint("m", len(all))
		m := start(t, name, named(c, name, group, topics[0]), nil)
		m.Polls("it runs", func() bool { return m.Stats().State == "stable" })
		all, running = append(all, m), append(running, m)
	}
	join()
	join()
	for range 15 {
		switch n := rng.IntN(5); {
		case n == 0 && len(running) < 4:
			join()
		case n == 1 && len(running) > 2:
			running[0].Closes()
			running = running[1:]
		default:
			m := running[rng.IntN(len(running))]
			if err := m.Subscribe(topics[:1+rng.IntN(2)], consumer.Pattern{Match: []string{"changing-[" + []string{"x", "xy", "yz", "z"}[rng.IntN(4)] + "]"}}); err != nil {
				t.Error(err)
			}
		}
		time.Sleep(time.Duration(rng.IntN(300)) * time.Millisecond)
	}
	ids := map[*member]string{}
	for _, m := range running {
		ids[m] = m.Stats().Member
		if err := m.Subscribe(nil, consumer.Pattern{Match: []string{"changing-.*"}}); err != nil {
			t.Error(err)
		}
	}
	c.waitShared(t, group, len(running), 9)
	onceEach(t, 2700, all...)
	for _, m := range running {
		if id := m.Stats().Member; id != ids[m] {
			t.Errorf("%s was %s and is %s", m.Name, ids[m], id)
		}
		m.Closes()
	}
	for _, m := range all {
		if log := strings.Join(m.Noted(), "; "); strings.Contains(log, "lost") {
			t.Errorf("%s: %s", m.Name, log)
		}
	}
}

// capacityChanges raises a member's capacity, drains the member, and restores
// its capacity.
func capacityChanges(t *testing.T, c *realCluster) {
	const topic = "capacity"
	c.Create(t, topic, 6)
	c.fill(t, topic, 6, 10)
	a := start(t, "a", named(c, "a", topic, topic), nil)
	a.WaitOwned(6)
	b := start(t, "b", named(c, "b", topic, topic), nil)
	for _, step := range []struct {
		capacity int32
		has      int
	}{{1, 3}, {2, 4}, {0, 0}, {1, 3}} {
		if err := a.SetCapacity(step.capacity); err != nil {
			t.Fatal(err)
		}
		a.WaitOwned(step.has)
		b.WaitOwned(6 - step.has)
	}
	onceEach(t, 60, a, b)
	a.Closes()
	b.Closes()
}

// staticChanged restarts a static member with a different capacity and
// subscription. The broker does not notify the leader, so the member must
// trigger the rebalance.
func staticChanged(t *testing.T, c *realCluster) {
	const topic = "changed"
	c.Create(t, topic, 6)
	c.Create(t, topic+"-more", 2)
	a := start(t, "a", named(c, "a", topic, topic, topic+"-more"), nil) // the first member becomes the leader
	a.WaitOwned(8)
	cfg := named(c, "b", topic, topic)
	cfg.InstanceID = "b"
	b := start(t, "b", cfg, nil)
	b.WaitOwned(4)
	a.WaitOwned(4)
	b.Closes()
	cfg.Topics, cfg.Capacity = []string{topic, topic + "-more"}, 3
	again := start(t, "b", cfg, nil)
	again.WaitOwned(6)
	a.WaitOwned(2)
	again.Sees("the round that its description asks for", func(e consumer.Event) bool {
		r, ok := e.(consumer.RebalanceEnded)
		return ok && r.Cause == "description"
	})
	again.Closes()
	a.Closes()
}

// patternRights uses topics whose Describe or Read ACL is missing or gets
// removed. The other topics must still be read.
func patternRights(t *testing.T, c *realCluster) {
	allow := func(kind sarama.AclResourceType, name string, op sarama.AclOperation) {
		t.Helper()
		if err := c.Admin.CreateACLs([]*sarama.ResourceAcls{{
			ResourceType: kind, ResourceName: name, ResourcePatternType: sarama.AclPatternLiteral,
			Acls: []*sarama.Acl{{Principal: "User:bob", Host: "*", Operation: op, PermissionType: sarama.AclPermissionAllow}},
		}}); err != nil {
			t.Fatal(err)
		}
	}
	const (
		open    = "tenants-open"
		closing = "tenants-closing"
		seen    = "tenants-seen"
		hidden  = "tenants-hidden"
	)
	for _, topic := range []string{open, closing, seen, hidden} {
		c.Create(t, topic, 1)
		c.produce(t, topic, 0, 2)
	}
	allow(sarama.AclResourceGroup, "tenants", sarama.AclOperationRead)
	allow(sarama.AclResourceTopic, open, sarama.AclOperationRead)
	allow(sarama.AclResourceTopic, closing, sarama.AclOperationRead)
	allow(sarama.AclResourceTopic, seen, sarama.AclOperationDescribe)
	cfg := config(c.SecureAddrs(), "tenants")
	cfg.Sarama, cfg.Pattern = secure(t, c, "bob", "bobs-pw"), consumer.Pattern{Match: []string{"tenants-.*"}}
	m := start(t, "bob", cfg, nil)
	m.WaitRecords(4)
	m.Sees("the topics that may be seen", func(e consumer.Event) bool {
		matched, ok := e.(consumer.TopicsMatched)
		return ok && slices.Equal(matched.Topics, []string{closing, open, seen})
	})
	m.Sees("the lack of rights", func(e consumer.Event) bool {
		r, ok := e.(consumer.ReadTrouble)
		return ok && errors.Is(r.Err, consumer.ErrTopicUnauthorized) && r.Partition.Topic == seen && r.Partition.Partition == 0
	})
	if _, err := c.Admin.DeleteACL(sarama.AclFilter{
		ResourceType: sarama.AclResourceTopic, ResourceName: new(closing), ResourcePatternTypeFilter: sarama.AclPatternLiteral,
		Operation: sarama.AclOperationAny, PermissionType: sarama.AclPermissionAny,
	}, false); err != nil {
		t.Fatal(err)
	}
	m.Wait("that it is given up", func() bool { return m.Held[closing+"-0"] == 0 })
	m.Sees("why", func(e consumer.Event) bool {
		r, ok := e.(consumer.ReadTrouble)
		return ok && errors.Is(r.Err, consumer.ErrTopicUnauthorized) && r.Partition.Topic == closing
	})
	allow(sarama.AclResourceTopic, hidden, sarama.AclOperationRead)
	allow(sarama.AclResourceTopic, seen, sarama.AclOperationRead)
	c.produce(t, open, 0, 2)
	m.WaitRecords(10) // the newly authorized topics are read from their beginning
	m.BecomesReady()
	m.Closes()
}

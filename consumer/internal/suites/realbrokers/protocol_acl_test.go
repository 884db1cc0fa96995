//go:build kafka

package realbrokers_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// kafkaConsumerACLs tests the consumer protocol over TLS and SCRAM, as a user
// with few permissions.
func kafkaConsumerACLs(t *testing.T, c *realCluster) {
	c.consumerProtocol().tryAtOnce(t, []sharedTest{
		{"group denied", groupDenied}, {"describe denied", describeDenied},
		{"topic denied at first", topicDeniedAtFirst}, {"topic denied later", topicDeniedLater},
	})
}

// asBob connects a member as the user bob, and subscribes it to more topics.
func (g *liveGroup) asBob(more ...string) func(*consumer.Config) {
	return func(cfg *consumer.Config) {
		cfg.Brokers, cfg.Sarama = g.SecureAddrs(), secure(g.t, g.realCluster, "bob", "bobs-pw")
		cfg.Topics = append(cfg.Topics, more...)
	}
}

// admitBob lets the user bob read the group and its topic, and then creates a
// second topic with one partition. Brokers apply changes in order, so the ACLs
// are in effect once the second topic exists.
func (g *liveGroup) admitBob() (second string) {
	g.allowBob(g.t, sarama.AclResourceTopic, g.name)
	g.allowBob(g.t, sarama.AclResourceGroup, g.name)
	second = g.name + ".second"
	g.Create(g.t, second, 1)
	return second
}

// shareOwn is like [liveGroup.share], but ignores partitions of other topics.
func (g *liveGroup) shareOwn(members ...*member) {
	g.t.Helper()
	for _, m := range members {
		var own []string
		m.Polls("a share of "+g.name, func() bool {
			own = slices.DeleteFunc(m.has(), func(p string) bool { return !strings.HasPrefix(p, g.name+"-") })
			return len(own) == livePartitions/len(members)
		})
		m.flows(g.t, own)
	}
}

func groupDenied(t *testing.T, c *realCluster) {
	g := c.live(t)
	g.allowBob(t, sarama.AclResourceTopic, g.name)
	c.Create(t, g.name+".barrier", 1)
	if err := g.join("a", g.asBob()).Result(); !errors.Is(err, consumer.ErrGroupUnauthorized) {
		t.Errorf("Run returned %v", err)
	}
}

// The broker refuses to describe a group in which another member owns a topic
// that the user may not describe. Partitions then move without hand-over.
func describeDenied(t *testing.T, c *realCluster) {
	g := c.live(t)
	second := g.admitBob()
	other := g.join("other", func(cfg *consumer.Config) { cfg.Topics = []string{second} })
	other.WaitOwned(1)
	a := g.join("a", g.asBob())
	g.share(a)
	b := g.join("b", g.asBob())
	g.share(a, b)
	a.Closes()
	g.share(b)
	for _, m := range []*member{a, b} {
		got := eventsOfType[consumer.GroupTrouble](m)
		if len(got) != 1 || !errors.Is(got[0].Err, wire.TopicAuthorizationFailed) {
			t.Errorf("%s: GroupTrouble events: %v", m.Name, got)
		}
	}
	g.check()
}

func topicDeniedAtFirst(t *testing.T, c *realCluster) {
	g := c.live(t)
	second := g.admitBob()
	c.produce(t, second, 0, 5)
	a := g.join("a", g.asBob(second))
	g.share(a)
	a.seesDenied(second)
	g.allowBob(t, sarama.AclResourceTopic, second)
	c.waitCommitted(t, g.name, second, 1)
	g.check()
	g.records.once(t, second, c.ends(t, second, 1))
}

func topicDeniedLater(t *testing.T, c *realCluster) {
	g := c.live(t)
	second := g.admitBob()
	g.allowBob(t, sarama.AclResourceTopic, second)
	w := c.write(t, second, 1, 40*time.Millisecond)
	// Periodic refreshes are off, so only the broker's authorization errors
	// make this member refresh its metadata.
	a := g.join("a", g.asBob(second), func(cfg *consumer.Config) { cfg.TopicInterval = time.Hour })
	a.flows(t, []string{second + "-0"})
	_, err := c.Admin.DeleteACL(sarama.AclFilter{
		ResourceType: sarama.AclResourceTopic, ResourceName: &second,
		ResourcePatternTypeFilter: sarama.AclPatternLiteral,
		Operation:                 sarama.AclOperationAny, PermissionType: sarama.AclPermissionAny,
	}, false)
	if err != nil {
		t.Fatal(err)
	}
	a.seesDenied(second)
	b := g.join("b", g.asBob(second))
	g.shareOwn(a, b)
	g.allowBob(t, sarama.AclResourceTopic, second)
	w.stop()
	c.waitCommitted(t, g.name, second, 1)
	g.check()
	g.records.once(t, second, c.ends(t, second, 1), "a") // member a may repeat records, as its last commit was denied
}

func (m *member) seesDenied(topic string) {
	m.T.Helper()
	m.Sees("the denial of "+topic, func(e consumer.Event) bool {
		r, ok := e.(consumer.ReadTrouble)
		return ok && errors.Is(r.Err, consumer.ErrTopicUnauthorized) && r.Partition.Topic == topic
	})
}

//go:build kafka

package realbrokers_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
)

// kafkaLeaderless tests features that rely on the broker or on committed
// offsets, because the consumer protocol has no group leader.
func kafkaLeaderless(t *testing.T, c *realCluster) {
	c.consumerProtocol().tryAtOnce(t, []sharedTest{
		{"newcomer", newcomerReadsWhatIsNew}, {"inherited", inheritedFields}, {"regex", newTopicMovesNothing},
		{"large", largeDescription},
	})
}

func newcomerReadsWhatIsNew(t *testing.T, c *realCluster) {
	const name = "newcomer"
	c.Create(t, name, 2)
	c.fill(t, name, 2, 5)
	cfg := c.config(name)
	cfg.Pattern.Match, cfg.TopicInterval = []string{name + ".*"}, time.Hour
	cfg.Start.From, cfg.Commits = callbacks.FromLatest, consumer.CommitManual
	a := start(t, "a", cfg, nil)
	a.WaitOwned(2)
	c.Create(t, name+"-new", 4)
	c.fill(t, name+"-new", 4, 10)
	if err := c.Admin.CreatePartitions(name, 4, nil, false); err != nil {
		t.Fatal(err)
	}
	c.Await(t, name, 4)
	c.produce(t, name, 2, 10)
	c.produce(t, name, 3, 10)
	b := start(t, "b", cfg, nil)
	b.WaitOwned(4)
	a.Closes()
	// Nothing was committed, so member b gets all of the new records.
	eventually(t, "the new records", func() (string, bool) {
		got := slices.Compact(slices.Sorted(slices.Values(b.Handled())))
		return fmt.Sprint(got), len(got) == 60 && len(b.has()) == 8
	})
}

func inheritedFields(t *testing.T, c *realCluster) {
	g := c.live(t)
	c.Create(t, "inherited-other", 1)
	static := func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.InstanceID = new("one") }
	g.heartbeat("former", 0, func(r *kmsg.ConsumerGroupHeartbeatRequest) {
		static(r)
		r.SubscribedTopicRegex = new("inherited-.*")
		r.RackID = new("old")
		r.RebalanceTimeoutMillis = 60_000
		r.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	})
	g.heartbeat("former", -2, static)
	a := g.join("a", func(cfg *consumer.Config) { cfg.InstanceID = "one" })
	g.share(a)
	a.seesTrouble(`rack "old"`)
	d := g.described(a)
	if d.SubscribedTopicRegex != nil && *d.SubscribedTopicRegex != "" || len(d.Assignment.TopicPartitions) != 1 {
		t.Errorf("the broker has %+v", d)
	}
}

func (m *member) seesTrouble(text string) {
	m.T.Helper()
	m.Sees(text, func(e consumer.Event) bool {
		trouble, ok := e.(consumer.GroupTrouble)
		return ok && strings.Contains(trouble.Err.Error(), text)
	})
}

func newTopicMovesNothing(t *testing.T, c *realCluster) {
	const name = "regex"
	// Make the broker compute a new target assignment for each member's change,
	// instead of one for all changes.
	c.ConfigureGroup(t, name, "consumer.assignment.interval.ms=0")
	c.Create(t, name+"-a", 8)
	cfg := c.config(name)
	cfg.Pattern.Match = []string{name + "-.*"}
	members := make([]*member, 4)
	for i := range members {
		// Each member discovers the new topic at a different time.
		cfg.TopicInterval = time.Duration(i+1) * 700 * time.Millisecond
		members[i] = start(t, fmt.Sprint("m", i), cfg, nil)
	}
	c.waitShared(t, name, 4, 8)
	calls := make([]int, len(members))
	for i, m := range members {
		m.WaitOwned(2)
		calls[i] = len(m.Noted())
	}
	c.Create(t, name+"-b", 8)
	c.waitShared(t, name, 4, 16)
	for i, m := range members {
		m.WaitOwned(4)
		if len(m.Noted()) != calls[i]+1 {
			t.Errorf("%s: %q", m.Name, m.Noted()[calls[i]:])
		}
	}
}

func largeDescription(t *testing.T, c *realCluster) {
	g := c.live(t)
	for n := range 2 {
		g.heartbeat(fmt.Sprint("large-", n), 0, func(r *kmsg.ConsumerGroupHeartbeatRequest) {
			r.RebalanceTimeoutMillis, r.Topics = 60_000, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
			for i := range 2000 {
				r.SubscribedTopicNames = append(r.SubscribedTopicNames, fmt.Sprintf("%0240d", i))
			}
		})
	}
	a := g.join("a")
	a.seesTrouble("too large")
	g.share(a)
}

package previewcheck

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// A liveGroup applies a scenario's events to real consumers.
type liveGroup struct {
	t       *testing.T
	name    string
	policy  policy
	cluster *embedded.Cluster
	members map[string]*consumer.Consumer
	stops   map[string]func() // each ends a member's context, so that it leaves at once

	configure func(*consumer.Config)
	added     atomic.Int64 // how many partitions members have gained
	leader    atomic.Value // the member id of the last leader
}

func startGroup(t *testing.T, p policy, start *strategy.Group, configure func(*consumer.Config)) *liveGroup {
	var topics []embedded.Topic
	for _, topic := range start.Topics {
		topics = append(topics, embedded.Topic{Name: topic.Name, Partitions: topic.Partitions})
	}
	g := &liveGroup{t: t, name: start.Name, policy: p, members: map[string]*consumer.Consumer{}}
	g.configure = configure
	g.stops = map[string]func(){}
	g.cluster = embeddedtest.Start(t, embedded.Options{}, topics...)
	g.join(start.Members[0])
	return g
}

func (g *liveGroup) join(m strategy.Member) {
	cfg := membertest.Config(g.cluster.Addrs(), g.name, m.Topics...)
	cfg.Sarama.ClientID = m.ID // member ids begin with it, and so sort as in the scenario
	cfg.Labels, cfg.Capacity = m.Labels, m.Capacity
	cfg.Assignors = []strategy.Assignor{g.policy.create()}
	cfg.HeartbeatInterval = 500 * time.Millisecond
	cfg.CommitInterval = time.Hour
	cfg.TopicInterval = 5 * time.Second
	cfg.Observer = g
	g.configure(&cfg)
	member := membertest.New(g.t, m.ID)
	c := member.NewConsumer(cfg)
	member.Start(func(ctx context.Context) error {
		return c.Run(ctx, func(context.Context, *consumer.Message) error { return nil })
	})
	g.members[m.ID] = c
	g.stops[m.ID] = func() { member.Finish(member.Cancel) }
}

func (g *liveGroup) Observe(event consumer.Event) {
	if e, ok := event.(consumer.RebalanceEnded); ok {
		g.added.Add(int64(strategy.Count(e.Added)))
		g.leader.Store(e.LeaderID)
	}
}

// beginShutdown lets a member hand its partitions over and leave.
func (g *liveGroup) beginShutdown(id string) {
	c := g.members[id]
	delete(g.members, id)
	go func() {
		err := c.Shutdown(context.Background())
		if err != nil {
			g.t.Error(err)
		}
	}()
}

func (g *liveGroup) apply(event simulation.Event) {
	switch e := event.(type) {
	case simulation.Join:
		g.join(e.Members[0])
	case simulation.Leave:
		g.must(g.members[e.Members[0]].Close())
		delete(g.members, e.Members[0])
	case simulation.Change: // to an assignor, a crash differs from this only in its delay
		g.stops[e.Leave[0]]()
		delete(g.members, e.Leave[0])
	case simulation.Grow:
		for topic, count := range e.Topics {
			g.must(embeddedtest.Admin(g.t, g.cluster).CreatePartitions(topic, count, nil, false))
		}
		g.refreshTopics()
	case simulation.Delete:
		g.must(embeddedtest.Admin(g.t, g.cluster).DeleteTopic(e.Topics[0]))
		g.awaitDeletion(e.Topics[0])
	case simulation.Set:
		switch c := g.members[e.Members[0]]; {
		case e.Capacity != nil:
			g.must(c.SetCapacity(*e.Capacity))
		case e.Labels != nil:
			g.must(c.SetLabels(e.Labels))
		default:
			g.must(c.Subscribe(e.Topics, consumer.Pattern{}))
		}
	}
}

func (g *liveGroup) refreshTopics() {
	for _, c := range g.members {
		g.must(c.RefreshTopics(g.t.Context()))
	}
}

// awaitDeletion waits for the rebalance that a deletion causes. Consumers believe
// it only once the topic has been absent for a while.
func (g *liveGroup) awaitDeletion(topic string) {
	before := g.cluster.Fake().GroupInfo(g.name).Epoch
	embeddedtest.Eventually(g.t, "a rebalance without "+topic, func() bool {
		g.refreshTopics()
		time.Sleep(time.Second)
		return g.cluster.Fake().GroupInfo(g.name).Epoch > before
	})
}

// settle waits until the group has kept its generation for longer than a member
// takes to begin or notice a round.
func (g *liveGroup) settle() {
	generation := strategy.NoGeneration
	for range 100 {
		time.Sleep(2 * time.Second)
		info := g.cluster.Fake().GroupInfo(g.name)
		if len(g.members) == 0 {
			return
		}
		if info == nil || info.State != "Stable" || len(info.Members) != len(g.members) {
			continue
		}
		if info.Epoch == generation {
			return
		}
		generation = info.Epoch
	}
	g.t.Fatal("the live group does not settle")
}

func (g *liveGroup) owners() map[string][]strategy.TopicPartitions {
	owned := map[string][]strategy.TopicPartitions{}
	for id, c := range g.members {
		owned[id] = c.Owned()
	}
	return owned
}

func (g *liveGroup) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

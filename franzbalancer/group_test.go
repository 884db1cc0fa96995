package franzbalancer_test

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/franzbalancer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestMain(m *testing.M) {
	tune.Parallel(16)
	embeddedtest.Main(m)
}

const (
	rack      = "krack" // the rack of every in-process broker
	heartbeat = 50 * time.Millisecond
)

var (
	topics = []string{"orders", "payments"}
	quiet  = slog.New(slog.DiscardHandler)
)

// A fleet is a consumer group whose members use different client libraries. It
// fails the test if a partition has two owners.
type fleet struct {
	t       *testing.T
	addrs   []string
	cluster *embedded.Cluster

	mu     sync.Mutex
	owners map[strategy.TopicPartition]string
}

func newFleet(t *testing.T) *fleet {
	c := embeddedtest.Start(t, embedded.Options{},
		embedded.Topic{Name: "orders", Partitions: 8}, embedded.Topic{Name: "payments", Partitions: 4})
	return &fleet{t: t, addrs: c.Addrs(), cluster: c, owners: map[strategy.TopicPartition]string{}}
}

func (f *fleet) own(name string, list []strategy.TopicPartitions, owns bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for p := range callbacks.Each(list) {
		switch other, taken := f.owners[p]; {
		case !owns && other == name:
			delete(f.owners, p)
		case owns && taken:
			f.t.Errorf("%s got %v, which %s owns", name, p, other)
		case owns:
			f.owners[p] = name
		}
	}
}

// settle waits until the members own these numbers of partitions.
func (f *fleet) settle(want map[string]int) (owners map[strategy.TopicPartition]string) {
	f.t.Helper()
	embeddedtest.Eventually(f.t, "the group is balanced", func() bool {
		f.mu.Lock()
		defer f.mu.Unlock()
		owners = maps.Clone(f.owners)
		counts := map[string]int{}
		for _, name := range owners {
			counts[name]++
		}
		return maps.Equal(counts, want)
	})
	return owners
}

func (f *fleet) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

type member struct {
	name     string
	assignor strategy.Assignor
	labels   map[string]string
	capacity int32
	rack     string
}

func (f *fleet) joinFranz(m member) {
	o := franzbalancer.Options{Labels: m.labels, Capacity: m.capacity, Logger: quiet}
	b, err := franzbalancer.New(m.assignor, o)
	f.must(err)
	track := func(owns bool) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, p map[string][]int32) {
			f.own(m.name, partitionlist.FromMap(p), owns)
		}
	}
	client, err := kgo.NewClient(
		kgo.SeedBrokers(f.addrs...), kgo.ConsumerGroup("g"), kgo.ConsumeTopics(topics...), kgo.Balancers(b),
		kgo.Rack(m.rack), kgo.InstanceID(m.name), kgo.HeartbeatInterval(heartbeat), kgo.FetchMaxWait(heartbeat),
		kgo.OnPartitionsAssigned(track(true)), kgo.OnPartitionsRevoked(track(false)),
		kgo.OnPartitionsLost(track(false)),
		// Without this context, Close would wait for a pending JoinGroup. That
		// request in turn waits for any static member that has already closed.
		kgo.WithContext(f.t.Context()),
	)
	f.must(err)
	f.t.Cleanup(client.Close)
}

func (f *fleet) joinOurs(m member) {
	own := func(list []strategy.TopicPartitions, owns bool) error {
		f.own(m.name, list, owns)
		return nil
	}
	c, err := consumer.New(consumer.Config{
		Brokers: f.addrs, Group: "g", Topics: topics, Assignors: []strategy.Assignor{m.assignor}, Logger: quiet,
		Labels: m.labels, Capacity: m.capacity, Rack: m.rack, HeartbeatInterval: heartbeat,
		HandOver: consumer.HandOver{After: heartbeat},
		Callbacks: callbacks.Funcs{
			OnAssign: func(_ context.Context, a *callbacks.Assignment) error { return own(a.Added, true) },
			OnRevoke: func(_ context.Context, r *callbacks.Revocation) error { return own(r.Removed, false) },
			OnLost:   func(_ context.Context, l *callbacks.Loss) error { return own(l.Removed, false) },
		},
	})
	f.must(err)
	f.run(func(ctx context.Context) error {
		return c.Run(ctx, func(context.Context, *consumer.Message) error { return nil })
	})
}

// joinSarama starts a Sarama member. Its consumer group creates its own client,
// as it does in the Watermill library.
func (f *fleet) joinSarama(m member) {
	conf := sarama.NewConfig()
	conf.Version = sarama.V3_2_0_0
	if strategy.ProtocolOf(m.assignor) == strategy.ProtocolCooperative {
		conf.Consumer.Group.Rebalance.GroupStrategies[0] = sarama.NewBalanceStrategyCooperativeSticky()
	}
	conf.Consumer.Group.Heartbeat.Interval, conf.Consumer.Group.Rebalance.Retry.Backoff = heartbeat, heartbeat
	conf.Consumer.MaxWaitTime, conf.Consumer.Offsets.AutoCommit.Enable = heartbeat, false
	attachment, err := saramawrap.Options{
		Assignors: []strategy.Assignor{m.assignor}, Labels: m.labels, Capacity: m.capacity, Rack: m.rack, Logger: quiet,
	}.Attach(f.addrs, "g", conf)
	f.must(err)
	f.t.Cleanup(func() { _ = attachment.Close() })
	group, err := sarama.NewConsumerGroup(f.addrs, "g", conf)
	f.must(err)
	f.run(func(ctx context.Context) error {
		defer group.Close()
		for ctx.Err() == nil {
			err := group.Consume(ctx, topics, saramaHandler{f, m.name})
			if err != nil && !errors.Is(err, sarama.ErrRebalanceInProgress) {
				return err
			}
		}
		return nil
	})
}

// run runs a member until the test ends.
func (f *fleet) run(consume func(context.Context) error) {
	ctx := f.t.Context()
	var running sync.WaitGroup
	running.Go(func() {
		if err := consume(ctx); ctx.Err() == nil {
			f.t.Errorf("a member ended: %v", err)
		}
	})
	f.t.Cleanup(running.Wait)
}

type saramaHandler struct {
	fleet *fleet
	name  string
}

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h saramaHandler) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	list := []strategy.TopicPartitions{{Topic: c.Topic(), Partitions: []int32{c.Partition()}}}
	h.fleet.own(h.name, list, true)
	defer h.fleet.own(h.name, list, false)
	select {
	case <-c.Messages(): // the topics are empty, so this fires only when the channel closes
	case <-s.Context().Done():
	}
	return nil
}

// A spy wraps an assignor, and records the last group passed to Assign.
type spy struct {
	strategy.Assignor
	seen atomic.Pointer[strategy.Group]
}

func (s *spy) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	s.seen.Store(g.Clone())
	return s.Assignor.Assign(ctx, g)
}

// These rules leave partitions unassigned unless the assignor receives member
// labels, member racks and partition racks.
const policy = `
name: zones
eligible: (member.labels.tier == "gold" || partition.topic != "payments") && member.rack in partition.racks
  && partition.leader_rack == member.rack
`

func TestMixedGroup(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{"eager", "cooperative"} {
		for _, leader := range []string{"ours", "franz", "sarama"} {
			t.Run(protocol+"/"+leader, func(t *testing.T) {
				t.Parallel()
				testMixedGroup(t, protocol == "cooperative", leader)
			})
		}
	}
}

func testMixedGroup(t *testing.T, cooperative bool, leader string) {
	f := newFleet(t)
	zones, err := rules.Parse("zones.yaml", []byte(policy))
	f.must(err)
	joins := map[string]func(member){"ours": f.joinOurs, "franz": f.joinFranz, "sarama": f.joinSarama}
	join := func(name, tier string, capacity int32) *spy {
		s := &spy{Assignor: zones}
		m := member{name, s, map[string]string{"tier": tier, "client": name}, capacity, rack}
		if cooperative {
			m.assignor = strategy.Cooperative(s)
		}
		joins[name](m)
		delete(joins, name)
		return s
	}
	leading := join(leader, "silver", 1)
	f.settle(map[string]int{leader: 8})
	want := map[string]int{leader: 2}
	for name := range joins {
		capacity := int32(1 + len(joins))
		want[name] = 2 * int(capacity)
		join(name, "gold", capacity)
	}
	for p, owner := range f.settle(want) {
		if p.Topic == "payments" && owner == leader {
			t.Errorf("the silver member owns %v", p)
		}
	}
	g := leading.seen.Load()
	if len(g.Members) != 3 {
		t.Fatalf("%s did not lead; it last saw %+v", leader, g.Members)
	}
	if leader != "franz" {
		return
	}
	if m := g.Members[0]; g.Name != "g" || g.Generation < 2 || g.Leader != m.ID || m.InstanceID != "franz" {
		t.Errorf("franz-go's assignor saw %+v", g)
	}
}

// Assignments stay sticky although an eager franz-go client reports no owned
// partitions when it rejoins.
func TestEagerMembersKeepPartitions(t *testing.T) {
	t.Parallel()
	plain, err := rules.Parse("plain.yaml", []byte("name: plain"))
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range []strategy.Assignor{sticky.Assignor{}, plain} {
		t.Run(a.Name(), func(t *testing.T) {
			t.Parallel()
			f := newFleet(t)
			f.joinFranz(member{name: "c", assignor: a})
			f.settle(map[string]int{"c": 12})
			f.joinSarama(member{name: "b", assignor: a})
			before := f.settle(map[string]int{"b": 6, "c": 6})
			f.joinFranz(member{name: "a", assignor: a})
			for p, owner := range f.settle(map[string]int{"a": 4, "b": 4, "c": 4}) {
				if owner != "a" && owner != before[p] {
					t.Errorf("%v moved from %s to %s", p, before[p], owner)
				}
			}
		})
	}
}

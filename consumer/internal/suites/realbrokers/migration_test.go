//go:build kafka

package realbrokers_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/metadata"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	txn "github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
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
		"own":     (*migration).keepsItsOwnAssignor,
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
			old.Closes()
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
	follower.Closes()
	g.settle(leader, g.start(consumer.GroupProtocolConsumer, nil))
}

// keepsItsOwnAssignor checks that an own assignor blocks conversion until all
// members allow it.
func (g *migration) keepsItsOwnAssignor() {
	modulo := strategy.Choose("modulo", func(c strategy.Choice) *strategy.Member {
		return c.Members[int(c.Partition)%len(c.Members)]
	})
	startOwn := func(conversion consumer.Conversion) *member {
		return g.start(consumer.GroupProtocolClassic, func(cfg *consumer.Config) {
			cfg.Assignors = []strategy.Assignor{modulo}
			cfg.Conversion = conversion
		})
	}
	leader := startOwn(consumer.ConversionAuto)
	g.settle(leader)

	if err := g.start(consumer.GroupProtocolConsumer, nil).Result(); !errors.Is(err, consumer.ErrConversionRefused) {
		g.t.Errorf("the newcomer's Run() = %v, want ErrConversionRefused", err)
	}

	allowing := startOwn(consumer.ConversionAllow)
	g.settle(leader, allowing)
	leader.Closes()
	g.settle(allowing, g.start(consumer.GroupProtocolConsumer, nil))
	g.awaitAssigner(allowing, true)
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
	a.Closes()
	b.Closes()
	if closes {
		classic.Closes()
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
		m.Closes()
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

// TestKafkaFalseEpochs has Sarama commit the end of a log with the epoch of its
// first records, in each of its ways.
func TestKafkaFalseEpochs(t *testing.T) {
	c := startKafka(t, kafkatest.Config{})
	c.Create(t, epochTopic, 1)
	c.produce(t, epochTopic, 0, firstEpochEnd)
	first := start(t, "rollback", c.config("rollback", epochTopic), nil) // the first migration
	first.WaitRecords(firstEpochEnd)
	first.Closes()
	c.Stop(0) // a clean restart raises the leader epoch
	c.Restart(0)
	c.Client = c.Cluster.Client()
	c.Await(t, epochTopic, 1)
	c.produce(t, epochTopic, 0, falseCommit-firstEpochEnd)

	causes := map[string]func(*testing.T, *realCluster, string){
		"rollback": commitByMarks, "transaction": commitByTransaction, "admin": commitByAdmin,
	}
	for group, commit := range causes {
		c.coordinator(t, group)
		commit(t, c, group)
		c.waitCommitted(t, group, epochTopic, 1)
	}
	c.produce(t, epochTopic, 0, 1) // the only record that no group has processed

	for group := range causes {
		t.Run(group, func(t *testing.T) {
			m := start(t, group, c.config(group, epochTopic), nil)
			m.WaitRecords(1)
			got := m.Handled()[0]
			want := recordName(epochTopic, 0, falseCommit)
			if got != want {
				t.Errorf("first record = %s, want %s", got, want)
			}
		})
	}
	t.Run("transact", func(t *testing.T) { transactAfterSarama(t, c) })
}

// TestKafkaRollbackFromSaramaGroup goes from saramagroup back to Sarama, and
// restarts the broker. Clients that check epochs must then repeat no record.
func TestKafkaRollbackFromSaramaGroup(t *testing.T) {
	c := startKafka(t, kafkatest.Config{})
	c.Create(t, epochTopic, 1)
	c.produce(t, epochTopic, 0, firstEpochEnd)
	modes := map[string]saramagroup.Options{
		"plain": {}, "hand-over": {HandOver: true}, "kip-848": {GroupProtocol: consumer.GroupProtocolConsumer},
	}
	for group, options := range modes {
		c.coordinator(t, group)
		markFirstEpoch(t, c, group, options)
	}

	c.Stop(0) // a clean restart raises the leader epoch
	c.Restart(0)
	c.Client = c.Cluster.Client()
	c.Await(t, epochTopic, 1)
	c.produce(t, epochTopic, 0, falseCommit-firstEpochEnd)
	for group := range modes {
		c.coordinator(t, group)
		commitByMarks(t, c, group)
	}

	c.produce(t, epochTopic, 0, 1) // the only record that no group has processed
	for group := range modes {
		t.Run(group, func(t *testing.T) {
			m := start(t, group, c.config(group, epochTopic), nil)
			m.WaitRecords(1)
			got := m.Handled()[0]
			want := recordName(epochTopic, 0, falseCommit)
			if got != want {
				t.Errorf("first record = %s, want %s", got, want)
			}
		})
	}
}

// markFirstEpoch runs one session of saramagroup, which marks the records of
// leader epoch 0.
func markFirstEpoch(t *testing.T, c *realCluster, group string, options saramagroup.Options) {
	conf := sarama.NewConfig()
	conf.Consumer.Offsets.Initial = sarama.OffsetOldest
	g, err := options.NewConsumerGroup(c.Addrs(), group, conf)
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()

	mark := func(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
		for m := range claim.Messages() {
			session.MarkMessage(m, "")
			if m.Offset == firstEpochEnd-1 {
				break
			}
		}
		return nil
	}
	err = g.Consume(t.Context(), []string{epochTopic}, consumeClaimFunc(mark))
	if err != nil {
		t.Fatalf("Consume: %v, want nil", err)
	}
	c.waitCommitted(t, group, epochTopic, 1)
}

// The log of TestKafkaFalseEpochs and TestKafkaRollbackFromSaramaGroup.
const (
	epochTopic    = "epochs"
	firstEpochEnd = 5  // the offset after the records of leader epoch 0
	falseCommit   = 50 // the offset that Sarama commits
)

// A consumeClaimFunc is a Sarama handler that has only ConsumeClaim.
type consumeClaimFunc func(sarama.ConsumerGroupSession, sarama.ConsumerGroupClaim) error

func (consumeClaimFunc) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (consumeClaimFunc) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (f consumeClaimFunc) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	return f(s, c)
}

// commitByMarks runs Sarama's consumer group, which keeps the epoch of the
// commit that it finds.
func commitByMarks(t *testing.T, c *realCluster, group string) {
	conf := sarama.NewConfig()
	conf.Consumer.Offsets.AutoCommit.Interval = 20 * time.Millisecond
	mark := func(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
		for m := range claim.Messages() {
			s.MarkMessage(m, "")
		}
		return nil
	}
	leave := c.Sarama(t, conf, group, []string{epochTopic}, consumeClaimFunc(mark))
	defer leave()
	c.waitCommitted(t, group, epochTopic, 1)
}

func commitByTransaction(t *testing.T, c *realCluster, group string) {
	p := c.Transactional(t, group)
	defer p.Close()
	err := p.BeginTxn()
	if err != nil {
		t.Fatal(err)
	}
	err = p.AddMessageToTxn(&sarama.ConsumerMessage{Topic: epochTopic, Offset: falseCommit - 1}, group, nil)
	if err != nil {
		t.Fatal(err)
	}
	err = p.CommitTxn()
	if err != nil {
		t.Fatal(err)
	}
}

func commitByAdmin(t *testing.T, c *realCluster, group string) {
	offsets := map[string]map[int32]sarama.OffsetAndMetadata{epochTopic: {0: {Offset: falseCommit}}}
	eventually(t, "the admin client's commit", func() (string, bool) { // the coordinator may still be loading
		response, err := c.Admin.AlterConsumerGroupOffsets(group, offsets, nil)
		return fmt.Sprint(response, err), err == nil && errors.Is(response.Errors[epochTopic][0], sarama.ErrNoError)
	})
}

// transactAfterSarama checks that transact repeats no record that Sarama's
// AddMessageToTxn has committed.
func transactAfterSarama(t *testing.T, c *realCluster) {
	const group = "transact"
	commitByTransaction(t, c, group)
	s, err := txn.New(txn.Config{
		Consumer: consumer.Config{Brokers: c.Addrs(), Group: group, Topics: []string{epochTopic}},
		Prefix:   group,
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithTimeout(t.Context(), embeddedtest.Patience)
	defer stop()
	var got []int64
	err = s.Run(s.CloseOn(ctx, nil), func(_ context.Context, b *consumer.Batch, _ *txn.Output) error {
		for _, m := range b.Messages {
			got = append(got, m.Offset)
		}
		if slices.Contains(got, falseCommit) {
			stop()
		}
		return nil
	})
	if err != nil {
		t.Errorf("Run: %v, want nil", err)
	}
	if !slices.Equal(got, []int64{falseCommit}) {
		t.Errorf("handled offsets = %v, want only %d", got, falseCommit)
	}
}

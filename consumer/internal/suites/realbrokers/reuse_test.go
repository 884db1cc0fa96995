//go:build kafka

package realbrokers_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/reusetest"
	"github.com/assignkit/assignkit/strategy"
)

// With ReuseMessages, every record matches its checksum when its handler begins
// and when it ends. [uncleanElection] has the truncation.
func kafkaReuse(t *testing.T, c *realCluster) {
	for _, test := range []struct {
		name string
		run  func(*testing.T, *reuseGroup)
	}{
		{name: "codecs", run: reusesWithEveryCodec},
		{name: "rebalances", run: reusesThroughRebalances},
		{name: "seeks", run: reusesThroughSeeks},
		{name: "aborted", run: reusesAmongAbortedRecords},
		{name: "trickle", run: reusesWhileABatchWaits},
		{name: "stuck", run: reusesBesideStuckHandlers},
	} {
		for _, delivery := range reusetest.Deliveries {
			t.Run(test.name+"/"+delivery.Name, func(t *testing.T) {
				t.Parallel()
				name := "reuse-" + test.name + "-" + delivery.Name
				test.run(t, &reuseGroup{c: c, t: t, name: name, delivery: delivery})
			})
		}
	}
}

// A reuseGroup is a group that reuses messages, with a topic of the same name.
type reuseGroup struct {
	c         *realCluster
	t         *testing.T
	name      string
	delivery  reusetest.Delivery
	producers []*reusetest.Producer // by partition
}

// create creates the topic, with a partition for each codec.
func (g *reuseGroup) create(codecs ...reusetest.Codec) {
	g.c.Create(g.t, g.name, int32(len(codecs)))
	for _, codec := range codecs {
		g.producers = append(g.producers, reusetest.NewProducer(g.t, g.c.Addrs(), codec))
	}
}

func (g *reuseGroup) at(partition int) strategy.TopicPartition {
	return strategy.TopicPartition{Topic: g.name, Partition: int32(partition)}
}

// write appends the same offsets to each partition, and returns the positions.
func (g *reuseGroup) write(first, end int64) (written []string) {
	for partition, producer := range g.producers {
		producer.Write(g.at(partition), first, end)
		written = append(written, reusetest.Positions(g.at(partition), first, end)...)
	}
	return written
}

func (g *reuseGroup) config(id string) consumer.Config {
	return g.delivery.Config(named(g.c, id, g.name, g.name))
}

func (g *reuseGroup) run(m *member, h reusetest.Handler) {
	g.delivery.Start(m.Member, m.Consumer, reusetest.Checked(m.Member, h))
}

func (g *reuseGroup) join(id string) *member {
	m := newMember(g.t, id, g.config(id))
	g.run(m, dawdle)
	return m
}

// dawdle lets fetches arrive while a handler has its messages.
func dawdle(_ context.Context, messages []*consumer.Message) error {
	if len(messages) > 1 || messages[0].Offset%10 == 0 {
		time.Sleep(2 * time.Millisecond)
	}
	return nil
}

// wantSequence waits for as many records as are wanted, and compares them in
// order.
func wantSequence(t *testing.T, m *member, want []string) {
	t.Helper()
	var got []string
	eventually(t, fmt.Sprintf("%d records", len(want)), func() (string, bool) {
		got = m.Handled()
		return strconv.Itoa(len(got)), len(got) >= len(want)
	})

	for i := range want {
		if got[i] != want[i] {
			t.Fatalf("record %d = %s, want %s", i, got[i], want[i])
		}
	}
	if len(got) > len(want) {
		t.Errorf("%d records were handled, want %d", len(got), len(want))
	}
}

func reusesWithEveryCodec(t *testing.T, g *reuseGroup) {
	g.create(reusetest.Codecs...)
	written := g.write(0, 1000)

	m := g.join("a")

	onceEach(t, len(written), m)
	inOrder(t, m.Handled())
}

func reusesThroughRebalances(t *testing.T, g *reuseGroup) {
	g.create(reusetest.Codecs...)
	written := len(g.write(0, 500))
	members := []*member{g.join("first")}
	members[0].WaitRecords(1)

	// Each newcomer takes partitions with a backlog, and then the rest.
	for round := range int64(3) {
		former := members[round]
		former.PauseAll()
		written += len(g.write(500*(round+1), 500*(round+2)))
		newcomer := g.join(fmt.Sprint("newcomer-", round))
		members = append(members, newcomer)
		former.ResumeAll()
		newcomer.Wait("a partition", func() bool { return newcomer.Count() > 0 })
		former.Closes()
	}

	onceEach(t, written, members...)
	g.c.waitCommitted(t, g.name, g.name, int32(len(reusetest.Codecs)))
}

// The handler reads its messages after each seek, which has dropped their
// fetch.
func reusesThroughSeeks(t *testing.T, g *reuseGroup) {
	g.create(reusetest.None)
	g.producers[0].Write(g.at(0), 0, 500)
	reusetest.NewProducer(t, g.c.Addrs(), reusetest.Zstd).Write(g.at(0), 500, 1000)
	seeks := []struct{ at, to int64 }{
		{at: 200, to: 3}, {at: 150, to: 601}, {at: 800, to: 402}, {at: 700, to: 555},
	}
	var want []string
	var next int64

	m := newMember(t, "a", g.config("a"))
	g.run(m, func(_ context.Context, messages []*consumer.Message) error {
		if len(seeks) == 0 || reusetest.Find(messages, seeks[0].at) == nil {
			return nil
		}
		last := messages[len(messages)-1]
		want = append(want, reusetest.Positions(g.at(0), next, last.Offset+1)...)
		next = seeks[0].to
		seeks = seeks[1:]
		m.Notef("seek")
		defer time.Sleep(20 * time.Millisecond)
		return last.Seek(from(next))
	})
	m.Wait("four seeks", func() bool {
		noted := slices.DeleteFunc(slices.Clone(m.Log), func(note string) bool { return note != "seek" })
		return len(noted) == 4
	})

	wantSequence(t, m, append(want, reusetest.Positions(g.at(0), next, 1000)...))
}

func reusesAmongAbortedRecords(t *testing.T, g *reuseGroup) {
	const records = 60 // in each transaction
	g.c.Create(t, g.name, 1)
	var want []string
	var first int64
	for _, codec := range []reusetest.Codec{reusetest.None, reusetest.LZ4} {
		producer := reusetest.NewProducer(t, g.c.Addrs(), codec, kgo.TransactionalID(g.name+codec.Name))
		for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
			if err := producer.BeginTransaction(); err != nil {
				t.Fatal(err)
			}
			producer.Write(g.at(0), first, first+records)
			if err := producer.EndTransaction(t.Context(), end); err != nil {
				t.Fatal(err)
			}
			if end == kgo.TryCommit {
				want = append(want, reusetest.Positions(g.at(0), first, first+records)...)
			}
			first += records + 1
			eventually(t, "the transaction's marker", func() (string, bool) {
				end := g.c.ends(t, g.name, 1)[0]
				return strconv.FormatInt(end, 10), end == first
			})
		}
	}

	cfg := g.config("a")
	cfg.Sarama.Consumer.IsolationLevel = sarama.ReadCommitted
	m := newMember(t, "a", cfg)
	g.run(m, dawdle)

	wantSequence(t, m, want)
}

// A batch with limits collects many small fetches, and the last one ends by
// MaxWait.
func reusesWhileABatchWaits(t *testing.T, g *reuseGroup) {
	if g.delivery.Limits.MaxWait > 0 {
		g.delivery.Limits.MaxWait = time.Second
	}
	g.create(reusetest.None, reusetest.ZstdStream)
	m := g.join("a")
	m.WaitOwned(2)

	written := 0
	for first := int64(0); first < 150; first += 3 {
		written += len(g.write(first, first+3))
	}

	onceEach(t, written, m)
	inOrder(t, m.Handled())
}

// The handlers of one topic outlast RevokeTimeout, while the member reads
// another.
func reusesBesideStuckHandlers(t *testing.T, g *reuseGroup) {
	codecs := []reusetest.Codec{reusetest.None, reusetest.Zstd}
	g.create(codecs...)
	stuck := &reuseGroup{c: g.c, t: t, name: g.name + "-held"}
	stuck.create(codecs...)
	stuck.write(0, 200)
	cfg := g.config("a")
	cfg.Topics = []string{g.name, stuck.name}
	cfg.RevokeTimeout = 100 * time.Millisecond
	m := newMember(t, "a", cfg)
	holds := []*reusetest.Hold{reusetest.NewHold(m.Member), reusetest.NewHold(m.Member)}
	g.run(m, func(_ context.Context, messages []*consumer.Message) error {
		if messages[0].Topic == stuck.name && reusetest.Find(messages, 100) != nil {
			holds[messages[0].Partition].Enter(messages)
		}
		return nil
	})
	for _, hold := range holds {
		hold.Await()
	}

	if err := m.Subscribe([]string{g.name}, consumer.Pattern{}); err != nil {
		t.Fatal(err)
	}
	m.waitLoss(callbacks.LossUndrained)
	g.write(0, 1000)
	g.c.waitCommitted(t, g.name, g.name, 2)

	for _, hold := range holds {
		hold.Release()
	}
}

// A reuseTruncation is the part of [uncleanElection] for ReuseMessages. Each
// delivery has its own topic.
type reuseTruncation struct {
	groups  []*reuseGroup
	members []*member
	dialer  *blockingDialer
}

func newReuseTruncation(t *testing.T, c *realCluster, dialer *blockingDialer, replicas ...int32) *reuseTruncation {
	r := &reuseTruncation{dialer: dialer}
	for _, delivery := range reusetest.Deliveries {
		g := &reuseGroup{c: c, t: t, name: "reusing-" + delivery.Name, delivery: delivery}
		c.CreateAs(t, g.name, &sarama.TopicDetail{
			NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: map[int32][]int32{0: replicas},
			ConfigEntries: map[string]*string{"unclean.leader.election.enable": new("true")},
		})
		c.waitKnown(t, g.name, 1)
		g.writeOnce(reusetest.None, 0, 60)
		r.groups = append(r.groups, g)
	}
	return r
}

// writeOnce uses a new producer, as an old one's sequence numbers would not
// survive a truncation.
func (g *reuseGroup) writeOnce(codec reusetest.Codec, first, end int64) {
	reusetest.NewProducer(g.t, g.c.Addrs(), codec).Write(g.at(0), first, end)
}

// readOldLog writes and reads the records that the election will lose.
func (r *reuseTruncation) readOldLog() {
	for _, g := range r.groups {
		g.writeOnce(reusetest.None, 60, 100)
		cfg := g.config(g.name)
		cfg.Sarama.Net.Proxy.Enable = true
		cfg.Sarama.Net.Proxy.Dialer = r.dialer
		m := newMember(g.t, g.name, cfg)
		g.run(m, dawdle)
		r.members = append(r.members, m)
	}
	for i, g := range r.groups {
		r.members[i].WaitRecords(100)
		g.c.waitCommitted(g.t, g.name, g.name, 1)
	}
}

func (r *reuseTruncation) writeNewLog() {
	for _, g := range r.groups {
		eventually(g.t, g.name+" to end at offset 60", func() (string, bool) {
			_ = g.c.RefreshMetadata(g.name)
			end, err := g.c.GetOffset(g.name, 0, sarama.OffsetNewest)
			return fmt.Sprint(end, err), end == 60
		})
		g.writeOnce(reusetest.Snappy, 60, 300)
	}
}

func (r *reuseTruncation) check(t *testing.T) {
	for i, g := range r.groups {
		want := slices.Concat(reusetest.Positions(g.at(0), 0, 100), reusetest.Positions(g.at(0), 60, 300))
		wantSequence(t, r.members[i], want)
	}
}

//go:build kafka

package realbrokers_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategy"
)

// No record is lost to truncation, to added partitions or to a quota.
func TestKafkaLogs(t *testing.T) {
	// With three quota windows instead of eleven, throttling begins sooner.
	properties := map[string]string{"quota.window.num": "3"}
	startKafka(t, kafkatest.Config{Brokers: 3, Properties: properties}).try(t, []sharedTest{
		{"commit after the end", committedAfterEnd}, {"added partitions", addedForAnother}, {"quota", throttledByQuota},
		{"unclean election", uncleanElection}, // must run last, because it leaves one broker down
	})
}

// labelled returns values such as "label-7", for the numbers in the range
// [from, to).
func labelled(label string, from, to int) []string {
	var values []string
	for i := from; i < to; i++ {
		values = append(values, fmt.Sprintf("%s-%d", label, i))
	}
	return values
}

// A valueLog holds the values of the handled records. Offsets cannot identify
// records, because a truncated log reuses offsets.
type valueLog struct {
	mu     sync.Mutex
	values []string
}

func (l *valueLog) handle(_ context.Context, m *consumer.Message) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.values = append(l.values, string(m.Value))
	return nil
}

func (l *valueLog) all() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.values)
}

func (l *valueLog) waitFor(t *testing.T, value string) {
	t.Helper()
	eventually(t, "record "+value, func() (string, bool) {
		got := l.all()
		return fmt.Sprint(len(got), " records"), slices.Contains(got, value)
	})
}

// expect waits until the last of the values is handled. It then checks that
// exactly these values were handled, in order.
func (l *valueLog) expect(t *testing.T, values ...[]string) {
	t.Helper()
	want := slices.Concat(values...)
	l.waitFor(t, want[len(want)-1])
	if got := l.all(); !slices.Equal(got, want) {
		t.Fatalf("handled %d records, want %d:\n got %v\nwant %v", len(got), len(want), got, want)
	}
}

// eventsOfType returns a member's events of one type.
func eventsOfType[E consumer.Event](m *member) []E {
	m.Mu.Lock()
	defer m.Mu.Unlock()
	var list []E
	for _, e := range m.Events {
		if e, ok := e.(E); ok {
			list = append(list, e)
		}
	}
	return list
}

// The group has committed offset 100, but the log ends at 20. After the offset
// reset, the member must commit its lower offsets. If it did not, the next
// member would skip records once the log has grown past 100.
func committedAfterEnd(t *testing.T, c *realCluster) {
	const name = "after-the-end"
	c.Create(t, name, 1)
	c.waitKnown(t, name, 1)
	c.Produce(t, name, 0, labelled("r", 0, 20)...)
	eventually(t, "a commit of offset 100", func() (string, bool) {
		request := &sarama.OffsetCommitRequest{
			Version: 2, ConsumerGroup: name, ConsumerGroupGeneration: -1, RetentionTime: -1,
		}
		request.AddBlock(name, 0, 100, 0, "")
		b, err := c.Coordinator(name)
		if err == nil {
			_, err = b.CommitOffset(request)
		}
		got, fetchErr := c.committed(name, name, 1)
		return fmt.Sprint(got, err, fetchErr), got[0] == 100
	})
	var log valueLog
	first := start(t, "first", config(c.Addrs(), name, name), log.handle)
	log.expect(t, labelled("r", 0, 20))
	first.Closes()
	if resets := eventsOfType[consumer.OffsetOutOfRange](first); len(resets) != 1 || resets[0].Wanted != 100 {
		t.Errorf("reported resets: %+v, want one from offset 100", resets)
	}

	c.Produce(t, name, 0, labelled("r", 20, 110)...)
	second := start(t, "second", config(c.Addrs(), name, name), log.handle)
	log.expect(t, labelled("r", 0, 110))
	second.Closes()
	c.waitCommitted(t, name, name, 1)
}

// A group starts at the latest offset. The test adds partitions and writes to
// them. They are assigned to a member that joins later, and so has not seen
// them being added. That member must still read them from the beginning.
func addedForAnother(t *testing.T, c *realCluster) {
	const name = "added-for-another"
	c.Create(t, name, 2)
	c.waitKnown(t, name, 2)
	for p := range int32(2) {
		c.Produce(t, name, p, labelled("before the group", 0, 5)...)
	}
	var log valueLog
	join := func(id string) *member {
		cfg := named(c, id, name, name)
		cfg.Start.From, cfg.TopicInterval = callbacks.FromLatest, time.Hour
		// Range gives the last partitions to the member with the last id.
		cfg.Assignors = []strategy.Assignor{rangeassign.Assignor{}}
		return start(t, id, cfg, log.handle)
	}
	a := join("a")
	a.WaitOwned(2)
	a.Polls("readiness", func() bool { return a.Ready() == nil })

	if err := c.Admin.CreatePartitions(name, 4, nil, false); err != nil {
		t.Fatal(err)
	}
	c.waitKnown(t, name, 4)
	c.Produce(t, name, 2, labelled("two", 0, 10)...)
	c.Produce(t, name, 3, labelled("three", 0, 10)...)
	time.Sleep(1100 * time.Millisecond) // the group leader may use metadata that is up to a second old
	b := join("b")
	b.Wait("an assignment", func() bool { return b.Count() > 0 })
	if err := a.RefreshTopics(t.Context()); err != nil { // in case the leader still used stale metadata
		t.Fatal(err)
	}
	b.Polls("the added partitions", func() bool { return slices.Equal(b.has(), []string{name + "-2", name + "-3"}) })
	eventually(t, "the records of the added partitions", func() (string, bool) {
		return fmt.Sprint(log.all()), len(log.all()) >= 20
	})
	b.Closes()
	a.Closes()
	got, want := log.all(), slices.Concat(labelled("three", 0, 10), labelled("two", 0, 10))
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("handled %v, want %v", got, want)
	}
	eventually(t, "commits of the added partitions", func() (string, bool) {
		got, err := c.committed(name, name, 4)
		return fmt.Sprint(got, err), got[2] == 10 && got[3] == 10
	})
}

// waitKnown waits until every broker's metadata lists all partitions, and the
// partition leaders accept requests. Producing earlier would cause retries,
// which may reorder records.
func (c *realCluster) waitKnown(t *testing.T, topic string, partitions int32) {
	t.Helper()
	for _, addr := range c.Addrs() {
		b := sarama.NewBroker(addr)
		if err := b.Open(kafkatest.ClientConfig()); err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		eventually(t, fmt.Sprintf("%d partitions at %s", partitions, addr), func() (string, bool) {
			resp, err := b.GetMetadata(&sarama.MetadataRequest{Version: 7, Topics: []string{topic}})
			return fmt.Sprint(resp, err), err == nil && len(resp.Topics[0].Partitions) == int(partitions)
		})
	}
	for p := range partitions {
		eventually(t, "a leader that serves", func() (string, bool) {
			_ = c.RefreshMetadata(topic)
			_, err := c.GetOffset(topic, p, sarama.OffsetNewest)
			return fmt.Sprint(err), err == nil
		})
	}
}

// When a client exceeds its quota, the broker sends empty fetch responses. The
// member reads more slowly and stays ready.
func throttledByQuota(t *testing.T, c *realCluster) {
	const name, records = "throttled", 400
	// Set the quota before creating the topic. Brokers apply metadata changes
	// in order, so a broker that knows the topic also knows the quota.
	entity := []sarama.QuotaEntityComponent{
		{EntityType: sarama.QuotaEntityClientID, MatchType: sarama.QuotaMatchExact, Name: name},
	}
	quota := sarama.ClientQuotasOp{Key: "consumer_byte_rate", Value: 100_000}
	if err := c.Admin.AlterClientQuotas(entity, quota, false); err != nil {
		t.Fatal(err)
	}
	c.Create(t, name, 1)
	c.waitKnown(t, name, 1)
	cfg := named(c, name, name, name)
	cfg.Sarama.Consumer.Fetch.Default = 32 << 10
	m := start(t, "a", cfg, nil)
	c.Produce(t, name, 0, "first")
	m.WaitRecords(1)
	m.Polls("readiness", func() bool { return m.Ready() == nil })
	troubles := len(eventsOfType[consumer.ReadTrouble](m)) // ignore errors from the partition leader's startup

	// A slow machine may not exceed the quota at the first attempt.
	total := 1
	for len(eventsOfType[consumer.Throttled](m)) == 0 {
		if total > 10*records {
			t.Fatalf("no Throttled event after %d records", total)
		}
		for range records / 20 {
			c.Produce(t, name, 0, slices.Repeat([]string{strings.Repeat("v", 1000)}, 20)...)
		}
		total += records
		eventually(t, "all records", func() (string, bool) {
			if err := m.Ready(); err != nil {
				t.Fatalf("not ready after %d records: %v", len(m.Handled()), err)
			}
			return fmt.Sprint(len(m.Handled()), " records"), len(m.Handled()) >= total
		})
	}
	if got := eventsOfType[consumer.ReadTrouble](m)[troubles:]; len(got) > 0 {
		t.Errorf("throttling was reported as an error: %+v", got)
	}
	m.Closes()
	onceEach(t, total, m)
	c.waitCommitted(t, name, name, 1)
}

// A blockingDialer refuses new connections to one address while it is blocked.
type blockingDialer struct {
	addr    string
	blocked atomic.Bool
}

func (d *blockingDialer) Dial(network, addr string) (net.Conn, error) {
	if addr == d.addr && d.blocked.Load() {
		return nil, errors.New("the test blocks this address")
	}
	return net.DialTimeout(network, addr, 10*time.Second)
}

// A truncatedTopic has one partition, and a group of the same name.
type truncatedTopic struct {
	valueLog
	cfg    consumer.Config
	member *member
}

// checkReported checks that the member has reported the truncation.
func (topic *truncatedTopic) checkReported(t *testing.T, name string, next int64) {
	t.Helper()
	want := consumer.LogTruncated{Wanted: 100, Diverged: 60, Next: next}
	want.Partition.Topic = name
	topic.member.Sees(fmt.Sprintf("%+v", want), func(e consumer.Event) bool {
		got, ok := e.(consumer.LogTruncated)
		return ok && got == want
	})
}

// An unclean leader election truncates several logs from 100 records to 60. All
// logs but one grow to 130 records before the members can fetch again.
func uncleanElection(t *testing.T, c *realCluster) {
	const leader, follower = 0, 1
	dialer := &blockingDialer{addr: c.Addrs()[follower]}
	topics := map[string]*truncatedTopic{"running": {}, "stopped": {}, "failing": {}, "shorter": {}}
	for name, topic := range topics {
		detail := &sarama.TopicDetail{
			NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: map[int32][]int32{0: {leader, follower}},
			ConfigEntries: map[string]*string{"unclean.leader.election.enable": new("true")},
		}
		c.CreateAs(t, name, detail)
		c.waitKnown(t, name, 1)
		c.Produce(t, name, 0, labelled("old", 0, 60)...)
		topic.cfg = named(c, name, name, name)
		topic.cfg.Sarama.Net.Proxy.Enable, topic.cfg.Sarama.Net.Proxy.Dialer = true, dialer
	}
	topics["failing"].cfg.OutOfRange = consumer.OutOfRangeFail
	reusing := newReuseTruncation(t, c, dialer, leader, follower)
	c.coordinator(t, "running") // creates the offsets topic, which needs three brokers

	c.Stop(follower)
	c.Wait()
	dialer.blocked.Store(true)
	for name, topic := range topics {
		c.Produce(t, name, 0, labelled("old", 60, 100)...)
		topic.member = start(t, name, topic.cfg, topic.handle)
	}
	for name, topic := range topics {
		topic.expect(t, labelled("old", 0, 100))
		c.waitCommitted(t, name, name, 1)
	}
	topics["stopped"].member.Closes()
	reusing.readOldLog()

	c.Stop(leader)
	c.Restart(follower)
	c.Wait()
	for name := range topics {
		eventually(t, name+" to end at offset 60", func() (string, bool) {
			_ = c.RefreshMetadata(name)
			end, err := c.GetOffset(name, 0, sarama.OffsetNewest)
			return fmt.Sprint(end, err), end == 60
		})
		if name != "shorter" {
			c.Produce(t, name, 0, labelled("new", 60, 130)...)
		}
	}
	reusing.writeNewLog()
	dialer.blocked.Store(false)
	stopped := topics["stopped"]
	stopped.member = start(t, "stopped", stopped.cfg, stopped.handle)

	for _, name := range []string{"running", "stopped"} {
		t.Run(name, func(t *testing.T) {
			topics[name].expect(t, labelled("old", 0, 100), labelled("new", 60, 130))
			c.waitCommitted(t, name, name, 1)
			topics[name].checkReported(t, name, 60)
		})
	}
	t.Run("reusing", reusing.check)
	t.Run("shorter", func(t *testing.T) { commitsFollowReset(t, c, "shorter", topics["shorter"]) })
	t.Run("failing", func(t *testing.T) {
		failing := topics["failing"]
		var err error
		eventually(t, "Run to return", func() (string, bool) {
			select {
			case <-failing.member.Done:
				err = failing.member.Result()
				return "", true
			default:
				return "it runs", len(failing.all()) > 100
			}
		})
		failing.expect(t, labelled("old", 0, 100))
		if !errors.Is(err, consumer.ErrLogTruncated) {
			t.Errorf("Run returned %v", err)
		}
		failing.checkReported(t, "failing", -1)
	})
}

// commitsFollowReset tests a member that has committed offset 100 in a log that
// now ends at 60. The member's lower commits must be stored. If they were not,
// the next owner would skip records once the log has grown past 100.
func commitsFollowReset(t *testing.T, c *realCluster, name string, topic *truncatedTopic) {
	c.Produce(t, name, 0, labelled("new", 60, 70)...)
	topic.waitFor(t, "new-69")
	topic.member.Closes()
	c.Produce(t, name, 0, labelled("new", 70, 130)...)
	var next valueLog
	successor := start(t, "successor", topic.cfg, next.handle)
	next.expect(t, labelled("new", 70, 130))
	successor.Closes()
	c.waitCommitted(t, name, name, 1)
	topic.expect(t, labelled("old", 0, 100), labelled("new", 60, 70))
	topic.checkReported(t, name, 60)
}

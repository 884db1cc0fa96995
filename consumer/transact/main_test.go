package transact_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// The input and output topics.
const in, out = "in", "out"

// config returns a configuration with short intervals.
func config(c *embedded.Cluster, client string) transact.Config {
	return transact.Config{
		Consumer: consumer.Config{
			Brokers: c.Addrs(), Group: "group", Topics: []string{in}, Sarama: c.Config(client),
			HeartbeatInterval: 50 * time.Millisecond, TopicInterval: 100 * time.Millisecond, Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
		},
		Prefix: "test", Interval: 10 * time.Millisecond,
	}
}

// produced returns an output record whose value is the input record's topic,
// partition and offset.
func produced(m *consumer.Message) *sarama.ProducerMessage {
	return &sarama.ProducerMessage{Topic: out, Key: sarama.ByteEncoder(m.Key), Value: sarama.StringEncoder(fmt.Sprintf("%s-%d@%d", m.Topic, m.Partition, m.Offset))}
}

// copying produces one output record for each input record.
func copying(_ context.Context, b *consumer.Batch, o *transact.Output) error {
	for i := range b.Messages {
		if err := o.Produce(produced(&b.Messages[i])); err != nil {
			return err
		}
	}
	return nil
}

type run struct {
	*transact.Session
	*membertest.Member
}

// start runs a session until the test ends.
func start(t *testing.T, cfg transact.Config, h transact.Handler) *run {
	t.Helper()
	return startWith(t, cfg, h, func(*transact.Session) {})
}

// startWith is like start, but passes the session to the given function before
// running it.
func startWith(t *testing.T, cfg transact.Config, h transact.Handler, before func(*transact.Session)) *run {
	t.Helper()
	r := &run{Member: membertest.New(t, "session")}
	cfg.Consumer = r.Watch(cfg.Consumer)
	var err error
	r.Session, err = transact.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	before(r.Session)
	r.Start(func(ctx context.Context) error { return r.Run(ctx, h) })
	return r
}

// noted lists the callbacks so far, each with its number of partitions.
func (r *run) noted() (list []string) {
	for _, entry := range r.Noted() {
		words := strings.Fields(entry)
		list = append(list, fmt.Sprint(words[0], " ", len(words)-1))
	}
	return list
}

// closes shuts the session down cleanly.
func (r *run) closes() {
	r.T.Helper()
	r.Finish(r.Stop)
}

// committed returns the sum of the group's committed offsets.
func committed(t *testing.T, c *embedded.Cluster, partitions int32) int64 {
	t.Helper()
	return sumCommitted(t, embeddedtest.Admin(t, c), partitions)
}

func sumCommitted(t *testing.T, admin sarama.ClusterAdmin, partitions int32) (sum int64) {
	t.Helper()
	list := map[string][]int32{in: nil}
	for p := range partitions {
		list[in] = append(list[in], p)
	}
	resp, err := admin.ListConsumerGroupOffsets("group", list)
	if errors.Is(err, sarama.ErrGroupIDNotFound) {
		return 0 // nobody has joined yet
	}
	if err != nil {
		t.Fatal(err)
	}
	for p := range partitions {
		if b := resp.GetBlock(in, p); b != nil {
			sum += max(0, b.Offset)
		}
	}
	return sum
}

// waitCommitted waits until the group has committed the given number of
// records.
func waitCommitted(t *testing.T, c *embedded.Cluster, partitions int32, records int64) {
	t.Helper()
	admin := embeddedtest.Admin(t, c)
	embeddedtest.Eventually(t, fmt.Sprintf("%d records committed", records), func() bool {
		return sumCommitted(t, admin, partitions) == records
	})
}

// last is the value prefix of a record that tests append to mark the end of the
// output.
const last = "last "

// read returns the sorted values of all output records that are visible at an
// isolation level.
func read(t *testing.T, addrs []string, conf *sarama.Config, level sarama.IsolationLevel) (values []string) {
	t.Helper()
	for _, m := range readRecords(t, addrs, conf, level) {
		values = append(values, string(m.Value))
	}
	slices.Sort(values)
	return values
}

// readRecords returns the visible output records, by partition and offset.
func readRecords(
	t *testing.T, addrs []string, conf *sarama.Config, level sarama.IsolationLevel,
) []*sarama.ConsumerMessage {
	t.Helper()
	return readTopic(t, addrs, conf, out, level)
}

// readTopic is like readRecords, for any topic.
func readTopic(
	t *testing.T, addrs []string, conf *sarama.Config, topic string, level sarama.IsolationLevel,
) (records []*sarama.ConsumerMessage) {
	t.Helper()
	mark := last + rand.Text()
	conf.Consumer.IsolationLevel = level
	conf.Consumer.MaxWaitTime = 20 * time.Millisecond // closing a reader waits for its fetch
	client, err := sarama.NewClient(addrs, conf)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	partitions, err := client.Partitions(topic)
	if err != nil {
		t.Fatal(err)
	}
	c, err := sarama.NewConsumerFromClient(client)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, n := range partitions {
		end := &sarama.ProducerMessage{Topic: topic, Partition: n, Value: sarama.StringEncoder(mark)}
		embeddedtest.Send(t, addrs, conf, end)
		reader, err := c.ConsumePartition(topic, n, sarama.OffsetOldest)
		if err != nil {
			t.Fatal(err)
		}
		for timer := time.After(2 * time.Minute); ; {
			var m *sarama.ConsumerMessage
			select {
			case m = <-reader.Messages():
			case <-timer:
				t.Fatalf("partition %d is not read to its end: a transaction is open", n)
			}
			if string(m.Value) == mark {
				break
			}
			if !strings.HasPrefix(string(m.Value), last) {
				records = append(records, m)
			}
		}
		reader.Close()
	}
	return records
}

// once checks that each input record has exactly one output record. The records
// map holds the number of input records in each partition.
func once(t *testing.T, addrs []string, conf *sarama.Config, records map[int32]int) {
	t.Helper()
	got, want := map[string]int{}, 0
	for _, v := range read(t, addrs, conf, sarama.ReadCommitted) {
		got[v]++
	}
	var missing, twice []string
	for p, n := range records {
		want += n
		for offset := range n {
			switch name := fmt.Sprintf("%s-%d@%d", in, p, offset); got[name] {
			case 1:
			case 0:
				missing = append(missing, name)
			default:
				twice = append(twice, name+" × "+strconv.Itoa(got[name]))
			}
		}
	}
	if len(missing)+len(twice) > 0 || len(got) != want {
		slices.Sort(missing)
		slices.Sort(twice)
		t.Errorf("of %d results %d are seen; %d are missing, such as %s; %d are there more than once, such as %s", want, len(got),
			len(missing), some(missing), len(twice), some(twice))
	}
}

func some(list []string) string { return strings.Join(list[:min(3, len(list))], ", ") }

func startCluster(t *testing.T, partitions int32, records int) *embedded.Cluster {
	t.Helper()
	return embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: in, Partitions: partitions, Records: []int{records}}, embedded.Topic{Name: out, Partitions: 2})
}

var errOnPurpose = errors.New("on purpose")

// asProcess runs a worker and exits if this is a child process. In the main
// test process, it does nothing.
var asProcess = func() {}

func TestMain(m *testing.M) {
	asProcess()
	tune.Parallel(16)
	embeddedtest.Main(m)
}

func TestConsumerProtocol(t *testing.T) {
	t.Parallel()
	embeddedtest.Rerun(t, TestOnce, TestSeekBack, TestRevokedInTransaction, TestGoesUncommitted, TestCommittedUnnoticed,
		TestCloseOnCommitsTheBatchInFlight, TestZombie, TestCloseReturnsTheLastTransaction, TestFencedOnEventHubs,
		TestRefusedLoginPasses, TestSeekIntoTheBatch)
}

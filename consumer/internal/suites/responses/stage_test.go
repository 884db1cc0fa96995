package responses

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/rcrowley/go-metrics"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

func TestMain(m *testing.M) {
	// The first go-metrics meter starts a goroutine that never ends. Start that
	// goroutine here, outside any synctest bubble.
	metrics.NewMeter().Stop()
	tune.LessGC()
	os.Exit(m.Run())
}

const (
	group    = "g"
	patience = 5 * time.Minute // how long a test waits for a condition, in virtual time
)

// victim is the partition that single-partition faults affect. Broker 1 leads
// the last partition, and broker 0 leads the others. The victim therefore
// shares both its topic and its requests with healthy partitions.
var (
	victim     = strategy.TopicPartition{Topic: "a", Partition: 0}
	partitions = []strategy.TopicPartition{
		victim, {Topic: "a", Partition: 1}, {Topic: "b", Partition: 0}, {Topic: "b", Partition: 1},
	}
)

func name(p strategy.TopicPartition) string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

type exchange = faultnet.Exchange

// A stage is a test fixture with two brokers, a producer, and one consumer
// behind a proxy. Call its methods only from the test's goroutine.
type stage struct {
	*faultnet.Proxy
	*membertest.Member
	*consumer.Consumer
	network  *kfake.VirtualNetwork
	cluster  *kfake.Cluster
	producer *kgo.Client
	config   consumer.Config // tests may change this before they start the consumer
	victimID [16]byte
	key      []byte      // the key of the records that produce appends
	first    int64       // the offset at which each partition must start
	end      int64       // the log end offset, which is the same for all partitions
	damaged  atomic.Bool // a one-time fault has been injected

	mu      sync.Mutex
	handled map[strategy.TopicPartition][]int64
	log     []string
}

// newStage starts a cluster with five records in each partition.
func newStage(t *testing.T, opts ...kfake.Opt) *stage { return newSecureStage(t, nil, opts...) }

// newSecureStage is newStage with options for the producer.
func newSecureStage(t *testing.T, login []kgo.Opt, opts ...kfake.Opt) *stage {
	t.Helper()
	s := &stage{
		Member: membertest.New(t, "member"), network: &kfake.VirtualNetwork{},
		handled: map[strategy.TopicPartition][]int64{},
	}
	s.Proxy = faultnet.New(s.network.DialContext)
	s.Brakes = true
	var err error
	s.cluster, err = kfake.NewCluster(append(opts,
		kfake.Ports(9092, 9093), kfake.ListenFn(s.network.Listen), kfake.SeedTopics(2, "a", "b"))...)
	s.must(err)
	for i, p := range partitions {
		s.must(s.cluster.MoveTopicPartition(p.Topic, p.Partition, int32(i/3)))
	}
	s.victimID = s.cluster.TopicInfo(victim.Topic).TopicID
	s.producer, err = kgo.NewClient(append(login, kgo.SeedBrokers(s.cluster.ListenAddrs()...),
		kgo.Dialer(s.network.DialContext), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.DisableClientMetrics())...)
	s.must(err)
	t.Cleanup(s.close)
	conf := sarama.NewConfig()
	conf.Net.Proxy.Enable, conf.Net.Proxy.Dialer = true, s.Proxy
	s.config = consumer.Config{
		Brokers: s.cluster.ListenAddrs(), Group: group, Topics: []string{"a", "b"}, Sarama: conf,
		Logger: slog.New(slog.NewTextHandler(s, nil)),
	}
	for range 5 {
		s.produce()
	}
	return s
}

func (s *stage) must(err error) {
	s.T.Helper()
	if err != nil {
		s.T.Fatal(err)
	}
}

func (s *stage) close() {
	if s.T.Failed() {
		s.mu.Lock()
		s.T.Logf("the consumer's last lines:\n%s", strings.Join(s.log[max(0, len(s.log)-12):], ""))
		s.mu.Unlock()
	}
	s.SetEdit(nil)
	s.SetOnDial(nil)
	if s.Consumer != nil {
		_ = s.Close()
		<-s.Done
	}
	s.Disconnect()
	s.producer.Close()
	s.cluster.Close()
}

// Write records a line of the consumer's log.
func (s *stage) Write(line []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.log = append(s.log, strings.TrimPrefix(string(line), "time=2000-01-01T"))
	return len(line), nil
}

func events[E consumer.Event](s *stage) []E { return membertest.EventsOf[E](s.Member) }

// start runs the consumer until the end of the test.
func (s *stage) start() {
	s.T.Helper()
	s.Consumer = s.NewConsumer(s.config)
	s.Go(func(ctx context.Context) error { return s.Run(ctx, s.handle) })
}

func (s *stage) handle(_ context.Context, m *consumer.Message) error {
	s.noteHandled(m.At(), m.Offset, m.Value)
	return nil
}

// noteHandled checks a record's value, and notes its offset.
func (s *stage) noteHandled(p strategy.TopicPartition, offset int64, value []byte) {
	if want := fmt.Sprintf("%s@%d", name(p), offset); string(value) != want {
		s.T.Errorf("value = %q, want %q", value, want)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.handled[p] = append(s.handled[p], offset)
}

// produce appends a batch of one record to each partition.
func (s *stage) produce() {
	s.T.Helper()
	var records []*kgo.Record
	for _, p := range partitions {
		value := fmt.Appendf(nil, "%s@%d", name(p), s.end)
		records = append(records, &kgo.Record{Topic: p.Topic, Partition: p.Partition, Key: s.key, Value: value})
	}
	s.must(s.producer.ProduceSync(context.Background(), records...).FirstErr())
	s.end++
}

// produceFor produces records every two seconds, until d has passed or Run
// returns.
func (s *stage) produceFor(d time.Duration) {
	s.T.Helper()
	for until := time.Now().Add(d); time.Now().Before(until) && !s.Ended(); time.Sleep(2 * time.Second) {
		s.produce()
	}
}

// commit commits the same offset for all partitions. Call it before the
// consumer starts.
func (s *stage) commit(offset int64) {
	s.T.Helper()
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = group
	for _, topic := range s.config.Topics {
		req.Topics = append(req.Topics, kmsg.OffsetCommitRequestTopic{
			Topic: topic, TopicID: s.cluster.TopicInfo(topic).TopicID,
			Partitions: []kmsg.OffsetCommitRequestTopicPartition{
				{Partition: 0, Offset: offset, LeaderEpoch: -1}, {Partition: 1, Offset: offset, LeaderEpoch: -1},
			},
		})
	}
	_, err := req.RequestWith(context.Background(), s.producer)
	s.must(err)
	s.first = offset
	if s.committed(victim) != offset {
		s.T.Fatalf("offset %d was not committed", offset)
	}
}

// committed returns the group's offset of a partition, or -1.
func (s *stage) committed(p strategy.TopicPartition) int64 {
	if g := s.cluster.GroupInfo(group); g != nil {
		if c, ok := g.Commits[p.Topic][p.Partition]; ok {
			return c.Offset
		}
	}
	return -1
}

func (s *stage) offsets(p strategy.TopicPartition) []int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.handled[p])
}

// position returns the offset after the last handled record of a partition.
func (s *stage) position(p strategy.TopicPartition) int64 {
	if list := s.offsets(p); len(list) > 0 {
		return list[len(list)-1] + 1
	}
	return s.first
}

// await waits until check returns nil. Run must not return meanwhile.
func (s *stage) await(check func() error) {
	s.T.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(250 * time.Millisecond) {
		err := check()
		switch {
		case s.Ended():
			s.T.Fatalf("Run returned: %v", s.Result())
		case err == nil:
			return
		case time.Now().After(deadline):
			s.T.Fatalf("after %v: %v", patience, err)
		}
	}
}

// caughtUp returns nil if all records are handled and the member is ready.
func (s *stage) caughtUp() error {
	for _, p := range partitions {
		if got := s.position(p); got != s.end {
			return errors.Join(fmt.Errorf("%s is handled up to offset %d of %d", name(p), got, s.end), s.Ready())
		}
	}
	return s.Ready()
}

// settled is like caughtUp, but also requires all records to be committed.
func (s *stage) settled() error {
	if err := s.caughtUp(); err != nil {
		return err
	}
	for _, p := range partitions {
		if got := s.committed(p); got != s.end {
			return fmt.Errorf("%s is committed up to offset %d of %d", name(p), got, s.end)
		}
	}
	return nil
}

// checkRecords checks that every record was handled, in order. Unless repeats
// are allowed, each must have been handled once.
func (s *stage) checkRecords(repeats bool) {
	s.T.Helper()
	for _, p := range partitions {
		got, next := s.offsets(p), s.first
		for _, offset := range got {
			if offset != next && (!repeats || offset > next || offset < s.first) {
				s.T.Errorf("%s: offset %d was handled in place of %d: %v", name(p), offset, next, got)
				break
			}
			next = offset + 1
		}
	}
}

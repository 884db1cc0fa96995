package transact_test

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// copyingTo returns a handler that produces one output record for each input
// record. The change function may modify each output record.
func copyingTo(change func(offset int64, m *sarama.ProducerMessage)) transact.Handler {
	return func(_ context.Context, b *consumer.Batch, o *transact.Output) error {
		for i := range b.Messages {
			m := produced(&b.Messages[i])
			change(b.Messages[i].Offset, m)
			if err := o.Produce(m); err != nil {
				return err
			}
		}
		return nil
	}
}

// pad adds a header of the given size to m.
func pad(m *sarama.ProducerMessage, bytes int) {
	m.Headers = []sarama.RecordHeader{{Key: []byte("pad"), Value: make([]byte, bytes)}}
}

// awaitUnready waits until Ready returns an error that has all the words.
func (r *run) awaitUnready(words ...string) {
	r.T.Helper()
	embeddedtest.Eventually(r.T, "not ready: "+strings.Join(words, ", "), func() bool {
		err := r.Consumer().Ready()
		for _, word := range words {
			if err == nil || !strings.Contains(err.Error(), word) {
				return false
			}
		}
		return true
	})
}

// awaitCaughtUp waits until the session is ready and has no lag.
func (r *run) awaitCaughtUp() {
	r.T.Helper()
	embeddedtest.Eventually(r.T, "ready, without lag", func() bool {
		lag, known := r.Consumer().Lag(strategy.TopicPartition{Topic: in})
		return known && lag == 0 && r.Consumer().Ready() == nil
	})
}

func TestWriteFailsForMissingTopic(t *testing.T) {
	embeddedtest.Virtual(t, testWriteFailsForMissingTopic)
}

func testWriteFailsForMissingTopic(t *testing.T) {
	c := startCluster(t, 1, 10)
	a := start(t, config(c, "a"), copyingTo(func(offset int64, m *sarama.ProducerMessage) {
		if offset == 0 {
			m.Topic = "missing"
		}
	}))
	a.awaitUnready("topic missing", "does not exist")
	stats := a.Consumer().Stats().Partitions[0]
	lag, _ := a.Consumer().Lag(stats.Partition)
	if statsLag, _ := stats.Lag(); lag != 10 || statsLag != 10 {
		t.Errorf("Lag is %d, and %d in Stats; want 10", lag, statsLag)
	}
	if err := c.Create(t.Context(), embedded.Topic{Name: "missing", Partitions: 1}); err != nil {
		t.Fatal(err)
	}
	waitCommitted(t, c, 1, 10)
	a.awaitCaughtUp()
}

func TestWriteFailsUntilBrokerRecovers(t *testing.T) {
	for _, code := range []*kerr.Error{kerr.NotEnoughReplicas, kerr.NotLeaderForPartition} {
		embeddedtest.RunVirtual(t, code.Message, func(t *testing.T) {
			c := startCluster(t, 1, 10)
			answered := answer(t, c, kmsg.Produce, 1<<30, produce(code))
			a := start(t, config(c, "a"), copying)
			a.awaitUnready("topic out", "partition", sarama.KError(code.Code).Error())
			answered.Store(1 << 30)
			waitCommitted(t, c, 1, 10)
			a.awaitCaughtUp()
			once(t, c.Addrs(), c.Config("reader"), map[int32]int{0: 10})
		})
	}
}

func TestWriteFailsWithoutLeader(t *testing.T) {
	embeddedtest.Virtual(t, testWriteFailsWithoutLeader)
}

func testWriteFailsWithoutLeader(t *testing.T) {
	c := startCluster(t, 1, 10)
	healthy, err := sarama.NewClient(c.Addrs(), c.Config("metadata"))
	if err != nil {
		t.Fatal(err)
	}
	defer healthy.Close()
	var brokers []kmsg.MetadataResponseBroker
	for _, b := range healthy.Brokers() {
		host, port, _ := strings.Cut(b.Addr(), ":")
		number, err := strconv.Atoi(port)
		if err != nil {
			t.Fatal(err)
		}
		brokers = append(brokers, kmsg.MetadataResponseBroker{NodeID: b.ID(), Host: host, Port: int32(number)})
	}
	embeddedtest.Control(t, c.Fake(), kmsg.Metadata, func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		topics := r.(*kmsg.MetadataRequest).Topics
		if len(topics) != 1 || topics[0].Topic == nil || *topics[0].Topic != out {
			return nil, nil, false
		}
		resp := r.ResponseKind().(*kmsg.MetadataResponse)
		resp.Brokers = brokers
		partitions := []kmsg.MetadataResponseTopicPartition{
			{Partition: 0, Leader: brokers[0].NodeID},
			{Partition: 1, Leader: -1, ErrorCode: kerr.LeaderNotAvailable.Code},
		}
		resp.Topics = []kmsg.MetadataResponseTopic{{Topic: topics[0].Topic, Partitions: partitions}}
		return resp, nil, true
	})
	cfg := config(c, "a")
	cfg.Consumer.CloseTimeout = time.Second // the final commit cannot succeed, so keep the wait short
	a := start(t, cfg, copyingTo(func(offset int64, m *sarama.ProducerMessage) {
		m.Key = sarama.ByteEncoder{byte(offset)}
	}))
	a.awaitUnready("topic out", "partition 1:", "no leader")
}

func TestNotReadyWhileTransactionHangs(t *testing.T) {
	embeddedtest.Virtual(t, testNotReadyWhileTransactionHangs)
}

func testNotReadyWhileTransactionHangs(t *testing.T) {
	c := startCluster(t, 1, 10)
	cfg := config(c, "a")
	hanging, resume := context.WithCancel(t.Context())
	defer resume()
	cfg.Timeout = time.Second
	a := startWith(t, cfg, copying, func(s *transact.Session) { s.Midway(func() { <-hanging.Done() }) })
	a.awaitUnready("nothing committed", out)
	resume()
	waitCommitted(t, c, 1, 10)
	a.awaitCaughtUp()
}

func TestFatalErrorAbortsTransaction(t *testing.T) {
	embeddedtest.Virtual(t, testFatalErrorAbortsTransaction)
}

func testFatalErrorAbortsTransaction(t *testing.T) {
	c := startCluster(t, 1, 10)
	answer(t, c, kmsg.TxnOffsetCommit, 1, offsetCommit(kerr.GroupAuthorizationFailed))
	a := start(t, config(c, "a"), copying)
	if err := a.Result(); !errors.Is(err, sarama.ErrGroupAuthorizationFailed) {
		t.Fatal(err)
	}
	if err := a.Consumer().Ready(); !errors.Is(err, sarama.ErrGroupAuthorizationFailed) {
		t.Errorf("Ready returns %v", err)
	}
	began := time.Now()
	wantNoOpenTransaction(t, c.Addrs(), c.Config("reader"))
	if took := time.Since(began); took > 8*time.Second {
		t.Errorf("the transaction stayed open for %v", took)
	}
}

// wantNoOpenTransaction waits until a read_committed reader can reach the end of
// the output. The caller must rule out that the transaction timed out.
func wantNoOpenTransaction(t *testing.T, addrs []string, conf *sarama.Config) {
	t.Helper()
	if got := read(t, addrs, conf, sarama.ReadCommitted); len(got) > 0 {
		t.Errorf("a reader saw %d results", len(got))
	}
}

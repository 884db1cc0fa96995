package transact_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// countRequests counts the requests with a key.
func countRequests(c *embedded.Cluster, key kmsg.Key) *atomic.Int64 {
	count := new(atomic.Int64)
	c.Fake().ControlKey(int16(key), func(kmsg.Request) (kmsg.Response, error, bool) {
		count.Add(1)
		return nil, nil, false
	})
	return count
}

// createOutput creates a topic with a max.message.bytes.
func createOutput(t *testing.T, admin sarama.ClusterAdmin, name string, partitions int32, mostBytes int) {
	t.Helper()
	settings := map[string]*string{"max.message.bytes": new(strconv.Itoa(mostBytes))}
	detail := &sarama.TopicDetail{NumPartitions: partitions, ReplicationFactor: 1, ConfigEntries: settings}
	if err := admin.CreateTopic(name, detail, false); err != nil {
		t.Fatalf("CreateTopic(%s) = %v, want no error", name, err)
	}
}

func TestBacklogFitsIntoSmallRequests(t *testing.T) {
	for name, test := range map[string]struct{ topics, records, padding int }{
		"large records":    {topics: 1, records: 40, padding: 104_000},
		"small records":    {topics: 3, records: 4000, padding: 1000},
		"long topic names": {topics: 300, records: 900, padding: 1550},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			const mostBytes = 1_000_000
			c := startCluster(t, 1, 1)
			admin := embeddedtest.Admin(t, c)
			topic := func(n int) string { return fmt.Sprintf("%0249d", n%test.topics) }
			for n := range test.topics {
				createOutput(t, admin, topic(n), 1, 1<<20)
			}
			largest := watchLargestRequest(c, mostBytes)

			start(t, config(c, "a"), func(_ context.Context, _ *consumer.Batch, o *transact.Output) (err error) {
				value := make(sarama.ByteEncoder, test.padding)
				for n := range test.records {
					err = errors.Join(err, o.Produce(&sarama.ProducerMessage{Topic: topic(n), Value: value}))
				}
				return err
			})
			waitCommitted(t, c, 1, 1)

			if got := largest.Load(); got > mostBytes || got < mostBytes/2 {
				t.Errorf("the largest request has %d bytes, want nearly %d", got, mostBytes)
			}
		})
	}
}

// Whatever max.message.bytes is, each record is written once and in order.
func TestLargeBatchIsSplitWithoutAnAbort(t *testing.T) {
	for seed := range uint64(tune.Cases(64)) {
		embeddedtest.RunVirtual(t, strconv.FormatUint(seed, 10), func(t *testing.T) {
			const records = 500
			r := rand.New(rand.NewPCG(seed, 0))
			partitions, mostBytes := 1+r.Int32N(4), 500+r.IntN(20_000)
			c := embeddedtest.Start(t, embedded.Options{Brokers: 2},
				embedded.Topic{Name: in, Partitions: 1, Records: []int{records}})
			createOutput(t, embeddedtest.Admin(t, c), out, partitions, mostBytes)
			producers := countRequests(c, kmsg.InitProducerID)
			cfg := config(c, "a")
			cfg.Consumer.Sarama.Producer.Partitioner = sarama.NewManualPartitioner

			start(t, cfg, copyingTo(func(offset int64, m *sarama.ProducerMessage) {
				m.Partition = int32(offset) * partitions / records
				pad(m, r.IntN(mostBytes-200)>>r.IntN(4))
			}))
			waitCommitted(t, c, 1, records)

			if got := producers.Load(); got != 1 {
				t.Errorf("the session has used %d producers, want 1", got)
			}
			var got, want []string
			for _, m := range readRecords(t, c.Addrs(), c.Config("reader"), sarama.ReadUncommitted) {
				got = append(got, string(m.Value))
			}
			for offset := range records {
				want = append(want, fmt.Sprintf("%s-0@%d", in, offset))
			}
			if !slices.Equal(got, want) {
				t.Errorf("the log has %d records, want each of %d once and in order", len(got), records)
			}
		})
	}
}

func TestRejectedRecordNamesItsInput(t *testing.T) {
	const reason = "Compacted topic cannot accept message without key"
	for name, test := range map[string]struct {
		index     int32
		wantFirst int64
	}{
		"within the batch": {index: 7, wantFirst: 7},
		"after the batch":  {index: 10, wantFirst: 0},
		"negative":         {index: -1, wantFirst: 0},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			c := startCluster(t, 1, 10)
			answer(t, c, kmsg.Produce, 1, func(r kmsg.Request) kmsg.Response {
				response := produce(kerr.InvalidRecord)(r).(*kmsg.ProduceResponse)
				response.Topics[0].Partitions[0].ErrorRecords = []kmsg.ProduceResponseTopicPartitionErrorRecord{
					{RelativeOffset: test.index, ErrorMessage: new(reason)},
				}
				return response
			})
			cfg := config(c, "a")
			cfg.Consumer.Batch.MaxRecords = 1
			cfg.Consumer.Sarama.Producer.Partitioner = sarama.NewManualPartitioner

			err := start(t, cfg, copying).Result()

			failed, ok := errors.AsType[*transact.ProduceError](err)
			if !ok || failed.First != test.wantFirst || !errors.Is(err, sarama.ErrInvalidRecord) {
				t.Errorf("Run() = %v, want ErrInvalidRecord for the input at offset %d", err, test.wantFirst)
			}
			if test.wantFirst > 0 && !strings.Contains(fmt.Sprint(err), reason) {
				t.Errorf("Run() = %v, want the broker's reason", err)
			}
		})
	}
}

func TestMaxRequestSizeLowersTheLimit(t *testing.T) {
	defer func(size int32) { sarama.MaxRequestSize = size }(sarama.MaxRequestSize)
	for _, mostBytes := range []int32{200_000, 4 << 20} {
		sarama.MaxRequestSize = mostBytes
		embeddedtest.RunVirtual(t, strconv.Itoa(int(mostBytes)), func(t *testing.T) {
			const records = 1000
			c := embeddedtest.Start(t, embedded.Options{},
				embedded.Topic{Name: in, Partitions: 1, Records: []int{records}},
				embedded.Topic{Name: out, Partitions: 12})
			largest := watchLargestRequest(c, math.MaxInt)

			a := start(t, config(c, "a"), copyingTo(func(_ int64, m *sarama.ProducerMessage) {
				m.Key = nil
				pad(m, 6000)
			}))
			waitCommitted(t, c, 1, records)
			a.closes()

			if got := int32(largest.Load()); got > mostBytes || got < mostBytes/2 {
				t.Errorf("the largest request has %d bytes, want nearly %d", got, mostBytes)
			}
		})
	}
}

// A broker closes idle connections, which says nothing about its limit.
func TestRequestsStayLargeAfterABrokenConnection(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := embeddedtest.Start(t, embedded.Options{},
			embedded.Topic{Name: in, Partitions: 1, Records: []int{1}}, embedded.Topic{Name: out, Partitions: 12})
		start(t, config(c, "a"), copyingTo(func(_ int64, m *sarama.ProducerMessage) {
			m.Key = nil
			pad(m, 20_000)
		}))
		waitCommitted(t, c, 1, 1)
		embeddedtest.Control(t, c.Fake(), kmsg.Produce, func(r kmsg.Request) (kmsg.Response, error, bool) {
			return nil, io.EOF, r.(*kmsg.ProduceRequest).TransactionID != nil
		})
		producers := countRequests(c, kmsg.InitProducerID)

		embeddedtest.Produce(t, c, in, 0, 400)
		waitCommitted(t, c, 1, 401)

		if got := producers.Load(); got != 0 {
			t.Errorf("the session has made %d new producers, want none", got)
		}
	})
}

// watchLargestRequest keeps the size of the largest Produce request within the
// limit. Like Kafka, it closes the connection after any other.
func watchLargestRequest(c *embedded.Cluster, limit int) *atomic.Int64 {
	largest := new(atomic.Int64)
	c.Fake().ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		size := len(kmsg.NewRequestFormatter().AppendRequest(nil, r, 0))
		if size > limit {
			return nil, io.EOF, true
		}
		largest.Store(max(largest.Load(), int64(size)))
		return nil, nil, false
	})
	return largest
}

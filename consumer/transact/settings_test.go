package transact_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// randomMessages returns messages with null, empty and large fields, and with
// timestamps in no order.
func randomMessages(seed uint64) (messages []*sarama.ProducerMessage) {
	r := rand.New(rand.NewPCG(seed, 0))
	field := func() []byte {
		return [][]byte{nil, {}, fmt.Append(nil, r.Int()), slices.Repeat([]byte("abc"), r.IntN(30_000))}[r.IntN(4)]
	}
	for range 60 {
		m := &sarama.ProducerMessage{
			Topic: out, Key: sarama.StringEncoder(field()), Partition: r.Int32N(2),
			Timestamp: time.Now().Add(-time.Duration(r.Int64N(int64(time.Hour)))),
		}
		if r.IntN(5) > 0 {
			m.Value = sarama.ByteEncoder(field())
		}
		for i := range r.IntN(3) {
			m.Headers = append(m.Headers, sarama.RecordHeader{Key: fmt.Append(nil, "h", i), Value: field()})
		}
		messages = append(messages, m)
	}
	return messages
}

type onSend func(*sarama.ProducerMessage)

func (f onSend) OnSend(m *sarama.ProducerMessage) { f(m) }

// With equal settings, a session must write the records that Sarama's producer
// writes. Its first transaction fails, so no change may be applied twice.
func TestRecordsAreSaramas(t *testing.T) {
	partitioners := []sarama.PartitionerConstructor{
		sarama.NewHashPartitioner, sarama.NewManualPartitioner, sarama.NewReferenceHashPartitioner,
	}
	interceptors := []sarama.ProducerInterceptor{
		onSend(func(*sarama.ProducerMessage) { panic("on purpose") }),
		onSend(func(m *sarama.ProducerMessage) {
			if len(m.Headers) > 0 {
				m.Headers[0].Key = fmt.Append(nil, string(m.Headers[0].Key), "-changed")
			}
			m.Value = sarama.StringEncoder(strconv.Itoa(m.ByteSize(2)))
		}),
	}
	for seed := range uint64(15) {
		embeddedtest.RunVirtual(t, strconv.FormatUint(seed, 10), func(t *testing.T) {
			codec := sarama.CompressionCodec(seed % 5)
			configure := func(conf *sarama.Config) {
				conf.Producer.Compression, conf.Producer.Partitioner = codec, partitioners[seed%3]
				if seed%2 == 0 {
					conf.Producer.CompressionLevel = 3
				}
				if seed%4 == 0 {
					conf.Producer.Interceptors = interceptors
				}
			}
			ours, theirs := randomMessages(seed), randomMessages(seed)

			c := startCluster(t, 1, 1)
			watchBatches(t, c, func(batches []kmsg.RecordBatch) {
				if b := batches[0]; b.ProducerID >= 0 && sarama.CompressionCodec(b.Attributes&7) != codec {
					t.Errorf("a batch has the attributes %b, want the codec %v", b.Attributes, codec)
				}
			})
			answer(t, c, kmsg.EndTxn, 1, endTxn(kerr.UnknownServerError))
			cfg := config(c, "a")
			configure(cfg.Consumer.Sarama)
			a := start(t, cfg, func(_ context.Context, _ *consumer.Batch, o *transact.Output) error {
				return o.Produce(ours...)
			})
			waitCommitted(t, c, 1, 1)
			a.closes()

			reference := startCluster(t, 1, 0)
			conf := reference.Config("sarama")
			configure(conf)
			sendWithSarama(t, reference, conf, theirs)
			if got, want := describeOutput(t, c), describeOutput(t, reference); !slices.Equal(got, want) {
				t.Errorf("the records are\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
		})
	}
}

func sendWithSarama(t *testing.T, c *embedded.Cluster, conf *sarama.Config, messages []*sarama.ProducerMessage) {
	conf.Producer.Return.Successes = true
	conf.Producer.Compression = sarama.CompressionNone // Sarama keeps zstd's encoders across bubbles
	p, err := sarama.NewAsyncProducer(c.Addrs(), conf)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()

	// Close would fail the messages that are still in the input's buffer.
	for _, m := range messages {
		p.Input() <- m
		select {
		case <-p.Successes():
		case err := <-p.Errors():
			t.Fatal(err)
		}
	}
}

func describeOutput(t *testing.T, c *embedded.Cluster) (lines []string) {
	field := func(b []byte) string { return fmt.Sprintf("%.20q/%d/%v", b, len(b), b == nil) }
	for _, m := range readRecords(t, c.Addrs(), c.Config("reader"), sarama.ReadCommitted) {
		words := []string{fmt.Sprint(m.Partition, " ", m.Timestamp.UnixMilli()), field(m.Key), field(m.Value)}
		for _, h := range m.Headers {
			words = append(words, field(h.Key), field(h.Value))
		}
		lines = append(lines, strings.Join(words, " "))
	}
	return lines
}

// watchBatches passes the batches of each Produce request to see.
func watchBatches(t *testing.T, c *embedded.Cluster, see func([]kmsg.RecordBatch)) {
	var seen atomic.Bool
	t.Cleanup(func() {
		if !seen.Load() {
			t.Error("want a Produce request")
		}
	})
	c.Fake().ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		seen.Store(true)
		var batches []kmsg.RecordBatch
		for _, topic := range r.(*kmsg.ProduceRequest).Topics {
			for _, p := range topic.Partitions {
				var b kmsg.RecordBatch
				if err := b.ReadFrom(p.Records); err != nil {
					t.Error(err)
				}
				batches = append(batches, b)
			}
		}
		see(batches)
		return nil, nil, false
	})
}

// Sarama misreads all records of a batch whose base timestamp is negative.
func TestRecordBefore1970SpoilsNoOther(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		want := []int64{time.Date(1969, 7, 20, 20, 17, 0, 0, time.UTC).UnixMilli(), time.Now().UnixMilli(), -2}
		c := startCluster(t, 1, len(want))

		start(t, config(c, "a"), copyingTo(func(offset int64, m *sarama.ProducerMessage) {
			m.Key, m.Timestamp = sarama.StringEncoder("same"), time.UnixMilli(want[offset])
		}))
		waitCommitted(t, c, 1, int64(len(want)))

		var got []int64
		for _, m := range readRecords(t, c.Addrs(), c.Config("reader"), sarama.ReadCommitted) {
			got = append(got, m.Timestamp.UnixMilli())
		}
		if !slices.Equal(got, want) {
			t.Errorf("Sarama reads the timestamps %d, want %d", got, want)
		}
	})
}

func TestLimitsOfARequest(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		const records = 200
		const mostRecords, mostBytes = 7, 1000
		c := startCluster(t, 1, records)
		watchBatches(t, c, func(batches []kmsg.RecordBatch) {
			var sum int32
			for _, b := range batches {
				sum += b.NumRecords
				if b.Length > mostBytes {
					t.Errorf("a batch has %d bytes, want at most %d", b.Length, mostBytes)
				}
			}
			if sum > mostRecords {
				t.Errorf("a request has %d records, want at most %d", sum, mostRecords)
			}
		})
		cfg := config(c, "a")
		settings := &cfg.Consumer.Sarama.Producer
		settings.Flush.MaxMessages, settings.MaxMessageBytes = mostRecords, mostBytes
		start(t, cfg, copyingTo(func(offset int64, m *sarama.ProducerMessage) { pad(m, int(offset)*3) }))
		waitCommitted(t, c, 1, records)
		once(t, c.Addrs(), c.Config("reader"), map[int32]int{0: records})
	})
}

func TestTopicLimitReplacesTheLimitOfABatch(t *testing.T) {
	for name, test := range map[string]struct{ general, ofTopic int }{
		"lower":  {general: 1 << 20, ofTopic: 1000},
		"higher": {general: 200, ofTopic: 1000},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			const records = 50
			c := startCluster(t, 1, records)
			var largest atomic.Int32
			watchBatches(t, c, func(batches []kmsg.RecordBatch) {
				for _, b := range batches {
					largest.Store(max(largest.Load(), b.Length))
				}
			})
			cfg := config(c, "a")
			cfg.Consumer.Sarama.Producer.MaxMessageBytes = test.general
			cfg.Consumer.Sarama.Producer.TopicMaxMessageBytes = map[string]int{out: test.ofTopic}

			start(t, cfg, copyingTo(func(_ int64, m *sarama.ProducerMessage) { pad(m, 250) }))
			waitCommitted(t, c, 1, records)

			if got := int(largest.Load()); got <= test.ofTopic/2 || got > test.ofTopic {
				t.Errorf("the largest batch has %d bytes, want nearly %d", got, test.ofTopic)
			}
		})
	}
}

// A padder is an interceptor that adds so many bytes to each record.
type padder int

func (p padder) OnSend(m *sarama.ProducerMessage) { pad(m, int(p)) }

func TestTooLargeRecordNamesItsLimit(t *testing.T) {
	for name, test := range map[string]struct {
		limited                  string
		byHandler, byInterceptor int
		want                     string
	}{
		"its topic's":          {limited: out, byHandler: 600, want: `Producer.TopicMaxMessageBytes["out"] (500)`},
		"after an interceptor": {limited: out, byInterceptor: 600, want: `Producer.TopicMaxMessageBytes["out"] (500)`},
		"the general one":      {limited: "other", byHandler: 1100, want: "Producer.MaxMessageBytes (1000)"},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			c := startCluster(t, 1, 1)
			cfg := config(c, "a")
			settings := &cfg.Consumer.Sarama.Producer
			settings.MaxMessageBytes = 1000
			settings.TopicMaxMessageBytes = map[string]int{test.limited: 500}
			settings.Interceptors = []sarama.ProducerInterceptor{padder(test.byInterceptor)}

			session := start(t, cfg, copyingTo(func(_ int64, m *sarama.ProducerMessage) { pad(m, test.byHandler) }))
			clear(settings.TopicMaxMessageBytes) // the session has a copy
			err := session.Result()

			if !errors.Is(err, sarama.ErrMessageSizeTooLarge) || !strings.Contains(err.Error(), test.want) {
				t.Errorf("Run() = %v, want ErrMessageSizeTooLarge with %s", err, test.want)
			}
		})
	}
}

func TestNewOutputPartitionsAreUsed(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, 1, 10)
		cfg := config(c, "a")
		cfg.Consumer.Sarama.Producer.Partitioner = sarama.NewRoundRobinPartitioner
		cfg.Consumer.Sarama.Metadata.RefreshFrequency = time.Minute
		start(t, cfg, copying)
		waitCommitted(t, c, 1, 10)

		if err := embeddedtest.Admin(t, c).CreatePartitions(out, 3, nil, false); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		embeddedtest.Produce(t, c, in, 0, 10)
		waitCommitted(t, c, 1, 20)
		records := readRecords(t, c.Addrs(), c.Config("reader"), sarama.ReadCommitted)
		if n := len(records); n != 20 || records[n-1].Partition != 2 {
			t.Errorf("there are %d records, want 20 and some in partition 2", n)
		}
	})
}

// Sarama's Producer.Retry decides how often a batch is sent before its transaction
// is given up.
func TestRetriesOfABatch(t *testing.T) {
	for failures, wantProducers := range map[int]int64{4: 1, 5: 2} {
		embeddedtest.RunVirtual(t, strconv.Itoa(failures), func(t *testing.T) {
			c := startCluster(t, 1, 1)
			answer(t, c, kmsg.Produce, failures, produce(kerr.NotEnoughReplicas))
			var producers, backoffs atomic.Int64
			c.Fake().ControlKey(int16(kmsg.InitProducerID), func(kmsg.Request) (kmsg.Response, error, bool) {
				producers.Add(1)
				return nil, nil, false
			})

			cfg := config(c, "a")
			retry := &cfg.Consumer.Sarama.Producer.Retry
			retry.Max = 4
			retry.BackoffFunc = func(n, most int) time.Duration {
				if want := backoffs.Add(1); int64(n) != want || most != 4 {
					t.Errorf("BackoffFunc got %d and %d, want %d and 4", n, most, want)
				}
				return time.Second
			}
			start(t, cfg, copying)
			waitCommitted(t, c, 1, 1)
			if producers.Load() != wantProducers || backoffs.Load() != 4 {
				t.Errorf("%d producers backed off %d times, want %d and 4",
					producers.Load(), backoffs.Load(), wantProducers)
			}
		})
	}
}

func TestSlowHooksDoNotHoldUpAStop(t *testing.T) {
	slow := func(*sarama.ProducerMessage) { time.Sleep(time.Second) }
	for name, configure := range map[string]func(*sarama.Config){
		"interceptor": func(c *sarama.Config) { c.Producer.Interceptors = []sarama.ProducerInterceptor{onSend(slow)} },
		"partitioner": func(c *sarama.Config) {
			c.Producer.Partitioner = func(string) sarama.Partitioner { return firstPartition(slow) }
		},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			c := startCluster(t, 1, 100)
			cfg := config(c, "a")
			cfg.Consumer.CloseTimeout = 10 * time.Second
			configure(cfg.Consumer.Sarama)
			a := start(t, cfg, copying)
			time.Sleep(10 * time.Second)

			began := time.Now()
			a.Stop()
			err := a.Result()
			took := time.Since(began)
			if took > cfg.Consumer.CloseTimeout || !errors.As(err, new(*callbacks.CommitError)) {
				t.Errorf("Run returned %v after %v, want a CommitError within CloseTimeout", err, took)
			}
		})
	}
}

// firstPartition is a partitioner that calls itself for each message.
type firstPartition func(*sarama.ProducerMessage)

func (firstPartition) RequiresConsistency() bool { return true }

func (f firstPartition) Partition(m *sarama.ProducerMessage, _ int32) (int32, error) {
	f(m)
	return 0, nil
}

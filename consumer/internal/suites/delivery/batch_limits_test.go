package delivery

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

// A batchMember is a member that reads orders-0 with batch limits.
type batchMember struct {
	*member
	cluster *embedded.Cluster
}

// startBatches starts a member that records each batch's offset range, such as
// "0-400". The handler fails for a batch that contains one of the bad offsets.
// startBatches returns when the existing records have been fetched.
func startBatches(t *testing.T, records int, configure func(*consumer.Config), bad ...int64) *batchMember {
	t.Helper()
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{records}})
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.HeartbeatInterval = time.Second
	cfg.TopicInterval = time.Minute
	configure(&cfg)

	m := newMember(t, "a", cfg)
	m.Go(func(ctx context.Context) error {
		return m.RunBatches(ctx, func(_ context.Context, b *consumer.Batch) error {
			first, next := b.Offsets()
			if int(next-first) != len(b.Messages) {
				t.Errorf("batch %d-%d has %d records, want %d", first, next, len(b.Messages), next-first)
			}
			if slices.ContainsFunc(bad, func(offset int64) bool { return first <= offset && offset < next }) {
				return errBadRecord
			}
			m.Update(func() { m.Records = append(m.Records, fmt.Sprintf("%d-%d", first, next)) })
			return nil
		})
	})
	t.Cleanup(func() { _ = m.Close() })

	m.Polls("the first fetch", func() bool {
		_, known := m.Lag(at(0))
		return known
	})
	return &batchMember{member: m, cluster: cluster}
}

func limitBatches(records int, wait time.Duration) func(*consumer.Config) {
	return func(cfg *consumer.Config) { cfg.Batch = consumer.BatchLimits{MaxRecords: records, MaxWait: wait} }
}

// produce appends records, and gives the member a second to fetch them.
func (m *batchMember) produce(records int) {
	embeddedtest.Produce(m.T, m.cluster, "orders", 0, records)
	time.Sleep(time.Second)
}

// wantBatches waits for the given batches, and checks that there are no others.
func (m *batchMember) wantBatches(want ...string) {
	m.T.Helper()
	m.WaitRecords(len(want))
	if got := m.Handled(); !slices.Equal(got, want) {
		m.T.Fatalf("batches = %q, want %q", got, want)
	}
}

func TestBatchSizes(t *testing.T) {
	tests := map[string]struct {
		maxRecords int
		maxWait    time.Duration
		want       []string
	}{
		"default":           {want: []string{"0-400", "400-800", "800-900"}},
		"below the default": {maxRecords: 350, want: []string{"0-350", "350-700", "700-900"}},
		"above the default": {maxRecords: 850, want: []string{"0-850", "850-900"}},
		"only MaxWait":      {maxWait: time.Second, want: []string{"0-400", "400-800", "800-900"}},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			m := startBatches(t, 900, limitBatches(test.maxRecords, test.maxWait))

			m.wantBatches(test.want...)
		})
	}
}

func TestBatchIsDeliveredWhenFullOrDue(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		m := startBatches(t, 4, limitBatches(10, 20*time.Second))

		// Eight records do not fill the batch.
		m.produce(4)
		m.wantBatches()

		// Twelve do, and MaxWait begins for the two that are left over.
		began := time.Now()
		m.produce(4)
		m.wantBatches("0-10")

		// A new record does not restart the MaxWait timer.
		m.produce(1)
		m.wantBatches("0-10", "10-13")
		if took := time.Since(began); took < 20*time.Second || took > 20*time.Second+time.Second/2 {
			t.Errorf("the second batch came after %v, want 20s", took)
		}
	})
}

func TestRecordsOfAWaitingBatchAreNotProcessed(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		m := startBatches(t, 12, func(cfg *consumer.Config) {
			limitBatches(10, time.Hour)(cfg)
			cfg.StuckAfter = time.Second
		})

		// Five records wait for longer than StuckAfter.
		m.produce(3)
		time.Sleep(2 * time.Second)

		stats := m.Stats().Partitions[0]
		wantPosition(m.member, 10)
		if stats.Committed != 10 {
			t.Errorf("Committed = %d, want 10", stats.Committed)
		}
		if lag, _ := stats.Lag(); lag != 5 {
			t.Errorf("Lag() = %d, want 5", lag)
		}
		if err := m.Ready(); err != nil {
			t.Errorf("Ready() = %v, want nil", err)
		}

		// Close neither waits for the batch nor delivers it.
		apitest.TakesAtMost(t, time.Second, "Close", m.Closes)
		m.wantBatches("0-10")
		apitest.ExpectResumption(t, m.cluster, 1, "orders-0@10")
	})
}

func TestPauseHoldsAWaitingBatch(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		m := startBatches(t, 4, limitBatches(5, time.Hour))

		if err := m.Pause(at(0)); err != nil {
			t.Fatal(err)
		}
		m.produce(6)
		m.wantBatches()

		if err := m.Resume(at(0)); err != nil {
			t.Fatal(err)
		}
		m.wantBatches("0-5", "5-10")
	})
}

func TestSeekDiscardsAWaitingBatch(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		m := startBatches(t, 4, limitBatches(5, time.Hour))

		if err := m.Seek(at(0), apitest.FromOffset(2)); err != nil {
			t.Fatal(err)
		}
		m.produce(3)

		m.wantBatches("2-7")
	})
}

func TestFailedBatchOfSeveralFetchesIsSplit(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		const badOffset = 5
		m := startBatches(t, 3, func(cfg *consumer.Config) {
			limitBatches(8, time.Hour)(cfg)
			cfg.Failure.Then = consumer.ThenSkip
		}, badOffset)

		m.produce(5)

		m.wantBatches("0-4", "4-5", "6-8")
	})
}

func TestStalledFetchResumesAfterABatch(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var network *faultnet.Proxy
		m := startBatches(t, 3, func(cfg *consumer.Config) {
			limitBatches(10, time.Hour)(cfg)
			cfg.StalledAfter = 800 * time.Millisecond
			network = faultnet.Through(cfg.Sarama)
		})
		m.produce(3)

		// The fetch stalls, and the waiting batch is delivered before it is
		// full.
		network.Mute(false)
		m.wantBatches("0-6")

		m.produce(10)
		m.wantBatches("0-6", "6-16")
	})
}

func TestBatchesFitPartitionBuffer(t *testing.T) {
	embeddedtest.RunVirtual(t, "a full buffer ends the wait", func(t *testing.T) {
		m := startBatches(t, 0, func(cfg *consumer.Config) {
			limitBatches(1000, time.Hour)(cfg)
			cfg.PartitionBuffer = 8 << 10
		})

		value := sarama.ByteEncoder(make([]byte, 1<<10))
		for range 10 {
			message := &sarama.ProducerMessage{Topic: "orders", Value: value}
			embeddedtest.Send(t, m.cluster.Addrs(), m.cluster.Config("producer"), message)
		}
		m.WaitRecords(1)

		if first := m.Handled()[0]; first < "0-2" || first > "0-8" {
			t.Errorf("first batch = %s, want 2 to 8 records", first)
		}
	})

	embeddedtest.RunVirtual(t, "delivered records free their space", func(t *testing.T) {
		m := startBatches(t, 1, func(cfg *consumer.Config) {
			limitBatches(20, time.Hour)(cfg)
			cfg.PartitionBuffer = 8 << 10
		})

		var want []string
		for first := 0; first < 400; first += 20 {
			m.produce(20) // one record is always left over
			want = append(want, fmt.Sprintf("%d-%d", first, first+20))
		}

		m.wantBatches(want...)
	})
}

func TestReaderAppliesBatchLimits(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{3}})
		cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders", To: apitest.ToOffset(12)})
		cfg.Batch = consumer.BatchLimits{MaxRecords: 5, MaxWait: time.Hour}
		r := apitest.NewReading(t, cfg)

		const refusal = "applies only to RunBatches"
		if err := r.Run(t.Context(), acceptAll); !errorContains(err, refusal) {
			t.Fatalf("Run() = %v, want an error with %q", err, refusal)
		}

		var sizes []int
		r.Go(func(context.Context) error {
			return r.RunBatches(t.Context(), func(_ context.Context, b *consumer.Batch) error {
				sizes = append(sizes, len(b.Messages))
				return nil
			})
		})
		time.Sleep(time.Second)
		embeddedtest.Produce(t, cluster, "orders", 0, 3)
		r.Awaits("the reader has caught up while a record waits", r.CaughtUp)
		embeddedtest.Produce(t, cluster, "orders", 0, 7)

		// The end of the range ends the wait of the last batch.
		if err := r.Result(); err != nil {
			t.Errorf("RunBatches() = %v, want nil", err)
		}
		if want := []int{5, 5, 2}; !slices.Equal(sizes, want) {
			t.Errorf("batch sizes = %v, want %v", sizes, want)
		}
	})
}

func TestBatchLimitsNeedRunBatches(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cfg := config([]string{embeddedtest.Nobody(t)}, "g", "orders")
		cfg.Batch.MaxRecords = 10

		_, pollErr := newMember(t, "a", cfg).Poll(t.Context(), 1)
		runErr := start(t, "b", cfg, nil).Result()

		const want = "applies only to RunBatches"
		for call, err := range map[string]error{"Poll": pollErr, "Run": runErr} {
			if !errorContains(err, want) {
				t.Errorf("%s() = %v, want an error with %q", call, err, want)
			}
		}
	})
}

func TestNegativeBatchLimitsAreRefused(t *testing.T) {
	for _, limits := range []consumer.BatchLimits{{MaxRecords: -1}, {MaxWait: -1}} {
		_, memberErr := consumer.New(consumer.Config{Batch: limits})
		_, readerErr := consumer.NewReader(consumer.ReaderConfig{Batch: limits})

		const want = "invalid Batch.MaxRecords"
		for call, err := range map[string]error{"New": memberErr, "NewReader": readerErr} {
			if !errorContains(err, want) {
				t.Errorf("%s(%+v) = %v, want an error with %q", call, limits, err, want)
			}
		}
	}
}

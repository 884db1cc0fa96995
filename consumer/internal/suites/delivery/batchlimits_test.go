package delivery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/strategy"
)

// A batchRun is a member that reads one partition with batch limits.
type batchRun struct {
	*member
	cluster *embedded.Cluster
	at      strategy.TopicPartition
}

// startBatches starts a member that records each batch's offset range, such as
// "0-400". The handler fails for a batch that contains one of the bad offsets.
// startBatches returns when the existing records have been fetched.
func startBatches(t *testing.T, records int, change func(*consumer.Config), bad ...int64) *batchRun {
	t.Helper()
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{records}})
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.HeartbeatInterval, cfg.TopicInterval = time.Second, time.Minute
	change(&cfg)
	m := newMember(t, "a", cfg)
	m.Go(func(ctx context.Context) error {
		return m.RunBatches(ctx, func(_ context.Context, b *consumer.Batch) error {
			first, next := b.Offsets()
			if int(next-first) != len(b.Messages) {
				t.Errorf("batch %d-%d has %d records", first, next, len(b.Messages))
			}
			if slices.ContainsFunc(bad, func(o int64) bool { return first <= o && o < next }) {
				return errors.New("bad record")
			}
			m.Update(func() { m.Records = append(m.Records, fmt.Sprintf("%d-%d", first, next)) })
			return nil
		})
	})
	t.Cleanup(func() { _ = m.Close() })
	r := &batchRun{m, cluster, strategy.TopicPartition{Topic: "orders"}}
	m.Polls("the first fetch", func() bool { _, known := m.Lag(r.at); return known })
	return r
}

func limitBatches(records int, wait time.Duration) func(*consumer.Config) {
	return func(cfg *consumer.Config) { cfg.Batch = consumer.BatchLimits{MaxRecords: records, MaxWait: wait} }
}

// produce appends records, and gives the member time to fetch them.
func (r *batchRun) produce(records int) {
	embeddedtest.Produce(r.T, r.cluster, "orders", 0, records)
	time.Sleep(time.Second)
}

func (r *batchRun) expect(batches ...string) {
	r.T.Helper()
	r.WaitRecords(len(batches))
	if got := r.Handled(); !slices.Equal(got, batches) {
		r.T.Fatalf("batches %q, want %q", got, batches)
	}
}

func TestBatchSizes(t *testing.T) {
	for name, test := range map[string]struct {
		limits func(*consumer.Config)
		want   []string
	}{
		"default": {limitBatches(0, 0), []string{"0-400", "400-800", "800-900"}},
		"small":   {limitBatches(350, 0), []string{"0-350", "350-700", "700-900"}},
		"large":   {limitBatches(850, 0), []string{"0-850", "850-900"}},
		"wait":    {limitBatches(0, time.Second), []string{"0-400", "400-800", "800-900"}},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) { startBatches(t, 900, test.limits).expect(test.want...) })
	}
}

func TestBatchIsDeliveredWhenFullOrDue(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		r := startBatches(t, 4, limitBatches(10, 20*time.Second))
		r.produce(4)
		r.expect()
		began := time.Now()
		r.produce(4)
		r.expect("0-10")
		r.produce(1) // a new record does not restart the MaxWait timer
		r.expect("0-10", "10-13")
		if took := time.Since(began); took < 20*time.Second || took > 20*time.Second+time.Second/2 {
			t.Errorf("the second batch came after %v, want 20s", took)
		}
	})
}

func TestWaitingRecordsAreNotProcessed(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		r := startBatches(t, 12, func(cfg *consumer.Config) {
			limitBatches(10, time.Hour)(cfg)
			cfg.StuckAfter = time.Second
		})
		r.produce(3)
		time.Sleep(2 * time.Second)
		s := r.Stats().Partitions[0]
		lag, _ := s.Lag()
		if position, _ := r.Position(r.at); position != 10 || s.Committed != 10 || lag != 5 || r.Ready() != nil {
			t.Errorf("position %d, committed %d, lag %d, ready: %v", position, s.Committed, lag, r.Ready())
		}
		began := time.Now()
		r.Closes()
		if time.Since(began) > time.Second {
			t.Errorf("Close took %v", time.Since(began))
		}
		r.expect("0-10")
		apitest.ExpectNextMemberBegins(t, r.cluster, "orders-0@10")
	})
}

func TestPauseHoldsAWaitingBatch(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		r := startBatches(t, 4, limitBatches(5, time.Hour))
		if err := r.Pause(r.at); err != nil {
			t.Fatal(err)
		}
		r.produce(6)
		r.expect()
		if err := r.Resume(r.at); err != nil {
			t.Fatal(err)
		}
		r.expect("0-5", "5-10")
	})
}

func TestSeekDropsAWaitingBatch(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		r := startBatches(t, 4, limitBatches(5, time.Hour))
		if err := r.Seek(r.at, apitest.FromOffset(2)); err != nil {
			t.Fatal(err)
		}
		r.produce(3)
		r.expect("2-7")
	})
}

func TestBatchOfSeveralFetchesIsSplit(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		r := startBatches(t, 3, func(cfg *consumer.Config) {
			limitBatches(8, time.Hour)(cfg)
			cfg.Failure.Then = consumer.ThenSkip
		}, 5)
		r.produce(5)
		r.expect("0-4", "4-5", "6-8")
	})
}

func TestStalledFetchResumesAfterABatch(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var network *faultnet.Proxy
		r := startBatches(t, 3, func(cfg *consumer.Config) {
			limitBatches(10, time.Hour)(cfg)
			cfg.StalledAfter = 800 * time.Millisecond
			network = faultnet.Through(cfg.Sarama)
		})
		r.produce(3)
		network.Mute(false)
		r.expect("0-6")
		r.produce(10)
		r.expect("0-6", "6-16")
	})
}

func TestBatchesFitPartitionBuffer(t *testing.T) {
	send := func(r *batchRun, requests int) {
		value := sarama.ByteEncoder(make([]byte, 1<<10))
		for range requests {
			message := &sarama.ProducerMessage{Topic: "orders", Value: value}
			embeddedtest.Send(r.T, r.cluster.Addrs(), r.cluster.Config("producer"), message)
		}
	}
	embeddedtest.RunVirtual(t, "a full buffer ends the wait", func(t *testing.T) {
		r := startBatches(t, 0, func(cfg *consumer.Config) {
			limitBatches(1000, time.Hour)(cfg)
			cfg.PartitionBuffer = 8 << 10
		})
		send(r, 10)
		r.WaitRecords(1)
		if first := r.Handled()[0]; first < "0-2" || first > "0-8" {
			t.Errorf("the first batch is %s, want 2 to 8 records", first)
		}
	})
	embeddedtest.RunVirtual(t, "delivered records free their space", func(t *testing.T) {
		r := startBatches(t, 1, func(cfg *consumer.Config) {
			limitBatches(20, time.Hour)(cfg)
			cfg.PartitionBuffer = 8 << 10
		})
		var want []string
		for first := 0; first < 400; first += 20 {
			r.produce(20) // one record is always left over
			want = append(want, fmt.Sprintf("%d-%d", first, first+20))
		}
		r.expect(want...)
	})
}

func TestReaderBatchLimits(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{3}})
		cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders", To: apitest.ToOffset(12)})
		cfg.Batch = consumer.BatchLimits{MaxRecords: 5, MaxWait: time.Hour}
		r := apitest.NewReading(t, cfg)
		if err := r.Run(t.Context(), func(context.Context, *consumer.Message) error { return nil }); err == nil ||
			!strings.Contains(err.Error(), "applies only to RunBatches") {
			t.Fatalf("Run returned %v", err)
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
		embeddedtest.Eventually(t, "catching up while a record waits", r.CaughtUp)
		embeddedtest.Produce(t, cluster, "orders", 0, 7)
		if err := r.Result(); err != nil || !slices.Equal(sizes, []int{5, 5, 2}) {
			t.Errorf("RunBatches returned %v after batches of %v", err, sizes)
		}
	})
}

func TestBatchLimitsNeedRunBatches(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cfg := config([]string{embeddedtest.Nobody(t)}, "g", "orders")
		cfg.Batch.MaxRecords = 10
		_, polled := newMember(t, "a", cfg).Poll(t.Context(), 1)
		for _, err := range []error{
			polled,
			start(t, "b", cfg, nil).Result(),
			consumer.SaramaHandler(apitest.ClaimFunc(nil)).Run(t.Context(), newMember(t, "c", cfg).Consumer),
		} {
			if !strings.Contains(fmt.Sprint(err), "applies only to RunBatches") {
				t.Errorf("got %v", err)
			}
		}
	})
}

func TestNegativeBatchLimits(t *testing.T) {
	for _, limits := range []consumer.BatchLimits{{MaxRecords: -1}, {MaxWait: -1}} {
		_, member := consumer.New(consumer.Config{Batch: limits})
		_, reader := consumer.NewReader(consumer.ReaderConfig{Batch: limits})
		for _, err := range []error{member, reader} {
			if !strings.Contains(fmt.Sprint(err), "invalid Batch.MaxRecords") {
				t.Errorf("%+v: %v", limits, err)
			}
		}
	}
}

package delivery

import (
	"context"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestWorkersRefuseWrongConfigurations(t *testing.T) {
	t.Parallel()
	key := func(*consumer.Message) []byte { return nil }
	byError := map[string]consumer.Config{
		"Workers is -1":             {Workers: -1},
		"MaxPending is -1":          {Workers: 1, Parallel: consumer.Parallel{MaxPending: -1}},
		"both Key and Unordered":    {Workers: 1, Parallel: consumer.Parallel{Key: key, Unordered: true}},
		"no effect without Workers": {Parallel: consumer.Parallel{Unordered: true}},
		"with CommitManual":         {Workers: 1, Commits: consumer.CommitManual},
		"with sqlstate":             {Workers: 1, Callbacks: new(sqlstate.Member)},
	}

	for want, cfg := range byError {
		if _, err := consumer.New(cfg); !errorContains(err, want) {
			t.Errorf("New() = %v, want an error with %q", err, want)
		}
	}
}

func TestTransactRefusesWorkers(t *testing.T) {
	t.Parallel()

	_, err := transact.New(transact.Config{Consumer: consumer.Config{Workers: 1}})

	if want := "Consumer.Workers is not supported"; !errorContains(err, want) {
		t.Errorf("transact.New() = %v, want an error with %q", err, want)
	}
}

func TestWorkersNeedRun(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cfg := config([]string{embeddedtest.Nobody(t)}, "g", "orders")
		cfg.Workers = 2
		c := newMember(t, "a", cfg).Consumer

		_, pollErr := c.Poll(t.Context(), 1)
		batchErr := c.RunBatches(t.Context(), func(context.Context, *consumer.Batch) error { return nil })

		const want = "Workers works only with Run"
		results := map[string]error{"Poll": pollErr, "RunBatches": batchErr}
		for call, err := range results {
			if !errorContains(err, want) {
				t.Errorf("%s() = %v, want an error with %q", call, err, want)
			}
		}
	})
}

func TestWorkersOrderByTheRecordKey(t *testing.T) {
	t.Parallel()
	// The first two pairs have equal keys. A nil key is no key.
	keys := [][]byte{[]byte("a"), []byte("a"), {}, {}, nil, nil}
	tests := map[string]struct {
		unordered bool
		wantCalls int32
	}{
		"by key":    {wantCalls: 4},
		"unordered": {unordered: true, wantCalls: 6},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
			for _, key := range keys {
				embeddedtest.Send(t, cluster.Addrs(), embeddedtest.NewConfig(), &sarama.ProducerMessage{
					Topic: "orders", Key: sarama.ByteEncoder(key),
					Headers: []sarama.RecordHeader{{Key: []byte("h"), Value: []byte("v")}},
				})
			}
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.Workers = 8
			cfg.Parallel.Unordered = test.unordered

			var calls atomic.Int32
			release := make(chan struct{})
			a := start(t, "a", cfg, func(_ context.Context, m *consumer.Message) error {
				if h := m.Headers(); len(h) != 1 || string(h[0].Key)+string(h[0].Value) != "hv" {
					t.Errorf("Headers() at offset %d = %v, want only h=v", m.Offset, h)
				}
				calls.Add(1)
				<-release
				return nil
			})
			a.Polls("the first call", func() bool { return calls.Load() > 0 })
			time.Sleep(time.Second) // time for all other calls to begin

			if got := calls.Load(); got != test.wantCalls {
				t.Errorf("%d calls run at once, want %d", got, test.wantCalls)
			}

			close(release)
			apitest.OnceEach(t, len(keys), a)
			a.Closes()
		})
	}
}

// A message that a handler keeps stays as it is, and holds no other record in
// memory.
func TestWorkersKeepMessagesApart(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		const records = 200
		value := func(offset int) string { return strings.Repeat(strconv.Itoa(offset), 32) }
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		var written []*sarama.ProducerMessage
		for i := range records {
			written = append(written, &sarama.ProducerMessage{
				Topic: "orders", Key: sarama.StringEncoder("k"), Value: sarama.StringEncoder(value(i)),
			})
		}
		embeddedtest.Send(t, cluster.Addrs(), embeddedtest.NewConfig(), written...)
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Workers = 4

		var kept *consumer.Message
		var messages []weak.Pointer[consumer.Message]
		var values []weak.Pointer[byte]
		a := start(t, "a", cfg, func(_ context.Context, m *consumer.Message) error {
			if m.Offset == 0 {
				kept = m
			} else {
				messages = append(messages, weak.Make(m))
				values = append(values, weak.Make(&m.Value[0]))
			}
			return nil
		})
		apitest.OnceEach(t, records, a)
		synctest.Wait()
		runtime.GC()

		for i := range messages {
			if messages[i].Value() != nil || values[i].Value() != nil {
				t.Fatalf("the record at offset %d has survived a collection, want it freed", i+1)
			}
		}
		if kept.Offset != 0 || kept.Topic != "orders" || string(kept.Key) != "k" || string(kept.Value) != value(0) {
			t.Errorf("the kept message is %+v, want the first record", kept)
		}
		a.Closes()
	})
}

package delivery

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	txn "github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestWorkersRefuseWrongConfigurations(t *testing.T) {
	t.Parallel()
	key := func(*consumer.Message) []byte { return nil }
	for want, cfg := range map[string]consumer.Config{
		"Workers is -1":             {Workers: -1},
		"MaxPending is -1":          {Workers: 1, Parallel: consumer.Parallel{MaxPending: -1}},
		"both Key and Unordered":    {Workers: 1, Parallel: consumer.Parallel{Key: key, Unordered: true}},
		"no effect without Workers": {Parallel: consumer.Parallel{Unordered: true}},
		"with CommitManual":         {Workers: 1, Commits: consumer.CommitManual},
		"with sqlstate":             {Workers: 1, Callbacks: new(sqlstate.Member)},
	} {
		if _, err := consumer.New(cfg); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("New returned %v, want %q", err, want)
		}
	}
	_, err := txn.New(txn.Config{Consumer: consumer.Config{Workers: 1}})
	if !strings.Contains(fmt.Sprint(err), "Consumer.Workers is not supported") {
		t.Errorf("transact.New returned %v", err)
	}
}

func TestWorkersNeedRun(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cfg := config([]string{embeddedtest.Nobody(t)}, "g", "orders")
		cfg.Workers = 2
		c := newMember(t, "a", cfg).Consumer
		_, polled := c.Poll(t.Context(), 1)
		for name, err := range map[string]error{
			"Poll":          polled,
			"RunBatches":    c.RunBatches(t.Context(), func(context.Context, *consumer.Batch) error { return nil }),
			"SaramaHandler": consumer.SaramaHandler(struct{ sarama.ConsumerGroupHandler }{}).Run(t.Context(), c),
		} {
			if !strings.Contains(fmt.Sprint(err), "Workers works only with Run") {
				t.Errorf("%s returned %v", name, err)
			}
		}
	})
}

func TestWorkersOrderByTheRecordKey(t *testing.T) {
	t.Parallel()
	for unordered, want := range map[bool]int32{false: 4, true: 6} {
		embeddedtest.RunVirtual(t, fmt.Sprint("unordered=", unordered), func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
			for _, key := range [][]byte{[]byte("a"), []byte("a"), {}, {}, nil, nil} {
				embeddedtest.Send(t, cluster.Addrs(), embeddedtest.NewConfig(), &sarama.ProducerMessage{
					Topic: "orders", Key: sarama.ByteEncoder(key),
					Headers: []sarama.RecordHeader{{Key: []byte("h"), Value: []byte("v")}},
				})
			}
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.Workers, cfg.Parallel.Unordered = 8, unordered
			var begun atomic.Int32
			release := make(chan struct{})
			a := start(t, "a", cfg, func(_ context.Context, m *consumer.Message) error {
				if h := m.Headers(); len(h) != 1 || string(h[0].Key)+string(h[0].Value) != "hv" {
					t.Errorf("offset %d has the headers %v", m.Offset, h)
				}
				begun.Add(1)
				<-release
				return nil
			})
			a.Polls("the first call", func() bool { return begun.Load() > 0 })
			time.Sleep(time.Second)
			if begun.Load() != want {
				t.Errorf("%d calls run at once, want %d", begun.Load(), want)
			}
			close(release)
			apitest.OnceEach(t, 6, a)
			a.Closes()
		})
	}
}

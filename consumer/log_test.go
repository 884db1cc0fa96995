package consumer_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func logTo(cfg *consumer.Config) *logged {
	l := &logged{}
	cfg.Logger = slog.New(slog.NewTextHandler(l, nil))
	return l
}

func TestLogFollowsAMember(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		addrs := startCluster(t, embedded.Topic{Name: "orders", Partitions: 6}).Addrs()
		cfg := config(addrs, "g", "orders")
		cfg.Start = callbacks.Start{From: callbacks.FromLatest}
		log := logTo(&cfg)
		a := start(t, "a", cfg, nil)
		a.WaitOwned(6)
		start(t, "b", config(addrs, "g", "orders"), nil).WaitOwned(3)
		a.closes()
		const member = ` group=g member=\S{10,} `
		log.HasInOrder(t,
			`"rebalance began" group=g generation=-1 reason="joining for the first time" member=none`,
			`"partitions assigned"`+member+`generation=1 partitions=orders:0-5\n`,
			`"no committed offset; using the default start" group=g partitions=orders:0-5 start=latest\n`,
			`"rebalance ended"`+member+`generation=1 .* took=\S+ owned=orders:0-5\n`,
			`"rebalance ended"`+member+`generation=2 .* owned=orders:0-5 handing_over=orders:[\d,-]+\n`,
			`"partitions revoked"`+member+`generation=2 partitions=orders:[\d,-]+\n`,
			`"shutting down"`+member+`reason=closed\n`,
			`"partitions revoked"`+member+`generation=\d partitions=orders:[\d,-]+\n`,
			`"left the group" group=g member=\S{10,}\n`,
		)
	})
}

// If the first connection fails, a warning names the likely cause long before
// Run gives up.
func TestFirstConnectionIsLogged(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		sasl, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("PLAIN", "user", "secret"),
			kfake.ListenFn(embeddedtest.ListenInMemory))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(sasl.Close)
		for addr, want := range map[string]string{
			embeddedtest.Nobody(t): "connection refused",
			sasl.ListenAddrs()[0]:  "may require SASL",
		} {
			cfg := config([]string{addr}, "g", "orders")
			log := logTo(&cfg)
			a := start(t, "a", cfg, nil)
			a.polls("a warning", func() bool { return strings.Contains(log.String(), "retrying") })
			log.HasInOrder(t, `WARN msg="connecting to the brokers failed; retrying".*`+want)
			if a.Ended() || strings.Contains(log.String(), "TLS") {
				t.Errorf("Run has returned, or TLS is blamed:\n%s", log)
			}
		}
	})
}

func TestConnectErrorBeginsWithItsCause(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cfg := config([]string{embeddedtest.Nobody(t)}, "g", "orders")
		cfg.Sarama = embeddedtest.NewConfig()
		cfg.Sarama.Metadata.Timeout = 200 * time.Millisecond
		err := start(t, "a", cfg, nil).Result()
		if text := err.Error(); !errors.Is(err, context.DeadlineExceeded) ||
			strings.Index(text, "deadline exceeded") < strings.Index(text, "connecting to broker") {
			t.Errorf("Run returned %v", err)
		}
	})
}

// A lineCounter counts log lines by message.
type lineCounter struct {
	mu    sync.Mutex
	lines map[string]int
}

func (*lineCounter) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelInfo }
func (c *lineCounter) WithAttrs([]slog.Attr) slog.Handler         { return c }
func (c *lineCounter) WithGroup(string) slog.Handler              { return c }

func (c *lineCounter) Handle(_ context.Context, r slog.Record) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lines[r.Message]++
	return nil
}

// During an error that lasts two minutes, requests and log lines stay rare.
func TestPersistentErrorsBackOff(t *testing.T) {
	tune.Slow(t)
	for _, c := range []struct {
		key    kmsg.Key
		err    *kerr.Error // nil closes the connection
		reader bool
		most   int // the limit for requests with this key, and also for Metadata requests
	}{
		{kmsg.Metadata, nil, false, 400},
		{kmsg.Metadata, nil, true, 400},
		{kmsg.ListOffsets, kerr.NotLeaderForPartition, true, 300},
		{kmsg.Fetch, kerr.NotLeaderForPartition, false, 400}, // 240 of the fetches are for the healthy topic
		{kmsg.Fetch, kerr.KafkaStorageError, true, 300},
		{kmsg.OffsetFetch, kerr.CoordinatorLoadInProgress, false, 200},
		{kmsg.OffsetFetch, kerr.UnstableOffsetCommit, false, 300},
		{kmsg.OffsetFetch, kerr.UnstableOffsetCommit, true, 300},
		{kmsg.Heartbeat, kerr.CoordinatorLoadInProgress, false, 200},
		{kmsg.Heartbeat, kerr.UnknownServerError, false, 300}, // each attempt checks two new connections
		{kmsg.OffsetCommit, kerr.TopicAuthorizationFailed, false, 200},
	} {
		name := c.key.Name() + map[bool]string{true: " of a reader"}[c.reader]
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster, cfg := heldGroup(t)
			topic := "held"
			if c.key == kmsg.Heartbeat { // it names no topic
				c.key, topic = keyFor(t, c.key), ""
			}
			fault := kfake.Fault{Keys: []kmsg.Key{c.key}, Topic: topic, Err: c.err, Count: -1}
			log := &lineCounter{lines: map[string]int{}}
			cfg.Logger = slog.New(log)
			cfg.TopicInterval = 0
			cfg.CommitInterval = 0
			cfg.HeartbeatInterval = 0
			var mu sync.Mutex
			sent := map[kmsg.Key]int{}
			cluster.Fake().Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
				cluster.Fake().KeepControl()
				mu.Lock()
				defer mu.Unlock()
				key := kmsg.Key(r.Key())
				sent[key]++
				if key == c.key && c.err == nil && sent[key] > 3 {
					return nil, errors.New("closed"), true
				}
				return nil, nil, false
			})
			if c.err != nil {
				embeddedtest.Inject(t, cluster.Fake(), fault)
			}
			if c.reader {
				startHeldReader(t, cfg, consumer.Range{Topic: "held"})
			} else {
				start(t, "a", cfg, nil)
			}
			time.Sleep(2 * time.Minute)
			mu.Lock()
			defer mu.Unlock()
			log.mu.Lock()
			defer log.mu.Unlock()
			t.Logf("%d requests, %d for metadata; %v", sent[c.key], sent[kmsg.Metadata], log.lines)
			if max(sent[c.key], sent[kmsg.Metadata]) > c.most {
				t.Errorf("want at most %d requests", c.most)
			}
			for message, n := range log.lines {
				if n > 20 {
					t.Errorf("%q was logged %d times", message, n)
				}
			}
		})
	}
}

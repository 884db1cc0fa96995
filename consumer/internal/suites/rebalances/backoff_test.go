package rebalances

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// A lineCounter counts log lines by message.
type lineCounter struct {
	mu    sync.Mutex
	lines map[string]int
}

func (*lineCounter) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelInfo }

func (c *lineCounter) WithAttrs([]slog.Attr) slog.Handler { return c }

func (c *lineCounter) WithGroup(string) slog.Handler { return c }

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
				c.key, topic = apitest.KeyFor(t, c.key), ""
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

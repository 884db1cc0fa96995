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
	tests := map[string]struct {
		key    kmsg.Key
		err    *kerr.Error // nil closes the connection
		reader bool
		most   int // limits requests with this key, and Metadata requests
	}{
		"Metadata disconnects":          {key: kmsg.Metadata, most: 400},
		"Metadata disconnects a reader": {key: kmsg.Metadata, reader: true, most: 400},
		"ListOffsets of a reader misses the leader": {
			key: kmsg.ListOffsets, err: kerr.NotLeaderForPartition, reader: true, most: 300,
		},
		// 240 of the fetches are for the healthy topic.
		"Fetch misses the leader": {key: kmsg.Fetch, err: kerr.NotLeaderForPartition, most: 400},
		"Fetch of a reader meets a storage error": {
			key: kmsg.Fetch, err: kerr.KafkaStorageError, reader: true, most: 300,
		},
		"OffsetFetch while the coordinator loads": {
			key: kmsg.OffsetFetch, err: kerr.CoordinatorLoadInProgress, most: 200,
		},
		"OffsetFetch meets a pending offset": {key: kmsg.OffsetFetch, err: kerr.UnstableOffsetCommit, most: 300},
		"OffsetFetch of a reader meets a pending offset": {
			key: kmsg.OffsetFetch, err: kerr.UnstableOffsetCommit, reader: true, most: 300,
		},
		"Heartbeat while the coordinator loads": {key: kmsg.Heartbeat, err: kerr.CoordinatorLoadInProgress, most: 200},
		// Each attempt checks two new connections.
		"Heartbeat meets a server error": {key: kmsg.Heartbeat, err: kerr.UnknownServerError, most: 300},
		"OffsetCommit is denied":         {key: kmsg.OffsetCommit, err: kerr.TopicAuthorizationFailed, most: 200},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster, cfg := heldGroup(t)
			log := &lineCounter{lines: map[string]int{}}
			cfg.Logger = slog.New(log)
			cfg.TopicInterval = 0 // the default intervals, as in production
			cfg.CommitInterval = 0
			cfg.HeartbeatInterval = 0

			failing, topic := test.key, "held"
			if failing == kmsg.Heartbeat { // it names no topic
				failing = apitest.KeyFor(t, failing)
				topic = ""
			}

			var mu sync.Mutex
			sent := map[kmsg.Key]int{}
			cluster.Fake().Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
				cluster.Fake().KeepControl()
				mu.Lock()
				defer mu.Unlock()
				key := kmsg.Key(r.Key())
				sent[key]++
				if key == failing && test.err == nil && sent[key] > 3 {
					return nil, errors.New("closed"), true
				}
				return nil, nil, false
			})
			if test.err != nil {
				fault := kfake.Fault{Keys: []kmsg.Key{failing}, Topic: topic, Err: test.err, Count: -1}
				embeddedtest.Inject(t, cluster.Fake(), fault)
			}

			if test.reader {
				startReader(t, cfg, consumer.Range{Topic: "held"})
			} else {
				start(t, "a", cfg, nil)
			}
			time.Sleep(2 * time.Minute)

			mu.Lock()
			defer mu.Unlock()
			for _, key := range []kmsg.Key{failing, kmsg.Metadata} {
				if sent[key] > test.most {
					t.Errorf("%s requests = %d, want at most %d", key.Name(), sent[key], test.most)
				}
			}

			log.mu.Lock()
			defer log.mu.Unlock()
			for message, n := range log.lines {
				if n > 20 {
					t.Errorf("%q was logged %d times, want at most 20", message, n)
				}
			}
			t.Logf("%d requests, %d for metadata; %v", sent[failing], sent[kmsg.Metadata], log.lines)
		})
	}
}

//go:build kafka

package kafkago

import (
	"context"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// TestKafkaLastOffset moves a group that starts at kafka.LastOffset. All three
// partitions have an old record, and kafka-go commits only partition 0.
func TestKafkaLastOffset(t *testing.T) {
	cluster := kafkatest.Start(t, kafkatest.Config{})
	latest := consumer.Config{Start: callbacks.Start{From: callbacks.FromLatest}}

	t.Run("FromLatest reads old records", func(t *testing.T) {
		g := newQuietGroup(t, cluster, "control")
		g.write("new", time.Now(), 0, 1, 2)
		g.wantRecords(latest, map[string]int{"old": 2, "new": 3})
	})
	t.Run("StartAt is exact", func(t *testing.T) {
		g := newQuietGroup(t, cluster, "timed")
		deploy := time.Now()
		var cfg consumer.Config
		Bridge(&cfg)
		StartAt(&cfg, deploy)
		g.write("new", deploy, 0, 1)
		g.wantRecords(cfg, map[string]int{"new": 2})

		// Partition 2 has had no new record, but its start is stored. So the
		// next deploy can go back to FromLatest.
		g.write("new", time.Now(), 0, 1, 2)
		g.wantRecords(latest, map[string]int{"new": 3})
	})
}

// A quietGroup is a group and its topic, which have the same name.
type quietGroup struct {
	t       *testing.T
	name    string
	brokers []string
	client  *kafkatest.Client
}

// newQuietGroup writes the old records, and runs kafka-go until it has
// committed a later record of partition 0.
func newQuietGroup(t *testing.T, cluster *kafkatest.Cluster, name string) *quietGroup {
	g := &quietGroup{t: t, name: name, brokers: cluster.Addrs(), client: cluster.Client()}
	g.client.Create(t, name, 3)
	g.write("old", time.Now().Add(-time.Hour), 0, 1, 2)

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	positioned, notify := context.WithCancel(ctx)
	defer notify()
	r := kafka.NewReader(kafka.ReaderConfig{
		Brokers: g.brokers, GroupID: name, Topic: name, StartOffset: kafka.LastOffset,
		JoinGroupBackoff: heartbeat, MaxWait: time.Second, MaxAttempts: 300,
		// Only its log tells when a Reader has found a partition's end.
		Logger: kafka.LoggerFunc(func(format string, args ...any) {
			if strings.Contains(format, "is seeking to offset") && args[0] == 0 {
				notify()
			}
		}),
	})
	defer r.Close()
	<-positioned.Done()
	g.write("processed", time.Now(), 0)
	m, err := r.ReadMessage(ctx)
	if err != nil || string(m.Value) != "processed" {
		t.Fatalf("ReadMessage = %q, %v; want %q", m.Value, err, "processed")
	}
	return g
}

// write appends one record to each of the partitions.
func (g *quietGroup) write(value string, at time.Time, partitions ...int32) {
	g.t.Helper()
	for _, p := range partitions {
		m := &sarama.ProducerMessage{Topic: g.name, Partition: p, Value: sarama.StringEncoder(value), Timestamp: at}
		_, _, err := g.client.Producer.SendMessage(m)
		if err != nil {
			g.t.Fatal(err)
		}
	}
}

// wantRecords runs After until it has handled the new records, which end their
// partitions. It checks how often each value was handled.
func (g *quietGroup) wantRecords(cfg consumer.Config, want map[string]int) {
	g.t.Helper()
	cfg.Brokers = g.brokers
	cfg.Group = g.name
	cfg.Topics = []string{g.name}
	cfg.Logger = slog.New(slog.NewTextHandler(g.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	ctx, stop := context.WithTimeout(g.t.Context(), time.Minute)
	defer stop()
	var mu sync.Mutex
	got := map[string]int{}
	err := After(ctx, cfg, func(value []byte) error {
		mu.Lock()
		defer mu.Unlock()
		got[string(value)]++
		if got["new"] == want["new"] {
			stop()
		}
		return nil
	})
	if err != nil || !maps.Equal(got, want) {
		g.t.Errorf("from %s: After handled %v and returned %v, want %v and nil", cfg.Start.From, got, err, want)
	}
}

package metrics_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/metrics"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// TestReader checks the metrics of a reader without a group.
func TestReader(t *testing.T) { embeddedtest.Virtual(t, testReader) }

func testReader(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}}, embedded.Topic{Name: "prices", Partitions: 1})
	m := metrics.New(metrics.Config{Group: "replay"})
	cfg := consumer.ReaderConfig{
		Brokers: cluster.Addrs(), Observer: m, Logger: slog.New(slog.DiscardHandler), StuckAfter: 20 * time.Millisecond,
		Ranges: []consumer.Range{{Topic: "orders", To: consumer.End{To: consumer.ToNow}}, {Topic: "prices"}},
		Sarama: embeddedtest.NewConfig(),
	}
	r, err := consumer.NewReader(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if err := m.Watch(r); err != nil {
		t.Fatal(err)
	}
	reg := prometheus.NewPedanticRegistry()
	reg.MustRegister(m)
	if got := series(t, reg, "member_state"); len(got) != 3 || got["state=down"] != 1 {
		t.Errorf("before it runs: %v", got)
	}
	release := make(chan struct{})
	ran := make(chan error, 1)
	go func() {
		ran <- r.Run(context.WithoutCancel(t.Context()), func(_ context.Context, m *consumer.Message) error {
			if m.Partition == 1 && m.Offset == 3 {
				<-release
			}
			return nil
		})
	}()
	embeddedtest.Eventually(t, "one partition is read, and a handler does not return", func() bool {
		return len(r.Stats().Partitions) == 2 && series(t, reg, "handler_stuck_total")["outcome=kept"] == 1
	})
	embeddedtest.Eventually(t, "what is left is shown", func() bool {
		lag := series(t, reg, "lag_records")
		return len(lag) == 2 && lag["partition=1 topic=orders"] == 2 && lag["partition=0 topic=prices"] == 0
	})
	if got := series(t, reg, "assigned_partitions"); len(got) != 2 || got["topic=orders"] != 1 || got["topic=prices"] != 1 {
		t.Errorf("it reads %v", got)
	}
	if got := series(t, reg, "member_state"); len(got) != 3 || got["state=reading"] != 1 {
		t.Errorf("while it runs: %v", got)
	}
	other, err := consumer.NewReader(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if err := m.Watch(other); err == nil || !strings.Contains(err.Error(), "Config.Client") {
		t.Errorf("another reader while this one runs: %v", err)
	}
	close(release)
	embeddedtest.Eventually(t, "the topic is read to its end", func() bool {
		s := r.Stats()
		return slices.Equal(s.Topics, []string{"prices"}) && len(s.Partitions) == 1
	})
	if err := r.Close(); err != nil {
		t.Error(err)
	}
	if err := <-ran; err != nil {
		t.Error(err)
	}
	if got := series(t, reg, "member_state"); len(got) != 3 || got["state=ended"] != 1 {
		t.Errorf("when it has ended: %v", got)
	}
	if got := series(t, reg, "lag_records"); len(got) != 0 {
		t.Errorf("when it has ended it lags by %v", got)
	}
	if err := m.Watch(other); err != nil {
		t.Error(err)
	}
}

// A reader that commits needs a collector with the same group name.
func TestReaderOfAnotherGroup(t *testing.T) {
	r, err := consumer.NewReader(consumer.ReaderConfig{
		Brokers: []string{"127.0.0.1:1"}, Group: "g",
		Ranges: []consumer.Range{{Topic: "orders", From: callbacks.Start{From: callbacks.FromEarliest}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := metrics.New(metrics.Config{Group: "h"}).Watch(r); err == nil || !strings.Contains(err.Error(), `"g"`) {
		t.Errorf("another group: %v", err)
	}
	if err := metrics.New(metrics.Config{Group: "g"}).Watch(r); err != nil {
		t.Error(err)
	}
}

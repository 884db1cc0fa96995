package table_test

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer/table"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestShutdownWaitsInAnotherTablesCallback(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "t", Partitions: 1, Records: []int{1}})
		cfg := table.Config[string, string]{
			Brokers: c.Addrs(), Sarama: embeddedtest.ConfigFor(c.Addrs()), Topic: "t",
			Key: table.String, Value: table.String, Logger: slog.New(slog.DiscardHandler),
		}
		var busy atomic.Bool
		cfg.OnChange = func(table.Change[string, string]) {
			busy.Store(true)
			time.Sleep(5 * time.Second)
			busy.Store(false)
		}
		slow, _ := run(t, cfg)
		embeddedtest.Eventually(t, "the slow callback", busy.Load)
		cfg.OnChange = func(table.Change[string, string]) {
			if err := slow.Shutdown(t.Context()); err != nil || busy.Load() {
				t.Errorf("Shutdown returned %v; callback running: %v", err, busy.Load())
			}
		}
		other, ended := run(t, cfg)
		wait(t, other)
		other.Stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

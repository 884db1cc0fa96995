package consumer_test

import (
	"context"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// A stuck handler is reported once, and may still return later.
func TestReaderStuck(t *testing.T) { embeddedtest.Virtual(t, testReaderStuck) }

func testReaderStuck(t *testing.T) {
	c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{3}})
	cfg := readerConfig(c.Addrs(), consumer.Range{Topic: "orders", To: now})
	cfg.StuckAfter = 20 * time.Millisecond
	release := make(chan struct{})
	r := read(t, cfg, func(_ context.Context, m *consumer.Message) error {
		if m.Partition == 1 && m.Offset == 1 {
			<-release
		}
		return nil
	})
	r.Awaits("it is reported", func() bool {
		return told(r, func(e consumer.HandlerStuck) bool {
			return e.Err.Partition.Partition == 1 && e.Err.Offset == 1 && e.Err.For >= cfg.StuckAfter && !e.Lost
		})
	})
	r.Awaits("the other partition is read", func() bool { return len(r.Of("orders-0")) == 3 })
	time.Sleep(2 * cfg.StuckAfter) // time for a duplicate report
	close(release)
	if err := r.Result(); err != nil {
		t.Error(err)
	}
	r.Mu.Lock()
	defer r.Mu.Unlock()
	reports := 0
	for _, e := range r.Events {
		if _, ok := e.(consumer.HandlerStuck); ok {
			reports++
		}
	}
	if reports != 1 {
		t.Errorf("it is reported %d times", reports)
	}
}

// A handler returns after it was reported as stuck.
func TestReaderReturns(t *testing.T) { embeddedtest.Virtual(t, testReaderReturns) }

func testReaderReturns(t *testing.T) {
	c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
	cfg := readerConfig(c.Addrs(), consumer.Range{Topic: "orders"})
	cfg.StuckAfter = 10 * time.Millisecond
	release := make(chan struct{})
	r := read(t, cfg, func(context.Context, *consumer.Message) error {
		<-release
		return nil
	})
	r.Awaits("it is reported", func() bool { return told(r, func(consumer.HandlerStuck) bool { return true }) })
	close(release)
	r.Awaits("that it has returned is", func() bool {
		return told(r, func(e consumer.HandlerReturned) bool { return e.Partition.Topic == "orders" })
	})
	if err := r.Close(); err != nil {
		t.Error(err)
	}
}

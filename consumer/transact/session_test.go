package transact_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Each input record produces exactly one output record while members join and
// leave.
func TestOnce(t *testing.T) { embeddedtest.Virtual(t, testOnce) }

func testOnce(t *testing.T) {
	const partitions, records = 4, 3000
	c := startCluster(t, partitions, records)
	var read atomic.Int64
	slowly := func(ctx context.Context, b *consumer.Batch, o *transact.Output) error {
		read.Add(int64(len(b.Messages)))
		time.Sleep(time.Millisecond) // leave records for later members
		return copying(ctx, b, o)
	}
	a := start(t, config(c, "a"), slowly)
	embeddedtest.Eventually(t, "the first records", func() bool { return read.Load() > 0 })
	b := start(t, config(c, "b"), slowly)
	embeddedtest.Eventually(t, "b has something", func() bool { return len(b.noted()) > 0 })
	for p := range int32(partitions) {
		embeddedtest.Produce(t, c, in, p, records)
	}
	a.closes()
	waitCommitted(t, c, partitions, partitions*2*records)
	b.closes()
	once(t, c.Addrs(), c.Config("reader"), map[int32]int{0: 2 * records, 1: 2 * records, 2: 2 * records, 3: 2 * records})
	if n := read.Load(); n != partitions*2*records {
		t.Errorf("handlers were given %d records, want %d: members that come and go in good order repeat none", n, partitions*2*records)
	}
}

// A failed handler's output is invisible, even with read_uncommitted.
func TestHandlerFails(t *testing.T) { embeddedtest.Virtual(t, testHandlerFails) }

func testHandlerFails(t *testing.T) {
	c := startCluster(t, 1, 100)
	cfg := config(c, "a")
	cfg.Consumer.Failure = consumer.FailurePolicy{Retries: 3, Backoff: time.Millisecond}
	var tries atomic.Int64
	var kept *transact.Output
	a := start(t, cfg, func(ctx context.Context, b *consumer.Batch, o *transact.Output) error {
		kept = o
		if err := copying(ctx, b, o); err != nil {
			return err
		}
		switch tries.Add(1) {
		case 1:
			return errOnPurpose
		case 2:
			panic("on purpose")
		}
		return nil
	})
	waitCommitted(t, c, 1, 100)
	a.closes()
	once(t, c.Addrs(), c.Config("reader"), map[int32]int{0: 100})
	if n := len(read(t, c.Addrs(), c.Config("reader"), sarama.ReadUncommitted)); n != 100 {
		t.Errorf("%d records were written, want 100", n)
	}
	if err := kept.Produce(&sarama.ProducerMessage{Topic: out}); !errors.Is(err, transact.ErrEnded) {
		t.Errorf("producing after the handler has returned: %v", err)
	}
}

// Offsets are committed even if the handler produces nothing.
func TestNothingProduced(t *testing.T) { embeddedtest.Virtual(t, testNothingProduced) }

func testNothingProduced(t *testing.T) {
	c := startCluster(t, 2, 50)
	a := start(t, config(c, "a"), func(context.Context, *consumer.Batch, *transact.Output) error { return nil })
	waitCommitted(t, c, 2, 100)
	a.closes()
}

// Shutdown commits buffered output.
func TestEndsBehindHandlers(t *testing.T) { embeddedtest.Virtual(t, testEndsBehindHandlers) }

func testEndsBehindHandlers(t *testing.T) {
	c := startCluster(t, 1, 10)
	cfg := config(c, "a")
	cfg.Interval = 20 * time.Second
	done := make(chan struct{}, 1)
	a := start(t, cfg, func(ctx context.Context, b *consumer.Batch, o *transact.Output) error {
		defer func() { done <- struct{}{} }()
		return copying(ctx, b, o)
	})
	<-done
	synctest.Wait() // the output is buffered only after the handler has returned
	if n := committed(t, c, 1); n != 0 {
		t.Errorf("%d records are committed before the interval is over", n)
	}
	a.Cancel()
	if err := a.Result(); err != nil {
		t.Errorf("Run returned %v", err)
	}
	once(t, c.Addrs(), c.Config("reader"), map[int32]int{0: 10})
	if n := committed(t, c, 1); n != 10 {
		t.Errorf("%d records are committed, want 10", n)
	}
	if err := a.Run(t.Context(), copying); !errors.Is(err, consumer.ErrRan) {
		t.Errorf("running twice: %v", err)
	}
}

// Handlers block while the buffer is full, and resume after a commit.
func TestRoom(t *testing.T) { embeddedtest.Virtual(t, testRoom) }

func testRoom(t *testing.T) {
	c := startCluster(t, 1, 5000)
	cfg := config(c, "a")
	cfg.Records, cfg.Interval = 200, 20*time.Second // a single batch exceeds Records, and so fills the buffer
	a := start(t, cfg, copying)
	waitCommitted(t, c, 1, 5000)
	a.closes()
	once(t, c.Addrs(), c.Config("reader"), map[int32]int{0: 5000})
}

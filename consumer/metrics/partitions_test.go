package metrics_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// TestLagFalls processes records one at a time. The lag must equal the number
// of unprocessed records, down to 0.
func TestLagFalls(t *testing.T) { embeddedtest.Virtual(t, testLagFalls) }

func testLagFalls(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
	next := make(chan struct{})
	a := start(t, "a", config(cluster.Addrs(), "g", "orders"), gated(next))
	const partition = "partition=0 topic=orders"
	for left := 10.0; left > 0; left-- {
		embeddedtest.Eventually(t, "the lag is what is left", func() bool {
			lag, known := a.series("lag_records")[partition]
			if known && (lag < left || lag > left+1) { // the previous record may not count as processed yet
				t.Fatalf("a lag of %v with %v left", lag, left)
			}
			return known && lag == left
		})
		if at := a.series("position")[partition]; at != 10-left {
			t.Errorf("position %v with %v left", at, left)
		}
		if a.series("buffered_bytes")[partition] == 0 {
			t.Error("nothing is buffered or in work")
		}
		next <- struct{}{}
	}
	embeddedtest.Eventually(t, "nothing is left", func() bool {
		lag, known := a.series("lag_records")[partition]
		return known && lag == 0 && a.series("buffered_bytes")[partition] == 0
	})
	if a.series("last_fetch_timestamp_seconds")[partition] == 0 {
		t.Error("no broker has answered")
	}
	embeddedtest.Produce(t, cluster, "orders", 0, 3)
	embeddedtest.Eventually(t, "three more are noticed", func() bool { return a.series("lag_records")[partition] == 3 })
	for range 3 {
		next <- struct{}{}
	}
	embeddedtest.Eventually(t, "they are processed", func() bool { return a.series("lag_records")[partition] == 0 })
}

// Lag counts from the committed offset, not from the start of the log.
func TestLagResumes(t *testing.T) { embeddedtest.Virtual(t, testLagResumes) }

func testLagResumes(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
	const partition = "partition=0 topic=orders"
	a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
	embeddedtest.Eventually(t, "all is processed", func() bool { return a.series("position")[partition] == 10 })
	a.Close()
	b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
	embeddedtest.Eventually(t, "its lag is known", func() bool {
		lag, known := b.series("lag_records")[partition]
		if known && lag != 0 {
			t.Fatalf("a lag of %v, and nothing is left", lag)
		}
		return known
	})
}

// A partition has no lag, rather than a lag of 0, until the member starts to
// read it.
func TestLagUnknown(t *testing.T) { embeddedtest.Virtual(t, testLagUnknown) }

func testLagUnknown(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
	release := make(chan struct{})
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, _ *callbacks.Assignment) error {
		select {
		case <-release:
		case <-ctx.Done():
		}
		return nil
	}}
	a := start(t, "a", cfg, nil)
	embeddedtest.Eventually(t, "it has a partition", func() bool { return a.series("assigned_partitions")["topic=orders"] == 1 })
	lag, age := a.series("lag_records"), a.series("oldest_record_age_seconds")
	if progress := a.series("last_progress_timestamp_seconds"); len(lag)+len(age) > 0 || len(progress) != 1 {
		t.Errorf("lag %v, age %v and last progress %v; want only the last", lag, age, progress)
	}
	close(release)
	embeddedtest.Eventually(t, "all is processed", func() bool {
		lag, known := a.series("lag_records")["partition=0 topic=orders"]
		return known && lag == 0
	})
}

// In another client, former owners of a partition kept exporting its last lag.
func TestSeriesOfReleasedPartitionsDisappear(t *testing.T) {
	embeddedtest.Virtual(t, testSeriesOfReleasedPartitionsDisappear)
}

func testSeriesOfReleasedPartitionsDisappear(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 6, Records: []int{10}})
	settled := func(each int, members ...*member) {
		t.Helper()
		embeddedtest.Eventually(t, "everybody has what is theirs, and series of it alone", func() bool {
			for _, m := range members {
				owned := m.owned()
				if len(owned) != each || !slices.Equal(m.partitions(), owned) || m.series("assigned_partitions")["topic=orders"] != float64(each) {
					return false
				}
			}
			return true
		})
	}
	a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
	settled(6, a)
	b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
	settled(3, a, b)
	c := start(t, "c", config(cluster.Addrs(), "g", "orders"), nil)
	settled(2, a, b, c)
	a.Close()
	settled(0, a)
	settled(3, b, c)
	b.Close()
	settled(6, c)
	moved := a.series("moved_partitions_total")
	if moved["change=assigned"] != 6 || moved["change=revoked"] != 6 {
		t.Errorf("the first one was given, and gave, %v", moved)
	}
	if got := a.series("rebalances_total"); got["reason=first_join"] != 1 || got["reason=group"] == 0 {
		t.Errorf("the first one's rebalances: %v", got)
	}
}

// With read_committed, an aborted transaction at the end of the log is not lag.
func TestLagPassesOverGaps(t *testing.T) { embeddedtest.Virtual(t, testLagPassesOverGaps) }

func testLagPassesOverGaps(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 1})
	// The committed records get offsets 0 to 2, and the commit marker gets
	// offset 3.
	transact(t, cluster.Addrs(), cluster.Config("writer"), "orders", sarama.AsyncProducer.CommitTxn, 3)
	// The aborted records get offsets 4 to 8, and the abort marker gets offset
	// 9.
	transact(t, cluster.Addrs(), cluster.Config("writer"), "orders", sarama.AsyncProducer.AbortTxn, 5)
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.Sarama = cluster.Config("reader")
	cfg.Sarama.Consumer.IsolationLevel = sarama.ReadCommitted
	a := start(t, "a", cfg, nil)
	embeddedtest.Eventually(t, "the lag is 0 at the end of the log", func() bool {
		lag, known := a.series("lag_records")["partition=0 topic=orders"]
		return known && lag == 0 && a.series("position")["partition=0 topic=orders"] == 10
	})
}

// TestPositionBehindAHandOver moves a partition that its new owner prefetched
// while the old owner kept processing.
func TestPositionBehindAHandOver(t *testing.T) { embeddedtest.Virtual(t, testPositionBehindAHandOver) }

func testPositionBehindAHandOver(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{1000}})
	a := start(t, "a", config(cluster.Addrs(), "g", "orders"), func(context.Context, *consumer.Message) error {
		time.Sleep(5 * time.Millisecond) // leave records unprocessed until the partition moves
		return nil
	})
	embeddedtest.Eventually(t, "some of both are processed", func() bool {
		at := a.series("position")
		return at["partition=0 topic=orders"] > 0 && at["partition=1 topic=orders"] > 0
	})
	next, working := make(chan struct{}), make(chan *consumer.Message, 1)
	wait := gated(next)
	b := start(t, "b", config(cluster.Addrs(), "g", "orders"), func(ctx context.Context, m *consumer.Message) error {
		select {
		case working <- m: // capture the new owner's first record
		default:
		}
		return wait(ctx, m)
	})
	first := <-working
	partition := fmt.Sprintf("partition=%d topic=orders", first.Partition)
	if at := b.series("position")[partition]; at != float64(first.Offset) || at == 0 {
		t.Errorf("position %v, and the first record is at %d", at, first.Offset)
	}
	close(next)
}

// Records deleted before they were read do not count as lag.
func TestLagOfDeletedRecords(t *testing.T) { embeddedtest.Virtual(t, testLagOfDeletedRecords) }

func testLagOfDeletedRecords(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
	next := make(chan struct{})
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.PartitionBuffer = 1 // no prefetching while the first record is in flight
	a := start(t, "a", cfg, gated(next))
	const partition = "partition=0 topic=orders"
	embeddedtest.Eventually(t, "the first record is in work", func() bool { return a.series("buffered_bytes")[partition] > 0 })
	embeddedtest.Produce(t, cluster, "orders", 0, 9)
	if err := embeddedtest.Admin(t, cluster).DeleteRecords("orders", map[int32]int64{0: 10}); err != nil {
		t.Fatal(err)
	}
	next <- struct{}{}
	embeddedtest.Eventually(t, "nothing is left", func() bool {
		lag, known := a.series("lag_records")[partition]
		return known && lag == 0 && a.series("position")[partition] == 10
	})
	embeddedtest.Eventually(t, "it is counted", func() bool { return a.series("offset_out_of_range_total")[""] == 1 })
}

// While a revocation waits for another partition's handler, discarded
// prefetched records must not count as processed.
func TestPositionInARevocation(t *testing.T) { embeddedtest.Virtual(t, testPositionInARevocation) }

func testPositionInARevocation(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{10}})
	next, slow := make(chan struct{}), make(chan struct{})
	quick, waits := gated(next), gated(slow)
	var blocked atomic.Bool
	var inWork atomic.Int64 // the offset of the latest record handled in partition 0
	a := start(t, "a", config(cluster.Addrs(), "g", "orders"), func(ctx context.Context, m *consumer.Message) error {
		if m.Partition == 1 {
			blocked.Store(true)
			return waits(ctx, m)
		}
		inWork.Store(m.Offset)
		return quick(ctx, m)
	})
	embeddedtest.Eventually(t, "partition 1 is in its handler, and partition 0 has prefetched", func() bool {
		return blocked.Load() && a.series("buffered_bytes")["partition=0 topic=orders"] > 0
	})
	for range 3 {
		next <- struct{}{}
	}
	embeddedtest.Eventually(t, "the fourth is in work", func() bool { return inWork.Load() == 3 })
	a.Stop()
	embeddedtest.Eventually(t, "it leaves", func() bool { return a.series("member_state")["state=leaving"] == 1 })
	next <- struct{}{} // finish the partition's last record
	const partition = "partition=0 topic=orders"
	embeddedtest.Eventually(t, "what was read ahead is dropped", func() bool { return a.series("buffered_bytes")[partition] == 0 })
	if at, lag := a.series("position")[partition], a.series("lag_records")[partition]; at != 4 || lag != 6 {
		t.Errorf("four of ten records were processed: position %v, lag %v", at, lag)
	}
	close(slow)
	embeddedtest.Eventually(t, "it is gone", func() bool { return len(a.partitions()) == 0 })
}

// gated returns a handler that waits for a value on the channel before it
// finishes each record.
func gated(next <-chan struct{}) consumer.Handler {
	return func(ctx context.Context, _ *consumer.Message) error {
		select {
		case <-next:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// With read_committed, an open transaction does not count as lag.
func TestLagLeavesOpenTransactionsOut(t *testing.T) {
	embeddedtest.Virtual(t, testLagLeavesOpenTransactionsOut)
}

func testLagLeavesOpenTransactionsOut(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 1})
	// The committed records get offsets 0 to 2, and the commit marker gets
	// offset 3.
	transact(t, cluster.Addrs(), cluster.Config("writer"), "orders", sarama.AsyncProducer.CommitTxn, 3)
	read := func(client string, isolation sarama.IsolationLevel) *member {
		cfg := config(cluster.Addrs(), client, "orders")
		cfg.Sarama = cluster.Config(client)
		cfg.ReadUncommitted = isolation == sarama.ReadUncommitted
		return start(t, client, cfg, nil)
	}
	const partition = "partition=0 topic=orders"
	transact(t, cluster.Addrs(), cluster.Config("writer"), "orders", func(p sarama.AsyncProducer) error {
		committed, all := read("committed", sarama.ReadCommitted), read("all", sarama.ReadUncommitted)
		embeddedtest.Eventually(t, "all are read where uncommitted ones are", func() bool { return all.series("position")[partition] == 9 })
		embeddedtest.Eventually(t, "there is nothing left for who reads committed ones", func() bool {
			lag, known := committed.series("lag_records")[partition]
			return known && lag == 0 && committed.series("position")[partition] == 4
		})
		if err := p.CommitTxn(); err != nil {
			return err
		}
		embeddedtest.Eventually(t, "they are read when they are committed", func() bool {
			return committed.series("position")[partition] == 10 && committed.series("lag_records")[partition] == 0
		})
		return nil
	}, 5)
}

// TestUncommitted checks the uncommitted_records gauge with manual commits.
func TestUncommitted(t *testing.T) { embeddedtest.Virtual(t, testUncommitted) }

func testUncommitted(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.Commits = consumer.CommitManual
	a := start(t, "a", cfg, func(ctx context.Context, m *consumer.Message) error {
		if m.Offset == 3 {
			return m.Commit(ctx) // commits offset 4
		}
		return nil
	})
	const partition = "partition=0 topic=orders"
	embeddedtest.Eventually(t, "six are processed and not committed", func() bool { return a.series("uncommitted_records")[partition] == 6 })
	offsets := map[strategy.TopicPartition]callbacks.Offset{{Topic: "orders"}: {Offset: 10}}
	if err := a.Commit(t.Context(), offsets); err != nil {
		t.Fatal(err)
	}
	if got := a.series("uncommitted_records"); got[partition] != 0 || len(got) != 1 {
		t.Errorf("all is committed, and it says %v", got)
	}
	a.Close()
	b := start(t, "b", cfg, nil)
	embeddedtest.Eventually(t, "who comes next knows what is committed", func() bool {
		got, known := b.series("uncommitted_records")[partition]
		return known && got == 0
	})
}

// transact writes records in a transaction, and ends it.
func transact(
	t *testing.T, addrs []string, conf *sarama.Config, topic string, end func(sarama.AsyncProducer) error, records int,
) {
	t.Helper()
	p := embeddedtest.Transact(t, addrs, conf, t.Name(), topic, records)
	if err := end(p); err != nil {
		t.Fatal(err)
	}
}

// TestFailures checks that handler failures are counted by the action taken:
// retry or skip.
func TestFailures(t *testing.T) { embeddedtest.Virtual(t, testFailures) }

func testFailures(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.Failure = consumer.FailurePolicy{Retries: 1, Then: consumer.ThenSkip}
	a := start(t, "a", cfg, func(context.Context, *consumer.Message) error { return errors.New("no") })
	embeddedtest.Eventually(t, "it is tried again and passed over", func() bool {
		got := a.series("handler_failures_total")
		return got["next=retry"] == 1 && got["next=skip"] == 1
	})
}

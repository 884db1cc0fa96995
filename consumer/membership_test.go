package consumer_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// Brokers accept a commit for another member's partition, so the consumer must
// not send such a commit.
func TestForeignCommitIsNotSent(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		b := start(t, "b", cfg, nil)
		b.WaitOwned(1)
		b.BecomesReady()
		sent := cluster.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Observe: true, Count: -1})
		moved := map[strategy.TopicPartition]callbacks.Offset{
			{Topic: "orders", Partition: b.Owned()[0].Partitions[0]}: {Offset: 7},
		}
		async := make(chan error, 1)
		a.CommitAsync(moved, func(err error) { async <- err })
		for _, err := range []error{a.Commit(t.Context(), moved), <-async} {
			if !errors.Is(err, consumer.ErrNotOwned) {
				t.Errorf("the old owner's commit returned %v", err)
			}
		}
		if err := b.Commit(t.Context(), moved); err != nil || sent.Hits() != 1 {
			t.Errorf("the new owner's commit returned %v, after %d requests in all", err, sent.Hits())
		}
	})
}

func TestStaticRestart(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		other := start(t, "other", cfg, nil)
		other.WaitRecords(20)
		cfg.InstanceID = "one"
		first := start(t, "first", cfg, nil)
		first.WaitOwned(2)
		had := text(first.Owned())
		first.closes()
		for p := range int32(4) {
			embeddedtest.Produce(t, cluster, "orders", p, 1)
		}
		second := start(t, "second", cfg, nil)
		onceEach(t, 24, other, first, second)
		if got := text(second.Owned()); got != had || len(other.Noted()) != 2 {
			t.Errorf("had %s and has %s; the other member's callbacks: %q", had, got, other.Noted())
		}
	})
}

// Each RebalanceBegan event has a matching RebalanceEnded event and a trace
// line. Together they account for every added and removed partition.
func TestRebalanceEventsPairUp(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 6})
		cfg := config(cluster.Addrs(), "g", "orders")
		traced := cfg
		var lines bytes.Buffer
		traced.Trace = &lines
		traced.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
			time.Sleep(time.Second) // so that the next rebalance begins while OnAssign still runs
			return nil
		}}
		a := start(t, "a", traced, nil)
		a.WaitOwned(6)
		b, c := start(t, "b", cfg, nil), start(t, "c", cfg, nil)
		for _, m := range []*member{a, b, c} {
			m.WaitOwned(2)
		}
		b.closes()
		c.closes()
		a.WaitOwned(6)
		a.Wait("rebalances that add up to six partitions", func() bool {
			owned := 0
			for _, e := range a.ends() {
				owned += strategy.Count(e.Added) - strategy.Count(e.Removed)
			}
			return owned == 6 && len(a.ends()) > 2
		})
		a.Cancel()
		if err := a.Result(); err != nil {
			t.Fatal(err)
		}
		for _, m := range []*member{a, b, c} {
			open := false
			for _, e := range m.Events {
				_, began := e.(consumer.RebalanceBegan)
				if _, ended := e.(consumer.RebalanceEnded); began && open || ended && !open {
					t.Fatalf("%s: events %v", m.Name, m.EventNames())
				} else if began || ended {
					open = began
				}
			}
			if open && m == a {
				t.Errorf("the last rebalance did not end: %v", m.EventNames())
			}
		}
		list, ends := recorded(t, &lines), a.ends()
		if len(list) != len(ends) {
			t.Fatalf("%d trace lines for %d rebalances", len(list), len(ends))
		}
		for i, r := range list {
			if r.Generation != ends[i].Generation || r.Protocol != embeddedtest.Protocol(t) ||
				ends[i].ByBroker != brokerAssigns(t) ||
				!slices.EqualFunc(r.Added, ends[i].Added, strategy.TopicPartitions.Equal) {
				t.Errorf("line %+v is of rebalance %+v", r, ends[i])
			}
		}
	})
}

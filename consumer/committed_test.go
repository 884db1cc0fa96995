package consumer_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// Fetching committed offsets takes longer than RebalanceTimeout. Run continues,
// and the wait does not count against OnAssign's deadline.
func TestCommittedOffsetsAreWaitedFor(t *testing.T) {
	embeddedtest.Virtual(t, testCommittedOffsetsAreWaitedFor)
}

func testCommittedOffsetsAreWaitedFor(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
	fault := cluster.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.CoordinatorLoadInProgress, Count: -1})
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.RebalanceTimeout = 500 * time.Millisecond
	cfg.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, _ *callbacks.Assignment) error { return ctx.Err() }}
	a := start(t, "a", cfg, nil)
	a.polls("that it is not ready", func() bool { err := a.Ready(); return err != nil && strings.Contains(err.Error(), "committed offsets") })
	time.Sleep(cfg.RebalanceTimeout)
	fault.Remove()
	a.WaitRecords(10)
	a.BecomesReady()
	if err := a.close(); err != nil {
		t.Error(err)
	}
}

func TestCommittedHidesWorkersMetadata(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		m, p := start(t, "a", cfg, nil), strategy.TopicPartition{Topic: "orders"}
		m.WaitOwned(1)
		err := m.Commit(t.Context(), map[strategy.TopicPartition]callbacks.Offset{p: {Metadata: "assignkit:1:AA;own"}})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := m.Committed(t.Context(), []strategy.TopicPartition{p}); err != nil || got[p].Metadata != "own" {
			t.Errorf("Committed returned %v, %v", got, err)
		}
	})
}

package delivery

import (
	"context"
	"errors"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

func TestReaderCommitsToAGroupWithoutMembers(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{10}})
		cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders", To: apitest.ToOffset(6)})
		cfg.Group = "copy"

		// Each reader resumes where the last one ended.
		apitest.Read(t, cfg, nil).Completes()
		cfg.Ranges[0].To = now
		second := apitest.Read(t, cfg, nil)
		second.Completes()
		second.Wants("orders-0", 6, 10)
		second.Wants("orders-1", 6, 10)
		if got := second.Progress()[0].Committed; got != 10 {
			t.Errorf("Committed = %d, want 10", got)
		}
		third := apitest.Read(t, cfg, nil)
		third.Completes()
		third.Wants("orders-0", 0, 0)

		// With CommitManual, only the handler's commits count.
		manual := cfg
		manual.Commits = consumer.CommitManual
		manual.Ranges = []consumer.Range{{Topic: "orders", From: apitest.FromOffset(0), To: now}}
		apitest.Read(t, manual, func(ctx context.Context, m *consumer.Message) error {
			if m.Offset == 2 {
				return m.Commit(ctx)
			}
			return nil
		}).Completes()
		resumed := apitest.Read(t, cfg, nil)
		resumed.Completes()
		resumed.Wants("orders-1", 3, 10)

		// Kafka rejects an outside commit while the group has members. A
		// rejected automatic commit ends Run.
		a := start(t, "a", config(cluster.Addrs(), "copy", "orders"), nil)
		embeddedtest.Eventually(t, "the group has a member", func() bool { return len(a.Owned()) > 0 })
		cfg.Ranges[0] = consumer.Range{Topic: "orders", From: earliest}
		if err := apitest.Read(t, cfg, nil).Result(); !errors.Is(err, consumer.ErrGroupHasMembers) {
			t.Errorf("Run() beside a member = %v, want ErrGroupHasMembers", err)
		}

		// A manual commit returns an error for each partition.
		manual.Ranges[0].To = consumer.End{}
		r := apitest.Read(t, manual, nil)
		waitRead(r, "orders-0", 10)
		offsets := map[strategy.TopicPartition]callbacks.Offset{
			at(0): {Offset: 3},
			at(1): {Offset: -3},
			at(7): {Offset: 3},
		}
		err := r.Commit(t.Context(), offsets)
		failed, ok := errors.AsType[*callbacks.CommitError](err)
		if !ok || len(failed.Failed) != 3 {
			t.Fatalf("Commit() = %v, want a CommitError for 3 partitions", err)
		}
		for p, want := range map[int32]error{0: consumer.ErrGroupHasMembers, 7: consumer.ErrNotOwned} {
			if got := failed.Failed[at(p)]; !errors.Is(got, want) {
				t.Errorf("Commit() of partition %d = %v, want %v", p, got, want)
			}
		}

		// Commit needs a running reader with a group.
		_ = r.Close()
		if err := r.Commit(t.Context(), offsets); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("Commit() after Close = %v, want ErrNotRunning", err)
		}
		cfg.Group = ""
		if err := apitest.Read(t, cfg, nil).Commit(t.Context(), offsets); !errors.Is(err, consumer.ErrNoGroup) {
			t.Errorf("Commit() without a group = %v, want ErrNoGroup", err)
		}
	})
}

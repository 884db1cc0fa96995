package delivery

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestSaramaHandlerCommitsMarkedAndResetOffsets(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})

		// MarkOffset ignores a lower offset, and partitions that are not
		// claimed.
		a := apitest.NewSarama(t, "a", config(cluster.Addrs(), "g", "orders"))
		a.Accept = func(s session, _ claim, r *sarama.ConsumerMessage) error {
			switch r.Offset {
			case 3:
				s.MarkOffset("orders", 0, 4, "")
			case 5:
				s.MarkOffset("orders", 0, 2, "lower")
				s.MarkOffset("orders", 7, 2, "not claimed")
				s.MarkOffset("other", 0, 2, "")
			}
			return nil
		}
		a.StartSarama()
		a.WaitRecords(10)
		a.Closes()
		wantCommitted(t, cluster, 0, 4)

		// ResetOffset can lower the marked offset, even below the committed
		// offset.
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.CommitInterval = time.Hour
		b := apitest.NewSarama(t, "b", cfg)
		b.Accept = func(s session, _ claim, r *sarama.ConsumerMessage) error {
			switch r.Offset {
			case 5:
				s.MarkOffset("orders", 0, 6, "")
				s.ResetOffset("orders", 0, 2, "again")
			case 7:
				s.Commit()
			case 8:
				s.ResetOffset("orders", 0, 1, "")
				s.Commit()
			}
			return nil
		}
		b.StartSarama()
		b.WaitRecords(6)
		b.Closes()
		wantCommitted(t, cluster, 0, 1)
	})
}

func TestSaramaHandlerWithoutAutoCommitCommitsOnlyOnRequest(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Sarama = embeddedtest.NewConfig()
		cfg.Sarama.Consumer.Offsets.AutoCommit.Enable = false
		a := apitest.NewSarama(t, "a", cfg)
		a.Accept = func(s session, _ claim, r *sarama.ConsumerMessage) error {
			s.MarkMessage(r, "")
			if r.Offset == 6 {
				s.Commit()
			}
			return nil
		}

		a.StartSarama()
		a.WaitRecords(10)
		a.Closes()

		wantCommitted(t, cluster, 0, 7)
	})
}

// setStarts gives partitions 0 to 3 a different kind of start position each.
func setStarts(_ context.Context, a *callbacks.Assignment) error {
	return errors.Join(
		a.SetStart(at(0), apitest.FromOffset(3)),
		a.SetStart(at(1), earliest),
		a.SetStart(at(2), latest),
		a.SetStart(at(3), apitest.FromTime(time.UnixMilli(1))),
	)
}

func TestSaramaHandlerInitialOffsetFollowsSetStart(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 5, Records: []int{10}})
		commitExistingRecords(t, cluster, 50)
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Callbacks = callbacks.Funcs{OnAssign: setStarts}
		a := apitest.NewSarama(t, "a", cfg)
		a.Accept = func(s session, _ claim, r *sarama.ConsumerMessage) error {
			if r.Partition == 0 && r.Offset == 5 {
				s.MarkMessage(r, "")
			}
			return nil
		}

		a.StartSarama()
		a.WaitRecords(7 + 10 + 10) // of partitions 0, 1 and 3
		a.Wait("all claims", func() bool { return a.Claims.Load() == 5 })
		a.Closes()

		calls := slices.Sorted(slices.Values(a.Noted()))
		want := []string{
			"claim orders-0 from 3",
			"claim orders-1 from -2", // sarama.OffsetOldest
			"claim orders-2 from -1", // sarama.OffsetNewest
			"claim orders-3 from -2",
			"claim orders-4 from 10", // the committed offset
		}
		if got := calls[1:6]; !slices.Equal(got, want) {
			t.Errorf("claims = %q, want %q", got, want)
		}

		// The claim began below the committed offset 10, so a lower mark
		// counts.
		wantCommitted(t, cluster, 0, 6)
	})
}

package delivery

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// setStarts gives partitions 0 to 3 a different kind of start position each.
func setStarts(_ context.Context, a *callbacks.Assignment) error {
	return errors.Join(
		a.SetStart(at(0), apitest.FromOffset(3)),
		a.SetStart(at(1), earliest),
		a.SetStart(at(2), latest),
		a.SetStart(at(3), apitest.FromTime(time.UnixMilli(1))),
	)
}

func TestSaramaGroupInitialOffsetFollowsSetStart(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 5, Records: []int{10}})
		commitExistingRecords(t, cluster, 50)
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Callbacks = callbacks.Funcs{OnAssign: setStarts}

		a := apitest.StartSarama(t, "a", cfg)
		a.WaitRecords(7 + 10 + 10) // of partitions 0, 1 and 3
		a.Wait("all claims", func() bool { return countPrefix(a.Log, "claim") == 5 })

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
	})
}

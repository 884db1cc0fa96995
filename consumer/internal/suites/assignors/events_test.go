package assignors

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// Several rebalances finish while OnAssign runs. Each is reported in order,
// with its own reason and partitions.
func TestRebalancesDuringACallbackAreReportedInOrder(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		// Heartbeats show the member's generation while OnAssign is blocked.
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		var generation atomic.Int32
		cluster.Fake().ControlKey(int16(kmsg.Heartbeat), func(r kmsg.Request) (kmsg.Response, error, bool) {
			generation.Store(r.(*kmsg.HeartbeatRequest).Generation)
			return nil, nil, false
		})

		held, release := context.WithCancel(t.Context())
		defer release()
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
			<-held.Done()
			return nil
		}}
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)

		for _, next := range []int32{2, 3} {
			if err := a.Rejoin(fmt.Sprint("for ", next)); err != nil {
				t.Fatal(err)
			}
			a.Polls("the next generation", func() bool { return generation.Load() == next })
		}
		release()

		var got []string
		a.Wait("three rebalances", func() bool {
			got = nil
			for _, e := range a.Events {
				switch e := e.(type) {
				case consumer.RebalanceBegan:
					got = append(got, e.Reason)
				case consumer.RebalanceEnded:
					got = append(got, fmt.Sprintf("%d adds %d", e.Generation, strategy.Count(e.Added)))
				}
			}
			return len(got) >= 6
		})
		if want := []string{"1 adds 2", "for 2", "2 adds 0", "for 3", "3 adds 0"}; !slices.Equal(got[1:], want) {
			t.Errorf("events after the first = %q, want %q", got[1:], want)
		}
	})
}

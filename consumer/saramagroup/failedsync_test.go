package saramagroup_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

// A member marks a record in generation 1. Its SyncGroup for generation 2 fails,
// and it stops while its next JoinGroup has no response.
func TestLastCommitAfterAFailedSync(t *testing.T) {
	tests := map[string]struct {
		code   sarama.KError
		closes bool // instead of cancelling Consume
		want   int64
	}{
		"another rebalance, cancelled": {code: sarama.ErrRebalanceInProgress, want: 1},
		"another rebalance, closed":    {code: sarama.ErrRebalanceInProgress, closes: true, want: 1},
		"coordinator moved, cancelled": {code: sarama.ErrNotCoordinatorForConsumer, want: 1},
		// The partition may have another owner by now.
		"member removed": {code: sarama.ErrUnknownMemberId, want: -1},
	}
	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			r := newRig(t, embeddedCluster(t), &saramagroup.Options{}, 1)
			proxy := faultnet.New(embeddedtest.Dialer{}.DialContext)
			r.adjust = func(c *sarama.Config) {
				c.Net.Proxy.Enable = true
				c.Net.Proxy.Dialer = proxy
				c.Consumer.Group.Rebalance.GroupStrategies[0] = sarama.NewBalanceStrategyCooperativeSticky()
			}
			r.produce(0, 1)
			h := &handler{}
			h.consume = func(s session, c claim) error {
				s.MarkMessage(h.take(c), "")
				return drain(c)
			}
			g := r.group("a")
			ctx, cancel := context.WithCancel(r.Context())
			var running sync.WaitGroup
			defer running.Wait()
			defer cancel()
			running.Go(func() { r.consume(ctx, g, h) })
			r.await(h, "got 0", 1)

			release := failSyncAndHoldJoin(proxy, test.code)
			defer release()
			r.must(g.(saramagroup.Group).Rejoin("test"))
			time.Sleep(2 * time.Second)
			if test.closes {
				running.Go(func() { _ = g.Close() })
			} else {
				cancel()
			}
			time.Sleep(5 * time.Second)

			if got := r.committed(); got != test.want {
				t.Errorf("the committed offset = %d, want %d", got, test.want)
			}
		})
	}
}

// failSyncAndHoldJoin replaces the next SyncGroup response by an error. It holds
// later JoinGroup requests until release is called.
func failSyncAndHoldJoin(proxy *faultnet.Proxy, code sarama.KError) (release func()) {
	var failed atomic.Bool
	released := make(chan struct{})
	proxy.SetEdit(func(x *faultnet.Exchange) {
		switch x.Request.(type) {
		case *kmsg.SyncGroupRequest:
			if !failed.Swap(true) {
				x.Forward().(*kmsg.SyncGroupResponse).ErrorCode = int16(code)
			}
		case *kmsg.JoinGroupRequest:
			if failed.Load() {
				<-released
			}
		}
	})
	return func() { close(released) }
}

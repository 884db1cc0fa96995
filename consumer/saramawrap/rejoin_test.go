package saramawrap_test

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

func TestBrokerGetsTheReasonOfRejoin(t *testing.T) {
	for name, s := range map[string]setup{
		"eager": with(cooperativeSticky), "cooperative": cooperatively(with(cooperativeSticky)),
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 2, 0)
			var reason atomic.Pointer[string]
			s = adjusted(s, func(c *sarama.Config) { c.Version = sarama.V3_2_0_0 })
			a := r.start("a", through(s, func(x *faultnet.Exchange) {
				if join, ok := x.Request.(*kmsg.JoinGroupRequest); ok && join.Reason != nil {
					reason.CompareAndSwap(nil, join.Reason) // the join that starts the rebalance
				}
			}))
			_, before := r.settle(a)

			r.must(a.rejoin())
			r.awaitGeneration(before+1, a)

			if got := reason.Load(); got == nil || !strings.HasSuffix(*got, ": test") {
				t.Errorf("the join has the reason %v, want that of Rejoin", got)
			}
		})
	}
}

// The follower's heartbeats wait, so it does not learn that it has left.
func TestIdleAttachedMemberLeavesOnceForManyRejoins(t *testing.T) {
	r := newRig(t, 1, 0)
	a := r.start("a", with(cooperativeSticky))
	r.settle(a)
	var leaves atomic.Int32
	var holding atomic.Bool
	heartbeats := r.newGate()
	b := r.start("b", through(attached(with(cooperativeSticky)), func(x *faultnet.Exchange) {
		switch key := kmsg.Key(x.Request.Key()); {
		case key == kmsg.LeaveGroup:
			leaves.Add(1)
		case key == kmsg.Heartbeat && holding.Load():
			heartbeats.pass()
		}
	}))
	_, before := r.settle(a, b)
	holding.Store(true)
	<-heartbeats.reached

	for range 20 {
		r.must(b.rejoin())
	}
	embeddedtest.Eventually(t, "the member leaves", func() bool { return leaves.Load() > 0 })
	heartbeats.open()
	r.awaitGeneration(before+1, a, b)

	if got := leaves.Load(); got != 1 {
		t.Errorf("got %d LeaveGroup requests, want 1", got)
	}
}

package saramawrap_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// keepWhileWaiting forwards a JoinGroup or SyncGroup, and sends heartbeats for
// its member until the response comes. Kafka never expires a member that waits
// for others. kfake does, and then leaves the request without a response.
func (r *rig) keepWhileWaiting(x *faultnet.Exchange) {
	var member string
	switch request := x.Request.(type) {
	case *kmsg.JoinGroupRequest:
		member = request.MemberID
	case *kmsg.SyncGroupRequest:
		member = request.MemberID
	}
	if member == "" {
		return
	}

	responded := make(chan struct{})
	var beats sync.WaitGroup
	beats.Go(func() {
		for {
			select {
			case <-responded:
				return
			case <-time.After(shortSession / 20):
				r.heartbeat(member)
			}
		}
	})

	x.Forward()
	close(responded)
	beats.Wait()
}

// heartbeat ignores errors, as the group may have changed or the test ended.
func (r *rig) heartbeat(member string) {
	fake := r.cluster.Fake()
	group := fake.GroupInfo(r.name)
	if group == nil {
		return
	}

	coordinator := sarama.NewBroker(r.addrs[fake.CoordinatorFor(r.name)])
	_ = coordinator.Open(r.cluster.Config("keeper"))
	defer coordinator.Close()
	_, _ = coordinator.Heartbeat(&sarama.HeartbeatRequest{GroupId: r.name, MemberId: member, GenerationId: group.Epoch})
}

// On a busy machine, a story's peer can take this long to join.
func TestRigKeepsAMemberThatWaitsForASlowPeer(t *testing.T) {
	tune.Slow(t)
	r := newRig(t, 3, 0)
	s := setup{adjust: func(c *sarama.Config) { c.Consumer.Group.Session.Timeout = shortSession }}
	a := r.start("a", through(s, r.keepWhileWaiting))
	r.settle(a)

	var slow atomic.Bool
	b := r.start("b", through(setup{}, func(x *faultnet.Exchange) {
		if x.Request.Key() == kmsg.JoinGroup.Int16() && slow.Swap(false) {
			x.Wait(shortSession + time.Second)
		}
	}))
	r.settle(a, b)
	member := (*a.session.Load()).MemberID()

	slow.Store(true)
	c := r.start("c", setup{})
	r.settle(a, b, c)

	if got := (*a.session.Load()).MemberID(); got != member {
		t.Errorf("the member is %s after the rebalance, want still %s", got, member)
	}
}

package saramawrap_test

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// A fault is what happens to so many requests.
type fault struct {
	name  string
	times int
}

var (
	refused = fault{name: "refused", times: 1}
	outage  = fault{name: "outage", times: 10} // more refusals than two rounds of Sarama's retries
	denied  = fault{name: "denied", times: 1}
	cut     = fault{name: "cut", times: 1}
	hangs   = fault{name: "hangs", times: 1} // for longer than the session timeout

	faults = []fault{refused, outage, denied, cut, hangs}
)

// A window picks the requests that get a story's fault.
type window struct {
	story

	mu           sync.Mutex
	open, closed bool
	passing      []kmsg.Key
	left         int
	// added is the partition that a departure adds. Only its claim meets the
	// fault, so that two claims cannot compete for the fault in a new session.
	added *int32
}

func (w *window) openAt(o opening) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if o == w.moment.opens && !w.open {
		w.open = true
		w.passing = w.moment.after
		w.left = w.fault.times
	}
}

// close ends the window if it has opened.
func (w *window) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = w.open
}

// noteClaim ends the window when a claim begins.
func (w *window) noteClaim(partition int32) (closes bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.added != nil && *w.added != partition {
		return false
	}
	w.closed = w.open
	return true
}

func (w *window) limitTo(partition int32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.added = &partition
}

func (w *window) isClosed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.closed
}

func (w *window) hits() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.fault.times - w.left
}

// picks sees each request of the member.
func (w *window) picks(x *faultnet.Exchange) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	switch key := kmsg.Key(x.Request.Key()); {
	case !w.open || w.closed || w.spares(x):
	case key == kmsg.JoinGroup && w.moment.opens != inConsume && w.moment.opens != inRebalance:
		w.closed = true
	case len(w.passing) > 0:
		if key == w.passing[0] {
			w.passing = w.passing[1:]
		}
	case key == w.request && w.left > 0:
		w.left--
		w.closed = w.left == 0 && w.moment.trigger == nothing
		return true
	}
	return false
}

// spares reports whether a request is no part of the moment. The caller must
// hold the lock.
func (w *window) spares(x *faultnet.Exchange) bool {
	if list, ok := x.Request.(*kmsg.ListOffsetsRequest); ok && w.added != nil {
		isAdded := func(p kmsg.ListOffsetsRequestTopicPartition) bool { return p.Partition == *w.added }
		return !slices.ContainsFunc(list.Topics[0].Partitions, isAdded)
	}
	if w.moment.twist == onlyTheGuest {
		return !hasGuestsID(x.ClientID)
	}

	// A periodic heartbeat would fall into the moment only by chance.
	return w.moment.trigger != nothing && isPeriodic(x.Request)
}

// hasGuestsID reports whether a client is the member without topics that joins
// a cooperative group to start a rebalance.
func hasGuestsID(clientID string) bool { return strings.HasPrefix(clientID, "assignkit-guest") }

// isPeriodic tells Sarama's heartbeats from the wrapper's. Sarama sends version
// 4 under the tests' configuration, and the wrapper 0 or 3.
func isPeriodic(request kmsg.Request) bool {
	return request.Key() == kmsg.Heartbeat.Int16() && request.GetVersion() >= 4
}

// refuse responds as a broker that lacks the role, or that denies access.
func refuse(x *faultnet.Exchange, deny bool) {
	refusal, denial := kerr.NotCoordinator, kerr.GroupAuthorizationFailed
	switch kmsg.Key(x.Request.Key()) {
	case kmsg.FindCoordinator:
		refusal = kerr.CoordinatorNotAvailable
	case kmsg.Metadata:
		refusal, denial = kerr.LeaderNotAvailable, kerr.TopicAuthorizationFailed
	case kmsg.ListOffsets:
		refusal, denial = kerr.NotLeaderForPartition, kerr.TopicAuthorizationFailed
	case kmsg.Heartbeat:
		x.Response = x.Request.ResponseKind() // it must not keep the member alive
	}

	if deny {
		refusal = denial
	}
	x.Refuse(refusal.Code)
}

// keepWhileWaiting forwards a JoinGroup or SyncGroup, and sends heartbeats for
// its member until the response comes. Kafka's session timeout spares a member
// that waits for others. kfake's does not, and the request gets no response.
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

package membership_test

import (
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// revokeAfter rejects heartbeats for over 11 s. The next heartbeat response
// then revokes partition 1.
func revokeAfter(t *testing.T, first, others wire.Code) *consumerRig {
	r := joinedRig(t, membership.Config{Rebalance: 10 * time.Second})
	r.refusals = append([]wire.Code{first}, slices.Repeat([]wire.Code{others}, 100)...)
	r.run(brokerInterval + 11*time.Second)
	r.refusals = nil
	r.revoke(peerID, 2)
	return r
}

func TestRefusedHeartbeatsDoNotStartRebalanceTimeout(t *testing.T) {
	for _, codes := range [][2]wire.Code{
		{wire.CoordinatorLoading, wire.CoordinatorLoading},
		{wire.TopicAuthorizationFailed, wire.TopicAuthorizationFailed},
		{wire.NotCoordinator, wire.CoordinatorLoading}, // the next coordinator restarts the timeout
	} {
		if r := revokeAfter(t, codes[0], codes[1]); r.called(membership.Lost) || !r.called(membership.Revoke) {
			t.Errorf("%v: callbacks %v", codes, r.calledAt)
		}
	}
}

// Kafka returns COORDINATOR_NOT_AVAILABLE for a write that times out, which may
// take effect all the same.
func TestDoubtfulHeartbeatStartsRebalanceTimeout(t *testing.T) {
	if r := revokeAfter(t, wire.CoordinatorNotAvailable, wire.TopicAuthorizationFailed); !r.called(membership.Lost) {
		t.Errorf("callbacks %v", r.calledAt)
	}
}

func TestRefusedJoinNeedsNoLeave(t *testing.T) {
	r := newConsumerRig(t, membership.Config{})
	r.refusals = slices.Repeat([]wire.Code{wire.CoordinatorLoading}, 100)
	r.step(membership.Start{})
	r.run(5 * time.Second)
	r.step(membership.Leave{AlwaysLeave: true})
	if r.ended == nil || r.ended.LeaveCode != wire.None {
		t.Errorf("end = %+v", r.ended)
	}
}

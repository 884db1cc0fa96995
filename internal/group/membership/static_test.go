package membership

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// The unsubscribed topic may be one that a previous instance subscribed to.
func TestRestartedStaticMemberRejoinsOnceIfAssignedUnsubscribedTopic(t *testing.T) {
	r := newJoiningRig(t, Config{InstanceID: "i"})

	r.reply(asFollower(1))
	r.reply(syncReply(t, firstOf("t", "u")))

	r.wantState(Joining)

	r.reply(asFollower(2))
	r.reply(syncReply(t, firstOf("t", "u")))

	r.wantState(Stable)
}

func TestDynamicMemberDoesNotRejoinIfAssignedUnsubscribedTopic(t *testing.T) {
	r := newJoiningRig(t, Config{})

	r.reply(asFollower(1))
	r.reply(syncReply(t, firstOf("t", "u")))

	r.wantState(Stable)
}

// The group may know the instance before the member has its id.
func TestStaticMemberLeavesByInstanceIDBeforeFirstJoinResponse(t *testing.T) {
	r := newJoiningRig(t, Config{InstanceID: "i"})

	r.step(Leave{AlwaysLeave: true})

	if got, want := wantRequest[wire.Leave](r), (wire.Leave{Group: "g", InstanceID: "i"}); got != want {
		t.Fatalf("LeaveGroup = %+v, want %+v", got, want)
	}
	r.reply(wire.LeaveReply{})
	r.wantEnd(nil)
}

func TestLeavingStaticMemberSendsNothingWithoutCoordinator(t *testing.T) {
	r := newStableRig(t, Config{InstanceID: "i"})
	r.step(Leave{})

	r.step(Disconnected{Lane: Group})

	for range 10 {
		r.advance(time.Second)
		r.wantNoRequest()
	}
}

func TestStaticMemberFencedDuringShutdownReportsError(t *testing.T) {
	r := newStableRig(t, Config{InstanceID: "i"})
	r.step(Leave{AlwaysLeave: true})
	revoke := r.wantCallback(Revoke, "t[0-1]")
	deadline := r.m.leave.deadline

	r.heartbeat(wire.FencedInstanceID)

	r.wantCancelled(revoke, true)
	r.wantLossCode(wire.FencedInstanceID)
	if r.m.leave.deadline != deadline {
		t.Errorf("shutdown deadline = %v, want it to stay at %v", r.m.leave.deadline, deadline)
	}
	r.step(CallbackDone{ID: revoke.ID})
	r.wantEnd(wire.FencedInstanceID)
	r.wantNoRequest()
}

package membership

import (
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

func TestUnstartedMemberEndsAtOnce(t *testing.T) {
	m, err := New(Config{Group: "g", Offers: []Offer{eager("c")}})
	if err != nil {
		t.Fatalf("New() = %v, want no error", err)
	}
	r := &rig{t: t, m: m}

	r.step(Leave{})

	r.wantEnd(nil)
	r.wantWakeAt(Never)
}

func TestEndReportsWhetherLeaveGroupWasSent(t *testing.T) {
	tests := map[string]struct {
		instance string
		draining bool
		leave    Leave
		wantLeft bool
	}{
		"dynamic":                    {wantLeft: true},
		"dynamic with Stay":          {leave: Leave{Stay: true}},
		"static":                     {instance: "i"},
		"static with AlwaysLeave":    {instance: "i", leave: Leave{AlwaysLeave: true}, wantLeft: true},
		"static, draining":           {instance: "i", draining: true, wantLeft: true},
		"static, draining with Stay": {instance: "i", draining: true, leave: Leave{Stay: true}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{InstanceID: test.instance})
			if test.draining {
				r.step(Drain{})
			}
			test.leave.Prompt = true

			r.step(test.leave)
			r.finishCallback()

			if test.wantLeft {
				r.wantNoEnd()
				wantRequest[wire.Leave](r)
				r.reply(wire.LeaveReply{})
			}
			r.wantEnd(nil)
			if r.out.Ended.Left != test.wantLeft {
				t.Errorf("Step().Ended.Left = %t, want %t", r.out.Ended.Left, test.wantLeft)
			}
		})
	}
}

func TestStayPreventsHandOverAndLeaveGroup(t *testing.T) {
	tests := map[string]struct {
		instance string
		leave    Leave
	}{
		"dynamic":                  {leave: Leave{Stay: true}},
		"dynamic with Prompt":      {leave: Leave{Stay: true, Prompt: true}},
		"dynamic with AlwaysLeave": {leave: Leave{Stay: true, AlwaysLeave: true}},
		"static":                   {instance: "i", leave: Leave{Stay: true}},
		"static with Prompt":       {instance: "i", leave: Leave{Stay: true, Prompt: true}},
		"static with AlwaysLeave":  {instance: "i", leave: Leave{Stay: true, AlwaysLeave: true}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{HandOver: true, InstanceID: test.instance})

			r.step(test.leave)

			r.wantCallback(Revoke, "t[0-1]")
			r.finishCallback()
			r.wantEnd(nil)
			r.wantNoRequest()
		})
	}
}

func TestMemberThatNeverGotIDSendsNoLeaveGroup(t *testing.T) {
	r := newJoiningRig(t, Config{})

	r.step(Leave{})
	r.step(Disconnected{Lane: Group})

	r.wantEnd(nil)
}

func TestRemovedMemberSendsNoLeaveGroup(t *testing.T) {
	r := newStableRig(t, Config{})
	r.heartbeat(wire.UnknownMemberID)
	r.finishCallback()

	r.step(Leave{})

	r.wantEnd(nil)
}

func TestMemberWaitsForLostCallbackAfterLeaveGroup(t *testing.T) {
	r := newStableRig(t, Config{})
	r.rejoin()
	r.completeRound(3)
	lost := r.wantCallback(Lost, "t[0-1]")

	r.step(Leave{Prompt: true})
	r.reply(wire.LeaveReply{})

	r.wantNoEnd()
	if _, generation, mayCommit := r.m.Identity(); generation != strategy.NoGeneration || mayCommit {
		t.Errorf("Identity() = _, %d, %t, want no generation and false", generation, mayCommit)
	}
	r.step(CallbackDone{ID: lost.ID})
	r.wantEnd(nil)
}

func TestLeavingMemberRediscoversCoordinatorIfCommitConnectionBreaks(t *testing.T) {
	r := newStableRig(t, Config{})
	r.step(Leave{Prompt: true})
	r.commit(1, 0, 5)

	r.step(Disconnected{Lane: Offsets})
	r.awaitRequest()

	wantRequest[wire.FindCoordinator](r)
	r.wantState(Leaving)
	r.reply(wire.FindCoordinatorReply{Node: 2})
	r.awaitCommit()
	r.reply(commitReply(wire.None))
	r.wantAnswer(1, wire.None)
}

// unencodable subscribes to a topic whose name is too long for the protocol.
var unencodable = Subscribe{Topics: []string{strings.Repeat("x", 1<<16)}}

func TestUnencodableSubscriptionEndsNewMember(t *testing.T) {
	r := newRig(t, Config{})

	r.stepKeepingOutput(unencodable)
	r.findCoordinator()

	r.wantEndWithAnyError()
}

func TestUnencodableSubscriptionShutsStableMemberDown(t *testing.T) {
	tests := map[string]struct {
		instance       string
		wantState      State
		wantLeaveGroup bool
	}{
		"dynamic": {wantState: Leaving, wantLeaveGroup: true},
		"static":  {instance: "i", wantState: Ended},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{InstanceID: test.instance})

			r.step(unencodable)
			r.finishCallback()

			r.wantState(test.wantState)
			wantRequestIf[wire.Leave](r, test.wantLeaveGroup)
		})
	}
}

package membership

import (
	"errors"
	"strings"
	"testing"
	"time"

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

// leaveTimeout is Config.Leave in these tests.
const leaveTimeout = 30 * time.Second

func TestHandOverAtShutdownGetsThirdOfLeaveTimeout(t *testing.T) {
	tests := map[string]struct {
		after time.Duration
		want  State
	}{
		"just in time": {after: leaveTimeout/3 - 1, want: Joining},
		"out of time":  {after: leaveTimeout / 3, want: Leaving},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{HandOver: true, Leave: leaveTimeout})
			r.step(Leave{})
			r.wantWakeAt(r.now + leaveTimeout/3)

			r.advance(test.after)

			r.wantState(test.want)
		})
	}
}

func TestHandOverAtShutdownEndsIfCoordinatorIsLost(t *testing.T) {
	r := newStableRig(t, Config{HandOver: true})
	r.step(Leave{})
	r.wantState(Joining)
	r.wantDrained(false)

	r.step(Disconnected{Lane: Group})

	r.wantState(Leaving)
	r.wantCallback(Revoke, "t[0-1]")
}

func TestFailedAssignDuringHandOverLeavesAsFirstRequested(t *testing.T) {
	r := newStableRig(t, Config{HandOver: true})
	r.step(Leave{Reason: "deploy"})
	r.reply(asFollower(2))
	r.syncWithHints(followUpIn(time.Second, 0), 0, 1, 2)
	r.wantState(Stable)
	assign := r.wantCallback(Assign, "t[2]")

	r.step(CallbackDone{ID: assign.ID, Err: errors.New("disk full")})

	r.wantState(Leaving)
	if got := r.m.leave; got.err != nil || got.reason != "deploy" {
		t.Errorf("shutdown = %+v, want the reason deploy and no error", got)
	}
}

// newHandingOverRig returns a member that began to shut down five seconds ago,
// at time 0. It prefetches t-3, waits for a follow-up rebalance, and has a
// commit in flight.
func newHandingOverRig(t *testing.T) *rig {
	t.Helper()
	r := newStableRig(t, Config{HandOver: true, Leave: leaveTimeout})
	r.step(sizeOfT(4)) // starts a rebalance
	r.reply(asFollower(2))
	hints := followUpIn(time.Hour, 0)
	hints.Coming = ofT(3)
	r.syncWithHints(hints, 0, 1)

	r.step(Leave{})
	r.wantState(Stable)
	r.now += 5 * time.Second
	r.commit(1, 0, 5)
	return r
}

func TestPromptLeaveEndsHandOverAndPrefetching(t *testing.T) {
	r := newHandingOverRig(t)

	r.step(Leave{Prompt: true})

	r.wantState(Leaving)
	r.wantComing("nothing")
	r.wantCallback(Revoke, "t[0-1]")
}

func TestSecondLeaveDoesNotExtendShutdownDeadline(t *testing.T) {
	r := newHandingOverRig(t)

	r.step(Leave{Prompt: true})
	revoke := r.wantCallback(Revoke, "t[0-1]")
	for r.now < leaveTimeout {
		r.wake()
		if r.now < leaveTimeout {
			r.wantNoAnswer()
		}
	}

	r.wantElapsed(0, leaveTimeout)
	r.wantCancelled(revoke, true)
	r.wantAnswer(1, wire.UnknownMemberID)
	r.step(CallbackDone{ID: revoke.ID})
	r.wantNoAnswer()
	r.wantEnd(nil)
}

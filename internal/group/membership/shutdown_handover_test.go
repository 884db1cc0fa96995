package membership

import (
	"errors"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
)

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

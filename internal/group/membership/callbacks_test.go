package membership

import (
	"errors"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
)

func TestAssignDeadlineCountsFromSendingSync(t *testing.T) {
	const rebalance = 20 * time.Second
	r := newJoiningRig(t, Config{Rebalance: rebalance})
	r.reply(asFollower(1))
	sent := r.now

	r.now += 5 * time.Second
	r.sync(0, 1)

	if got, want := r.wantCallback(Assign, "t[0-1]").Deadline, sent+rebalance; got != want {
		t.Errorf("Callback.Deadline = %v, want %v", got, want)
	}
}

func TestRevokeDeadlineCountsFromSendingLastHeartbeat(t *testing.T) {
	const rebalance = 20 * time.Second
	r := newStableRig(t, Config{Rebalance: rebalance})
	r.awaitRequest()
	sent := r.now
	r.now += 100 * time.Millisecond
	r.reply(wire.HeartbeatReply{})

	r.now += time.Second
	r.step(Leave{})

	if got, want := r.wantCallback(Revoke, "t[0-1]").Deadline, sent+rebalance; got != want {
		t.Errorf("Callback.Deadline = %v, want %v", got, want)
	}
}

// A join may wait past this member's rebalance timeout, if another member's
// timeout is longer.
func TestRevokeDuringLongJoinGetsFutureDeadline(t *testing.T) {
	r := newStableRig(t, Config{Rebalance: 10 * time.Second})
	r.rejoin()

	r.now += 12 * time.Second
	r.step(Leave{Prompt: true})

	if got := r.wantCallback(Revoke, "t[0-1]").Deadline; got <= r.now {
		t.Errorf("Callback.Deadline = %v, want it after %v", got, r.now)
	}
}

func TestProcessingIncludesRunningRevokeButNotRunningAssign(t *testing.T) {
	r := newStableRig(t, Config{})
	r.rejoin()

	r.completeRound(2, 1, 2)

	r.wantCallback(Revoke, "t[0]")
	r.wantPartitions("Processing()", r.m.Processing(), "t[0-1]")

	r.finishCallback()

	r.wantCallback(Assign, "t[2]")
	r.wantPartitions("Processing()", r.m.Processing(), "t[1]")
}

// In Output.Cancel, 0 means no callback.
func TestCallbackIDsAreDistinctAndNotZero(t *testing.T) {
	r := newJoiningRig(t, Config{})

	r.completeRound(1, 0)
	assign := r.wantCallback(Assign, "t[0]")
	r.finishCallback()
	r.step(Leave{})
	revoke := r.wantCallback(Revoke, "t[0]")

	if assign.ID == 0 || revoke.ID == 0 || assign.ID == revoke.ID {
		t.Errorf("Callback.ID = %d and then %d, want two distinct ids other than 0", assign.ID, revoke.ID)
	}
}

func TestRebalanceCancelsAssignOfEagerMember(t *testing.T) {
	r := newJoiningRig(t, Config{Offers: []Offer{eager("c")}})
	r.completeRound(1, 0, 1)
	assign := r.wantCallback(Assign, "t[0-1]")

	r.heartbeat(wire.RebalanceInProgress)

	r.wantCancelled(assign, true)
}

func TestRebalanceDoesNotCancelRevokeOfEagerMember(t *testing.T) {
	r := newStableRig(t, Config{Offers: []Offer{eager("c")}})
	r.rejoin()
	revoke := r.wantCallback(Revoke, "t[0-1]")

	r.heartbeat(wire.RebalanceInProgress)

	r.wantCancelled(revoke, false)
}

// newCancelledAssignRig returns a member that was removed from the group during
// the returned Assign callback.
func newCancelledAssignRig(t *testing.T) (*rig, *Callback) {
	t.Helper()
	r := newJoiningRig(t, Config{})
	r.completeRound(1, 0, 1)
	assign := r.wantCallback(Assign, "t[0-1]")

	r.heartbeat(wire.UnknownMemberID)
	r.wantCancelled(assign, true)
	r.wantNoCallback()
	return r, assign
}

func TestErrorOfCancelledAssignIsIgnored(t *testing.T) {
	r, assign := newCancelledAssignRig(t)

	r.step(CallbackDone{ID: assign.ID, Err: errors.New("cancelled")})

	r.wantCallback(Lost, "t[0-1]")
	r.wantState(Joining)
}

func TestResultOfUnknownCallbackIsIgnored(t *testing.T) {
	r, assign := newCancelledAssignRig(t)

	r.step(CallbackDone{ID: assign.ID + 7})

	r.wantNoCallback()
}

func TestFailedAssignEndsMemberEvenAfterCancelledOne(t *testing.T) {
	r, cancelled := newCancelledAssignRig(t)
	r.step(CallbackDone{ID: cancelled.ID, Err: errors.New("cancelled")})
	r.finishCallback() // Lost
	r.wake()
	r.completeRound(4, 0)
	assign := r.wantCallback(Assign, "t[0]")
	failure := errors.New("disk full")

	r.step(CallbackDone{ID: assign.ID, Err: failure})

	r.wantState(Leaving)
	r.wantCallback(Revoke, "t[0]")
	r.finishCallback()
	r.reply(wire.LeaveReply{})
	r.wantEnd(failure)
}

// One lost partition is enough to cancel a Revoke, because that partition may
// have a new owner. An Assign is cancelled only if it has none left.
func TestMissedRoundCancelsCallbackOfLostPartitions(t *testing.T) {
	tests := map[string]struct {
		before, after []int32 // the assignments around the missed round
		wantRunning   Kind
		wantCancelled bool
	}{
		"part of a Revoke":    {before: nil, after: []int32{0}, wantRunning: Revoke, wantCancelled: true},
		"no part of a Revoke": {before: []int32{0}, after: []int32{1}, wantRunning: Revoke},
		"part of an Assign":   {before: []int32{0, 1, 2, 3}, after: []int32{0, 1, 2}, wantRunning: Assign},
		"the whole of an Assign": {
			before: []int32{0, 1, 2, 3}, after: []int32{0, 1}, wantRunning: Assign, wantCancelled: true,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{})
			r.rejoin()
			r.completeRound(2, test.before...)
			running := r.out.Callback
			if running == nil || running.Kind != test.wantRunning || running.Generation != 2 {
				t.Fatalf("Step().Callback = %+v, want %v in generation 2", running, test.wantRunning)
			}
			r.heartbeat(wire.RebalanceInProgress)

			r.completeRound(4, test.after...)

			r.wantCancelled(running, test.wantCancelled)
			if len(r.m.lost.plus(r.m.lostInRevoke)) == 0 {
				t.Errorf("lost partitions = nothing, want some: %s", r.describe())
			}
		})
	}
}

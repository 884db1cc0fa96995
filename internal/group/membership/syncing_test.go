package membership

import (
	"reflect"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
)

func TestLeaderIsAskedToComputeAssignment(t *testing.T) {
	r := newStableRig(t, Config{HandOver: true})
	r.step(sizeOfT(4)) // starts a rebalance

	r.reply(asLeader(2))

	want := &Compute{Generation: 2, Protocol: "c", Leader: "me", Members: []protocol.JoinMember{{ID: "me"}}}
	if !reflect.DeepEqual(r.out.Compute, want) {
		t.Errorf("Step().Compute = %+v, want %+v", r.out.Compute, want)
	}
}

func TestOnlyLeaderWithMemberListComputesAssignment(t *testing.T) {
	tests := map[string]struct {
		leader  string
		members []protocol.JoinMember
	}{
		"leader without members": {leader: "me"},
		"follower with members":  {leader: "other", members: []protocol.JoinMember{{ID: "me"}}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newJoiningRig(t, Config{})
			join := asFollower(1)
			join.Leader = test.leader
			join.Members = test.members

			r.reply(join)

			if r.out.Compute != nil {
				t.Errorf("Step().Compute = %+v, want nil", r.out.Compute)
			}
			if got := wantRequest[wire.Sync](r).Assignments; got != nil {
				t.Errorf("SyncGroup.Assignments = %v, want nil", got)
			}
		})
	}
}

// A coordinator that takes over during a round uses its generation again. The
// assignment for the first round may then still arrive.
func TestAssignmentOfAbandonedRoundIsNotSent(t *testing.T) {
	r := newRig(t, Config{})
	leadWith := func(follower string) Computed {
		join := asLeader(1)
		join.Members = append(join.Members, protocol.JoinMember{ID: follower})
		r.findCoordinator()
		r.reply(join)
		return Computed{Generation: r.out.Compute.Generation, Reissue: r.out.Compute.Reissue}
	}
	abandoned := leadWith("old")
	r.step(Disconnected{Lane: Group})
	r.awaitRequest()
	current := leadWith("new")

	r.step(abandoned)

	r.wantNoRequest()

	r.step(current)

	wantRequest[wire.Sync](r)
}

func TestObserversGetWholeAssignment(t *testing.T) {
	r := newJoiningRig(t, Config{})
	r.reply(asFollower(3))

	r.syncWithHints(protocol.UserData{Assignor: []byte("x")}, 0)

	got := r.out.Assigned
	if got == nil || got.Generation != 3 || got.Protocol != "c" || got.Leader != "other" || len(got.UserData) == 0 {
		t.Fatalf("Step().Assigned = %+v, want generation 3, protocol c, leader other and user data", got)
	}
	r.wantPartitions("Step().Assigned.Partitions", got.Partitions, "t[0]")
	r.wantLossCode(wire.None)
}

func TestMalformedAssignmentMakesDynamicMemberLeave(t *testing.T) {
	r := newJoiningRig(t, Config{})
	r.reply(asFollower(1))

	r.reply(wire.SyncReply{Assignment: []byte{0}})

	if got, want := wantRequest[wire.Leave](r).Reason, "bad assignment"; got != want {
		t.Errorf("LeaveGroup.Reason = %q, want %q", got, want)
	}
	r.reply(wire.LeaveReply{})
	r.wantEndWithAnyError()
}

func TestMalformedAssignmentEndsStaticMember(t *testing.T) {
	r := newJoiningRig(t, Config{InstanceID: "i"})
	r.reply(asFollower(1))

	r.reply(wire.SyncReply{Assignment: []byte{0}})

	r.wantEndWithAnyError()
}

// The assignment in a slow response may be stale.
func TestHeartbeatFollowsSlowSyncAtOnce(t *testing.T) {
	tests := map[string]struct {
		syncTakes     time.Duration
		wantHeartbeat bool
	}{
		"one heartbeat interval": {syncTakes: 3 * time.Second},
		"longer":                 {syncTakes: 3*time.Second + 1, wantHeartbeat: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newJoiningRig(t, Config{})
			r.reply(asFollower(1))

			r.now += test.syncTakes
			r.sync(0)

			wantRequestIf[wire.Heartbeat](r, test.wantHeartbeat)
		})
	}
}

// After a missed rebalance, the partitions may have had another owner.
func TestRemovedPartitionsAreLostAfterMissedRound(t *testing.T) {
	tests := map[string]struct {
		generation int32
		want       Kind
	}{
		"next generation":    {generation: 2, want: Revoke},
		"skipped generation": {generation: 3, want: Lost},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{})
			r.rejoin()

			r.completeRound(test.generation, 0)

			r.wantCallback(test.want, "t[1]")
		})
	}
}

func TestMissedRoundAffectsOnlyNextAssignment(t *testing.T) {
	r := newStableRig(t, Config{})
	r.rejoin()
	r.completeRound(3, 0)
	lost := r.wantCallback(Lost, "t[1]")
	r.wantLossCode(wire.IllegalGeneration)
	r.stepKeepingOutput(CallbackDone{ID: lost.ID})

	r.completeRound(4)

	r.wantCallback(Revoke, "t[0]")
}

func TestAssignmentResetsBackoff(t *testing.T) {
	r := newJoiningRig(t, Config{Session: 20 * time.Second})
	for range 3 {
		r.reply(wire.JoinReply{Code: wire.CoordinatorLoading})
		r.awaitRequest()
	}
	r.completeRound(1, 0)

	for r.m.State() == Stable { // until a heartbeat times out
		r.wake()
	}
	failed := r.now
	r.awaitRequest()

	// The first backoff is 100 ms, plus a jitter of at most 20%.
	if got, most := r.now-failed, 120*time.Millisecond; got > most {
		t.Errorf("backoff = %v, want at most %v", got, most)
	}
}

// After a missed rebalance, the partitions may have other owners, whose offsets
// a commit in the new generation would overwrite.
func TestCommitAfterFailedSyncUsesItsGenerationUnlessOneWasMissed(t *testing.T) {
	tests := map[string]struct{ round, wantGeneration int32 }{
		"next generation":    {round: 2, wantGeneration: 2},
		"skipped generation": {round: 3, wantGeneration: 1},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{})
			r.rejoin()
			r.reply(asFollower(test.round))
			r.reply(wire.SyncReply{Code: wire.RebalanceInProgress}) // the member joins again
			r.commit(1, 0, 1)

			r.reply(commitReply(wire.IllegalGeneration))

			if _, generation, _ := r.m.Identity(); generation != test.wantGeneration {
				t.Errorf("Identity() has generation %d, want %d", generation, test.wantGeneration)
			}
		})
	}
}

// Another client's leader may read the generation from the user data, which the
// assignor made before the failed sync.
func TestClaimKeepsTheFailedRoundAfterACommitInIt(t *testing.T) {
	r := newStableRig(t, Config{})
	r.rejoin()
	r.reply(asFollower(2))
	r.reply(wire.SyncReply{Code: wire.RebalanceInProgress})
	r.commit(1, 0, 1)

	r.reply(commitReply(wire.IllegalGeneration))

	if !r.m.keptThroughRound() {
		t.Error("keptThroughRound() = false, want true")
	}
}

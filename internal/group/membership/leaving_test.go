package membership

import (
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// These tests shut a member down during a rebalance; see leaving.go.

// newLeavingInSyncRig returns a member of generation 1 that began to shut down
// while it synced in the given generation. Its Revoke is running, and the test
// can still respond to its SyncGroup.
func newLeavingInSyncRig(t *testing.T, generation int32) *rig {
	t.Helper()
	r := newStableRig(t, Config{})
	r.rejoin()
	r.reply(asFollower(generation))
	sync := r.lastRequest()

	r.step(Leave{})
	r.wantCallback(Revoke, "t[0-1]")
	r.out.Requests = []Request{sync}
	return r
}

// reconnect breaks the connection to the coordinator, and finds another one.
func (r *rig) reconnect() {
	r.t.Helper()
	r.step(Disconnected{Lane: Group})
	r.awaitRequest()
	r.reply(wire.FindCoordinatorReply{Node: 2})
}

func TestLeavingMemberHeartbeatsInBothGenerationsAfterInterruptedSync(t *testing.T) {
	r := newLeavingInSyncRig(t, 2)
	revoke := r.out.Callback

	r.reconnect()

	r.awaitRequest()
	r.wantHeartbeatIn(1)
	r.reply(wire.HeartbeatReply{Code: wire.IllegalGeneration})
	r.wantCancelled(revoke, false)

	r.awaitRequest()
	r.wantHeartbeatIn(2)
	r.reply(wire.HeartbeatReply{Code: wire.IllegalGeneration})
	r.wantCancelled(revoke, true)
}

func TestLeavingMemberIgnoresLateHeartbeatOfPreviousGeneration(t *testing.T) {
	r := newLeavingInSyncRig(t, 2)
	r.reconnect()
	r.awaitRequest()
	r.wantHeartbeatIn(1)
	heartbeat := r.lastRequest()
	r.commit(1, 0, 5)
	r.reply(commitReply(wire.IllegalGeneration))
	r.wantCommitIn(2)

	r.replyTo(heartbeat, wire.HeartbeatReply{Code: wire.RebalanceInProgress})

	if _, generation, _ := r.m.Identity(); generation != 2 {
		t.Errorf("Identity() has generation %d, want 2", generation)
	}
}

// After a missed rebalance, the partitions may have other owners.
func TestLeavingFollowerCommitsInNewGenerationUnlessItMissedOne(t *testing.T) {
	tests := map[string]struct{ round, wantGeneration int32 }{
		"next generation":    {round: 2, wantGeneration: 2},
		"skipped generation": {round: 3, wantGeneration: 1},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newLeavingInSyncRig(t, test.round)
			r.reply(wire.SyncReply{Code: wire.RebalanceInProgress})

			r.commit(1, 0, 1)

			r.wantCommitIn(test.wantGeneration)
			r.reply(commitReply(wire.IllegalGeneration))
			r.wantAnswer(1, wire.UnknownMemberID)
		})
	}
}

func TestLeavingLeaderCommitsOnceItsRoundIsInterrupted(t *testing.T) {
	tests := map[string]struct {
		round          int32
		code           wire.Code // of the heartbeat in that round
		wantGeneration int32
	}{
		"next generation accepted":    {round: 2, code: wire.RebalanceInProgress, wantGeneration: 2},
		"skipped generation accepted": {round: 3, code: wire.RebalanceInProgress, wantGeneration: 1},
		"next generation rejected":    {round: 2, code: wire.IllegalGeneration, wantGeneration: 1},
		"skipped generation rejected": {round: 3, code: wire.IllegalGeneration, wantGeneration: 1},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{})
			r.rejoin()
			r.reply(asLeader(test.round))
			r.step(Leave{Prompt: true})
			r.commit(1, 0, 5)
			r.wantNoRequest()

			r.heartbeat(test.code)

			r.wantCommitIn(test.wantGeneration)
		})
	}
}

// The member does not wait for the join that is in flight.
func TestLeavingMemberCommitsInGenerationOfInterruptedRound(t *testing.T) {
	r := newStableRig(t, Config{})
	r.rejoin()
	r.reply(asFollower(2))
	r.reply(wire.SyncReply{Code: wire.RebalanceInProgress}) // the member joins again
	r.step(Leave{Prompt: true})

	r.commit(1, 0, 1)
	r.reply(commitReply(wire.IllegalGeneration))

	r.wantCommitIn(2)
}

func TestLeavingMembersRejectedCommitWaitsForEndOfRound(t *testing.T) {
	tests := map[string]struct {
		join           wire.Reply // nil while the join is in flight
		wantCompleting bool
	}{
		"joining":   {},
		"assigning": {join: asLeader(2), wantCompleting: true},
		"syncing":   {join: asFollower(2), wantCompleting: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{})
			r.rejoin()
			join := r.lastRequest()
			r.commit(1, 0, 5)
			commit := r.lastRequest()
			r.step(Leave{Prompt: true})
			revoke := r.wantCallback(Revoke, "t[0-1]")
			if test.join != nil {
				r.replyTo(join, test.join)
			}

			r.replyTo(commit, commitReply(wire.IllegalGeneration))

			r.wantCancelled(revoke, false)
			r.wantNoAnswer()
			r.wantNoRequest()
			if r.m.completing != test.wantCompleting {
				t.Errorf("completing = %t, want %t", r.m.completing, test.wantCompleting)
			}
		})
	}
}

func TestLeavingLeaderWithoutPartitionsSendsNoAssignment(t *testing.T) {
	r := newJoiningRig(t, Config{})
	r.reply(asLeader(1))
	r.step(Leave{})
	wantRequest[wire.Leave](r)

	r.step(Computed{Generation: 1})

	r.wantNoRequest()
	if len(r.out.Close) > 0 {
		t.Errorf("Step().Close = %v, want none", r.out.Close)
	}
}

// The step that handles the response also closes the connection.
func TestJoinResponseAfterShutdownDeadlineCausesNoSync(t *testing.T) {
	r := newStableRig(t, Config{})
	r.rejoin()
	join := r.lastRequest()
	r.step(Leave{Prompt: true})
	revoke := r.wantCallback(Revoke, "t[0-1]")

	// Config.Leave defaults to 30 s.
	r.now += 31 * time.Second
	r.replyTo(join, asFollower(2))

	r.wantNoRequest()
	r.wantCancelled(revoke, true)
	if want := []Lane{Group}; !slices.Equal(r.out.Close, want) {
		t.Errorf("Step().Close = %v, want %v", r.out.Close, want)
	}
}

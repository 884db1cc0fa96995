package membership

import (
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

const ms = time.Millisecond

// The caps are a half and a quarter of the rebalance timeout, which is a
// minute.
func TestFollowUpDelaysAreCapped(t *testing.T) {
	const now = time.Minute
	tests := map[string]struct {
		followUp protocol.FollowUp
		want     announcedRound
	}{
		"short": {
			followUp: protocol.FollowUp{After: time.Second, Grace: time.Second},
			want:     announcedRound{since: now, at: now + time.Second, grace: time.Second},
		},
		"too long": {
			followUp: protocol.FollowUp{After: time.Hour, Grace: time.Hour},
			want:     announcedRound{since: now, at: now + 30*time.Second, grace: 15 * time.Second},
		},
		"shortest": {
			followUp: protocol.FollowUp{After: 1},
			want:     announcedRound{since: now, at: now + 1},
		},
		"no time": {
			followUp: protocol.FollowUp{Grace: time.Second},
			want:     announcedRound{since: now, grace: time.Second},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, Config{HandOver: true})
			r.m.now = now

			r.m.schedule(&test.followUp)

			if r.m.next != test.want {
				t.Errorf("schedule() sets %+v, want %+v", r.m.next, test.want)
			}
		})
	}
}

func TestFollowUpWithoutTimeBringsHeartbeatForward(t *testing.T) {
	r := newRig(t, Config{HandOver: true})
	r.m.now = time.Minute

	r.m.schedule(&protocol.FollowUp{Grace: time.Second})

	if got, want := r.m.heartbeatAt, time.Minute+30*ms; got != want {
		t.Errorf("schedule() sets the next heartbeat to %v, want %v", got, want)
	}
}

// A long grace period means that some member ignores hand-over hints. The owner
// then waits longer for its Revoke.
func TestFollowUpWithoutTimeMakesOwnerRevokeAtOnceAndJoinSoon(t *testing.T) {
	tests := map[string]struct{ grace, wantJoinAfter time.Duration }{
		"short grace period": {grace: time.Second - 1, wantJoinAfter: 10 * ms},
		"long grace period":  {grace: time.Second, wantJoinAfter: time.Second},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{HandOver: true})
			r.rejoin()
			r.reply(asFollower(2))
			start := r.now

			r.syncWithHints(followUpIn(0, test.grace), 0)

			r.wantCallback(Revoke, "t[1]")
			r.wantState(Revoking)
			for !sends[wire.Join](r) && r.now-start < test.wantJoinAfter {
				r.wakeAndAcceptHeartbeat()
			}
			r.wantElapsed(start, test.wantJoinAfter)
			r.wantJoinClaiming("t[0-1]")
		})
	}
}

func TestOwnerKeepsItsGracePeriodIfFollowUpBeginsEarly(t *testing.T) {
	const grace = 300 * ms
	r := newStableRig(t, Config{HandOver: true, Heartbeat: time.Second})
	r.rejoin()
	r.reply(asFollower(2))
	r.syncWithHints(followUpIn(20*time.Second, grace), 0)

	r.heartbeat(wire.RebalanceInProgress)
	start := r.now
	r.awaitCallback()

	r.wantCallback(Revoke, "t[1]")
	r.wantElapsed(start, grace)
}

// The owner processes for longer before it revokes. It also waits longer for
// Revoke before it joins, to avoid a third rebalance.
func TestSlowSyncLengthensOwnersWaits(t *testing.T) {
	const after = 400 * ms
	// After a slow sync, both waits are four times its duration, up to
	// maxRoundCost. After a fast one, they are the leader's grace period and
	// shortRevoke.
	tests := map[string]struct{ syncTakes, wantGrace, wantRevokeWait time.Duration }{
		"fast":      {syncTakes: 5 * ms, wantGrace: 60 * ms, wantRevokeWait: 10 * ms},
		"slow":      {syncTakes: 200 * ms, wantGrace: 800 * ms, wantRevokeWait: 800 * ms},
		"very slow": {syncTakes: 2000 * ms, wantGrace: 2000 * ms, wantRevokeWait: 2000 * ms},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{HandOver: true, Heartbeat: 20 * time.Second})
			r.rejoin()
			r.reply(asFollower(2))

			r.now += test.syncTakes
			r.syncWithHints(followUpIn(after, 60*ms), 0)

			r.wantWakeAt(r.now + after + test.wantGrace)
			r.wake()
			r.wantCallback(Revoke, "t[1]")
			r.wantWakeAt(r.now + test.wantRevokeWait)
		})
	}
}

// Nothing would stop the delivery later.
func TestPartitionRevokedAsItsAssignReturnsIsNotStarted(t *testing.T) {
	const after, grace = 400 * ms, 60 * ms
	r := newStableRig(t, Config{HandOver: true})
	r.rejoin()
	r.completeRound(2, 0, 1, 2)
	assign := r.wantCallback(Assign, "t[2]")
	r.rejoin()
	r.reply(asFollower(3))
	r.syncWithHints(followUpIn(after, grace), 0, 1)

	r.now += after + grace
	r.step(CallbackDone{ID: assign.ID})

	r.wantCallback(Revoke, "t[2]")
	r.wantPartitions("Step().Start", r.out.Start, "nothing")
	r.wantPartitions("Step().Stop", r.out.Stop, "nothing")
}

// newJoiningInRevokeRig returns a member that has sent JoinGroup during the
// returned Revoke of t-1.
func newJoiningInRevokeRig(t *testing.T) (*rig, *Callback) {
	t.Helper()
	r := newStableRig(t, Config{HandOver: true})
	r.rejoin()
	r.completeRound(2, 0)
	revoke := r.wantCallback(Revoke, "t[1]")

	r.heartbeat(wire.RebalanceInProgress)
	r.awaitRequest()
	return r, revoke
}

func TestPartitionIsNotRetainedOnceItsRevokeHasBegun(t *testing.T) {
	r, _ := newJoiningInRevokeRig(t)
	r.reply(asFollower(3))

	r.syncWithHints(followUpIn(time.Second, time.Second), 0)

	r.wantState(Revoking)
}

func TestPartitionIsNotRetainedBeforeItsAssignHasBegun(t *testing.T) {
	r := newStableRig(t, Config{HandOver: true})
	r.rejoin()
	r.completeRound(2, 0, 1, 2) // the Assign of t-2 keeps running
	r.rejoin()
	r.completeRound(3, 0, 1, 2, 3)
	r.rejoin()
	r.reply(asFollower(4))

	r.syncWithHints(followUpIn(time.Second, time.Second), 0, 1, 2)

	r.wantState(Joining)
}

func TestLostPartitionIsNoLongerRetained(t *testing.T) {
	r := newStableRig(t, Config{HandOver: true})
	r.step(incarnationOfT(1)) // starts a rebalance
	r.reply(asFollower(2))
	r.syncWithHints(followUpIn(time.Minute, time.Minute), 0)
	if got, want := r.m.Describe(), "on t[1]"; !strings.HasSuffix(got, want) {
		t.Fatalf("Describe() = %q, want the suffix %q", got, want)
	}

	r.step(incarnationOfT(2))

	if got := r.wantCallback(Lost, "t[0-1]").Generation; got != 2 {
		t.Errorf("Callback.Generation = %d, want 2", got)
	}
	r.heartbeat(wire.RebalanceInProgress)
	r.wantState(Joining)
}

// The partition's Assign must wait for another callback.
func TestPartitionReassignedDuringItsRevokeIsPrefetchedAfterIt(t *testing.T) {
	r, revoke := newJoiningInRevokeRig(t)
	r.completeRound(3, 1)

	r.step(CallbackDone{ID: revoke.ID})

	r.wantCallback(Revoke, "t[0]")
	r.wantComing("t[1]")
}

func TestInvalidPartitionsInHintAreNotPrefetched(t *testing.T) {
	r := newStableRig(t, Config{HandOver: true})
	r.step(Metadata{Topics: []TopicCount{{Topic: "t", Partitions: 4}, {Topic: "u", Partitions: 4}}})
	r.reply(asFollower(2))
	coming := []strategy.TopicPartitions{
		{Topic: "", Partitions: []int32{0}},
		{Topic: "t", Partitions: []int32{-1, 1, 3, 3, 4}},
		{Topic: "u", Partitions: []int32{0}},
	}

	r.syncWithHints(protocol.UserData{Coming: coming}, 0, 1)

	r.wantComing("t[3]")
}

// allFollowHints is the follow-up that a leader announces if every member
// follows hand-over hints.
var allFollowHints = announcedRound{since: 1}

func (r *rig) wantRevokeWait(want time.Duration) {
	r.t.Helper()
	if got := r.m.revokeWait(); got != want {
		r.t.Errorf("revokeWait() = %v, want %v", got, want)
	}
}

// The wait is shortRevoke (10 ms) plus an estimate of at most longRevoke (100
// ms). A fast commit lowers that estimate by only a quarter.
func TestJoinWaitsForRevokeAboutAsLongAsRecentCommitsTook(t *testing.T) {
	tests := map[string]struct {
		commitsTake []time.Duration
		want        time.Duration
	}{
		"no commit":       {want: 10 * ms},
		"one commit":      {commitsTake: []time.Duration{40 * ms}, want: 50 * ms},
		"then a fast one": {commitsTake: []time.Duration{40 * ms, 8 * ms}, want: 40 * ms},
		"then a slow one": {commitsTake: []time.Duration{40 * ms, 8 * ms, 300 * ms}, want: 110 * ms},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{HandOver: true})
			r.m.next = allFollowHints

			for i, took := range test.commitsTake {
				r.commit(1, 0, int64(i))
				r.now += took
				r.reply(commitReply(wire.None))
			}

			r.wantRevokeWait(test.want)
		})
	}
}

func TestJoinWaitsForRevokeOnlyIfLastOneWasFast(t *testing.T) {
	tests := map[string]struct{ revokeTakes, want time.Duration }{
		"at the limit":    {revokeTakes: 100 * ms, want: 110 * ms},
		"above the limit": {revokeTakes: 101 * ms, want: 0},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{HandOver: true})
			r.rejoin()
			r.completeRound(2, 0)

			r.now += test.revokeTakes
			r.finishCallback()
			r.m.next = allFollowHints

			r.wantRevokeWait(test.want)
		})
	}
}

// The wait is mixedGroupRevoke, but at most an eighth of the rebalance timeout.
func TestJoinWaitsLongerForRevokeIfSomeMemberIgnoresHints(t *testing.T) {
	tests := map[string]struct{ rebalance, revokeTook, want time.Duration }{
		"no Revoke yet":           {want: time.Second},
		"Revoke at the limit":     {revokeTook: time.Second, want: time.Second},
		"Revoke above the limit":  {revokeTook: time.Second + 1, want: 0},
		"short rebalance timeout": {rebalance: 4 * time.Second, want: 500 * ms},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, Config{HandOver: true, Rebalance: test.rebalance})

			r.m.callbacks.revokeTook = test.revokeTook

			r.wantRevokeWait(test.want)
		})
	}
}

func TestJoinDoesNotWaitForRevokeWithoutHandOver(t *testing.T) {
	r := newRig(t, Config{})

	r.wantRevokeWait(0)
}

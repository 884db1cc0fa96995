package membership

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// newRemovedLeaderRig returns a member that has just learned that the group
// removed it. It led generation 2, was in a hand-over, and had the returned
// commit in flight.
func newRemovedLeaderRig(t *testing.T) (*rig, Request) {
	t.Helper()
	r := newStableRig(t, Config{HandOver: true})
	r.step(sizeOfT(4)) // starts a rebalance
	r.reply(asLeader(2))
	topics := []TopicCount{{Topic: "t", Partitions: 4}, {Topic: "others", Partitions: 2}}
	r.step(Computed{Generation: 2, Topics: topics, Withheld: true})

	hints := followUpIn(time.Hour, time.Second)
	hints.Coming = ofT(3)
	r.syncWithHints(hints, 0)
	r.wantComing("t[3]")
	r.wantPartitions("retained partitions", r.m.retained, "t[1]")

	r.commit(1, 0, 5)
	commit := r.lastRequest()
	r.wake()
	r.heartbeat(wire.UnknownMemberID)
	return r, commit
}

func TestRemovedMemberStopsPrefetchingAndFailsItsCommits(t *testing.T) {
	r, _ := newRemovedLeaderRig(t)

	r.wantComing("nothing")
	r.wantLossCode(wire.UnknownMemberID)
	r.wantAnswer(1, wire.UnknownMemberID)
}

func TestRemovedMemberJoinsWithoutPartitionsOrGeneration(t *testing.T) {
	r, _ := newRemovedLeaderRig(t)

	r.finishCallback()
	r.advance(r.m.retryAt - r.now)

	r.wantJoinClaiming("nothing")
	if got := r.sentSubscription().Generation; got != strategy.NoGeneration {
		t.Errorf("Subscription.Generation = %d, want %d", got, strategy.NoGeneration)
	}
}

// Neither the response to its old commit, nor a topic that it assigned as the
// leader, nor the follow-up that it announced may start a rebalance.
func TestRemovedMemberIgnoresItsEarlierMembership(t *testing.T) {
	r, oldCommit := newRemovedLeaderRig(t)
	r.finishCallback()
	r.awaitRequest()
	r.completeRound(2, 0) // generation 2 repeats, as if the group had been recreated
	assign := r.wantCallback(Assign, "t[0]")

	r.replyTo(oldCommit, commitReply(wire.IllegalGeneration))

	r.wantState(Stable)

	r.step(CallbackDone{ID: assign.ID})
	r.step(Metadata{Topics: []TopicCount{{Topic: "t", Partitions: 4}, {Topic: "others", Partitions: 9}}})

	r.wantStableFor(2 * time.Minute)
}

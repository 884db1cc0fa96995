package membership

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
)

func TestRevokeReportsDeletedPartitionAsGone(t *testing.T) {
	r := newRig(t, Config{})
	r.stepKeepingOutput(sizeOfT(2))
	r.becomeStable()

	r.step(sizeOfT(1)) // starts a rebalance
	r.completeRound(2)

	revoke := r.wantCallback(Revoke, "t[0-1]")
	r.wantPartitions("Callback.Gone", revoke.Gone, "t[1]")
}

func TestShutdownDoesNotReportUnsubscribedTopicAsGone(t *testing.T) {
	r := newStableRig(t, Config{})
	r.step(Subscribe{Topics: []string{"u"}})

	r.step(Leave{})

	revoke := r.wantCallback(Revoke, "t[0-1]")
	r.wantPartitions("Callback.Gone", revoke.Gone, "nothing")
}

// The leader may have newer metadata than the member.
func TestPartitionNotYetInMetadataIsNotGone(t *testing.T) {
	tests := map[string]struct {
		sizes []int32 // of topic t, in each metadata before the assignment
	}{
		"no metadata":           {},
		"smaller topic":         {sizes: []int32{1}},
		"deleted and recreated": {sizes: []int32{2, 0, 1}},
		"shrunk":                {sizes: []int32{2, 1}},
		"deleted":               {sizes: []int32{2, 0}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, Config{})
			for _, size := range test.sizes {
				r.stepKeepingOutput(sizeOfT(size))
			}
			r.becomeStable()

			r.step(Leave{})

			revoke := r.wantCallback(Revoke, "t[0-1]")
			r.wantPartitions("Callback.Gone", revoke.Gone, "nothing")
		})
	}
}

func TestUnsubscribedTopicIsRevokedAndThenForgotten(t *testing.T) {
	tests := map[string]struct {
		deleted  []string
		wantGone string
	}{
		"topic still exists": {wantGone: "nothing"},
		"topic was deleted":  {deleted: []string{"t"}, wantGone: "t[0-1]"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{})

			r.step(Subscribe{Topics: []string{"u"}, Gone: test.deleted})
			r.completeRound(2)

			revoke := r.wantCallback(Revoke, "t[0-1]")
			r.wantPartitions("Callback.Gone", revoke.Gone, test.wantGone)

			r.finishCallback()
			r.completeRound(3)
			r.step(Subscribe{Topics: []string{"v"}})

			if len(r.m.deletedTopics) > 0 {
				t.Errorf("deleted topics = %v, want none", r.m.deletedTopics)
			}
		})
	}
}

// The member may get the new topic's partitions before it gets its metadata.
func TestTopicRecreatedAfterRevocationIsNotLost(t *testing.T) {
	r := newStableRig(t, Config{})
	r.step(incarnationOfT(1)) // starts a rebalance
	r.completeRound(2, 0, 1)
	r.step(Metadata{})
	r.completeRound(3)
	r.finishCallback() // Revoke
	r.completeRound(4, 0, 1)
	r.finishCallback() // Assign
	r.wantPartitions("Step().Start", r.out.Start, "t[0-1]")

	r.step(incarnationOfT(2))

	r.wantNoCallback()
}

// A topic leaves a pattern's subscription while it is deleted.
func TestTopicRecreatedBeforeRevocationIsLost(t *testing.T) {
	r := newStableRig(t, Config{Gather: time.Second})
	r.step(incarnationOfT(1))
	r.step(Subscribe{Gone: []string{"t"}})
	r.step(Metadata{})

	r.step(Subscribe{Topics: []string{"t"}})
	r.step(incarnationOfT(2))

	lost := r.wantCallback(Lost, "t[0-1]")
	r.wantPartitions("Callback.Gone", lost.Gone, "t[0-1]")
}

// newRecreatedTopicRig returns a member that has just learned that topic t was
// recreated. The returned commit of offset 500 is in flight.
func newRecreatedTopicRig(t *testing.T) (*rig, Request) {
	t.Helper()
	r := newStableRig(t, Config{})
	r.step(incarnationOfT(1)) // starts a rebalance
	r.completeRound(2, 0, 1)
	r.commit(1, 0, 500)
	commit := r.lastRequest()

	r.step(incarnationOfT(2))
	return r, commit
}

func TestRecreatedTopicIsLostAndAssignedAgain(t *testing.T) {
	r, _ := newRecreatedTopicRig(t)

	r.wantCallback(Lost, "t[0-1]")
	r.wantAnswer(1, wire.UnknownMemberID)
	r.wantLossCode(wire.UnknownTopicOrPartition)
	r.finishCallback()
	r.wantCallback(Assign, "t[0-1]")
}

func TestCommitForDeletedTopicDoesNotCountForRecreatedOne(t *testing.T) {
	r, oldCommit := newRecreatedTopicRig(t)
	r.finishCallback() // Lost
	r.finishCallback() // Assign
	r.replyTo(oldCommit, commitReply(wire.None))

	r.commit(2, 0, 3)

	r.wantCommitOf(offsetAt(0, 3))
}

func TestRecreatedTopicInterruptsOnlyItsOwnRevoke(t *testing.T) {
	tests := map[string]struct {
		recreate        Metadata
		wantInterrupted bool
	}{
		"revoked topic": {recreate: incarnations(2, 1), wantInterrupted: true},
		"other topic":   {recreate: incarnations(1, 2)},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, Config{})
			r.stepKeepingOutput(Subscribe{Topics: []string{"t", "u"}})
			r.findCoordinator()
			r.reply(asFollower(1))
			r.reply(syncReply(t, firstOf("t", "u")))
			r.finishCallback()
			r.step(incarnations(1, 1)) // starts a rebalance
			r.reply(asFollower(2))
			r.reply(syncReply(t, firstOf("u")))
			revoke := r.wantCallback(Revoke, "t[0]")
			r.commit(1, 0, 9)

			r.step(test.recreate)

			r.wantCancelled(revoke, test.wantInterrupted)
			if test.wantInterrupted {
				r.wantAnswer(1, wire.UnknownMemberID)
			} else {
				r.wantNoAnswer()
			}
		})
	}
}

// Applications drop the offsets of partitions that are reported as gone.
func TestLostReportsOnlyRecreatedTopicAsGone(t *testing.T) {
	recreate := func(r *rig) { r.step(incarnations(1, 2)) }
	expire := func(r *rig) { r.advance(r.m.cfg.Session) }
	tests := map[string]struct {
		events   []func(*rig)
		wantLost string
		wantCode wire.Code
	}{
		"recreated": {events: []func(*rig){recreate}, wantLost: "u[0]", wantCode: wire.UnknownTopicOrPartition},

		"recreated, then expired": {events: []func(*rig){recreate, expire}, wantLost: "t[0] u[0]"},
		"expired, then recreated": {events: []func(*rig){expire, recreate}, wantLost: "t[0] u[0]"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, Config{})
			r.stepKeepingOutput(Subscribe{Topics: []string{"t", "u"}, Known: incarnations(1, 1).Topics})
			r.findCoordinator()
			r.reply(asFollower(1))
			r.reply(syncReply(t, firstOf("t", "u")))
			assign := r.wantCallback(Assign, "t[0] u[0]") // delays the Lost callback

			for _, event := range test.events {
				event(r)
			}
			r.step(CallbackDone{ID: assign.ID})

			lost := r.wantCallback(Lost, test.wantLost)
			r.wantPartitions("Callback.Gone", lost.Gone, "u[0]")
			r.wantLossCode(test.wantCode)
			r.finishCallback()
			r.wantLossCode(wire.None)
		})
	}
}

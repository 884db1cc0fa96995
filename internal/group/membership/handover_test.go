package membership

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// hinted encodes an assignment of partitions of t with the leader's hints.
func hinted(t *testing.T, u *protocol.UserData, partitions ...int32) []byte {
	t.Helper()
	data, err := u.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	a := protocol.Assignment{Partitions: []strategy.TopicPartitions{{Topic: "t", Partitions: partitions}}, UserData: data}
	data, err = a.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// If Assign returns in the step that revokes its partitions, delivery must not
// start. Nothing would stop it later.
func TestNothingBeginsThatIsRevoked(t *testing.T) {
	r := newRig(t, Config{HandOver: true})
	r.stable()
	r.step(Rejoin{Reason: "test"})
	r.reply(wire.JoinReply{MemberID: "me", Generation: 2, Protocol: "c", Leader: "other"})
	r.reply(wire.SyncReply{Assignment: assignment(t, 0, 1, 2)})
	assign := r.out.Callback
	r.step(Rejoin{Reason: "test"})
	r.reply(wire.JoinReply{MemberID: "me", Generation: 3, Protocol: "c", Leader: "other"})
	r.reply(wire.SyncReply{Assignment: hinted(t, &protocol.UserData{FollowUp: &protocol.FollowUp{After: 400 * time.Millisecond, Grace: 60 * time.Millisecond}}, 0, 1)})
	r.now += 460 * time.Millisecond
	r.step(CallbackDone{ID: assign.ID})
	if c := r.out.Callback; c == nil || c.Kind != Revoke || len(r.out.Start) > 0 || len(r.out.Stop) > 0 {
		t.Errorf("%q", DescribeOutput(&r.out))
	}
}

// A join may wait past this member's rebalance timeout, if another member's
// timeout is longer. If the member shuts down then, its Revoke callback still
// gets a deadline in the future.
func TestRevokeWhileOthersAreWaitedFor(t *testing.T) {
	r := newRig(t, Config{Rebalance: 10 * time.Second})
	r.stable()
	r.step(Rejoin{Reason: "test"})
	r.now += 12 * time.Second
	r.step(Leave{Prompt: true})
	if c := r.out.Callback; c == nil || c.Kind != Revoke || c.Deadline <= r.now {
		t.Errorf("at %v %q, %+v", r.now, DescribeOutput(&r.out), c)
	}
}

// A static member leaves before its first join response. It has no member id,
// but the group may already know its instance.
func TestStaticLeavesBeforeItIsNamed(t *testing.T) {
	r := newRig(t, Config{InstanceID: "i"})
	r.reply(wire.FindCoordinatorReply{Node: 1})
	r.step(Leave{AlwaysLeave: true})
	if len(r.out.Requests) != 1 || r.out.Requests[0].Body != (wire.Leave{Group: "g", InstanceID: "i"}) {
		t.Fatalf("%q", DescribeOutput(&r.out))
	}
	r.reply(wire.LeaveReply{})
	if r.out.Ended == nil {
		t.Errorf("%q", DescribeOutput(&r.out))
	}
}

// Invalid partitions in the leader's hint are neither prefetched nor echoed.
func TestInvalidComingHint(t *testing.T) {
	r := newRig(t, Config{HandOver: true})
	r.stable()
	r.step(Metadata{Topics: []TopicCount{{Topic: "t", Partitions: 4}, {Topic: "u", Partitions: 4}}})
	r.reply(wire.JoinReply{MemberID: "me", Generation: 2, Protocol: "c", Leader: "other"})
	r.reply(wire.SyncReply{Assignment: hinted(t, &protocol.UserData{Coming: []strategy.TopicPartitions{
		{Topic: "", Partitions: []int32{0}}, {Topic: "t", Partitions: []int32{-1, 1, 3, 3, 4}}, {Topic: "u", Partitions: []int32{0}},
	}}, 0, 1)})
	if r.out.Coming == nil || len(*r.out.Coming) != 1 || (*r.out.Coming)[0] != (strategy.TopicPartition{Topic: "t", Partition: 3}) {
		t.Errorf("%q", DescribeOutput(&r.out))
	}
}

// A member shuts down while it rejoins after an interrupted rebalance. It
// commits in that rebalance's generation, without waiting for the join.
func TestLeavingAfterAnInterruptedRound(t *testing.T) {
	r := newRig(t, Config{})
	r.stable()
	r.step(Rejoin{Reason: "test"})
	r.reply(wire.JoinReply{MemberID: "me", Generation: 2, Protocol: "c", Leader: "other"})
	r.reply(wire.SyncReply{Code: wire.RebalanceInProgress}) // the member joins again
	r.step(Leave{Prompt: true})
	r.step(Commit{ID: 1, Offsets: []wire.Offset{{TopicPartition: strategy.TopicPartition{Topic: "t"}, Offset: 1}}})
	r.reply(wire.CommitReply{Codes: []wire.Code{wire.IllegalGeneration}})
	if len(r.out.Requests) == 0 {
		t.Fatalf("commits nothing: %s", r.m.Describe())
	}
	if c, ok := r.out.Requests[0].Body.(wire.Commit); !ok || c.Generation != 2 {
		t.Errorf("sends %s", wire.Describe(r.out.Requests[0].Body))
	}
}

// If SyncGroup is slow, the old owner processes for longer before it revokes.
// It also delays its join until Revoke returns, to avoid a third rebalance.
func TestSlowGroupMovesInTwoRounds(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct{ sync, grace, patience time.Duration }{
		{5 * ms, 60 * ms, 10 * ms}, {200 * ms, 800 * ms, 800 * ms}, {2000 * ms, 2000 * ms, 2000 * ms},
	} {
		r := newRig(t, Config{HandOver: true, Heartbeat: 20 * time.Second})
		r.stable()
		r.step(Rejoin{Reason: "test"})
		r.reply(wire.JoinReply{MemberID: "me", Generation: 2, Protocol: "c", Leader: "other"})
		r.now += c.sync
		hint := &protocol.UserData{FollowUp: &protocol.FollowUp{After: 400 * ms, Grace: 60 * ms}}
		r.reply(wire.SyncReply{Assignment: hinted(t, hint, 0)})
		grace := r.out.Wake - r.now - 400*ms
		r.now = r.out.Wake
		r.step(Tick{})
		if r.out.Callback == nil || grace != c.grace || r.out.Wake-r.now != c.patience {
			t.Errorf("after a sync of %v: grace %v, patience %v, %q",
				c.sync, grace, r.out.Wake-r.now, DescribeOutput(&r.out))
		}
	}
}

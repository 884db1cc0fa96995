package membership

import (
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// leavesInRound returns a member that began to shut down while syncing. Its
// Revoke is running.
func leavesInRound(t *testing.T, generation int32) *rig {
	r := newRig(t, Config{})
	r.stable()
	r.step(Rejoin{Reason: "test"})
	r.reply(wire.JoinReply{MemberID: "me", Generation: generation, Protocol: "c", Leader: "other"})
	sync := r.out.Requests[0]
	r.step(Leave{})
	if c := r.out.Callback; c == nil || c.Kind != Revoke {
		t.Fatalf("%+v", r.out)
	}
	r.out.Requests = []Request{sync}
	return r
}

// A leaving member's SyncGroup is interrupted, but the group advances. After a
// heartbeat in the old generation is rejected, the member tries the new
// generation.
func TestLeavingHeartbeatRefused(t *testing.T) {
	r := leavesInRound(t, 2)
	r.step(Disconnected{Lane: Group})
	r.beat()
	r.reply(wire.FindCoordinatorReply{Node: 2})
	for want := int32(1); want <= 2; want++ {
		r.beat()
		if h, ok := r.out.Requests[0].Body.(wire.Heartbeat); !ok || h.Generation != want {
			t.Fatalf("sends %s, want generation %d", wire.Describe(r.out.Requests[0].Body), want)
		}
		r.reply(wire.HeartbeatReply{Code: wire.IllegalGeneration})
		if lost := r.out.Cancel != 0; lost != (want == 2) {
			t.Errorf("generation %d is refused: %+v", want, r.out)
		}
	}
}

// After a missed rebalance, the partitions may have other owners. A leaving
// member must not commit in the new generation.
func TestLeavingAfterMissedRound(t *testing.T) {
	for generation, may := range map[int32]bool{2: true, 3: false} {
		r := leavesInRound(t, generation)
		r.reply(wire.SyncReply{Code: wire.RebalanceInProgress})
		r.step(Commit{ID: 1, Offsets: []wire.Offset{{TopicPartition: strategy.TopicPartition{Topic: "t"}, Offset: 1}}})
		if c, ok := r.out.Requests[0].Body.(wire.Commit); !ok || (c.Generation == generation) != may {
			t.Fatalf("sends %s after generation %d", wire.Describe(r.out.Requests[0].Body), generation)
		}
		r.reply(wire.CommitReply{Codes: []wire.Code{wire.IllegalGeneration}})
		if len(r.out.Answers) != 1 || r.out.Answers[0].Codes[0] != wire.UnknownMemberID {
			t.Errorf("%+v", r.out)
		}
	}
}

// leads returns a leader that has yet to compute the assignment for a
// generation above 1.
func leads(t *testing.T, generation int32) *rig {
	r := newRig(t, Config{})
	r.stable()
	r.step(Rejoin{Reason: "test"})
	r.reply(wire.JoinReply{MemberID: "me", Generation: generation, Protocol: "c", Leader: "me", Members: []protocol.JoinMember{{ID: "me"}}})
	return r
}

// A leaving leader whose rebalance is interrupted commits in the new
// generation, unless it missed an earlier rebalance. After ILLEGAL_GENERATION,
// it tries the previous generation.
func TestLeavingLeaderIsInterrupted(t *testing.T) {
	for _, c := range []struct {
		round int32
		code  wire.Code
		want  int32
	}{{2, wire.RebalanceInProgress, 2}, {3, wire.RebalanceInProgress, 1}, {2, wire.IllegalGeneration, 1}, {3, wire.IllegalGeneration, 1}} {
		r := leads(t, c.round)
		r.step(Leave{Prompt: true})
		r.commit(1, 0, 5)
		if len(r.out.Requests) > 0 {
			t.Fatalf("%q", DescribeOutput(&r.out))
		}
		r.beat()
		r.reply(wire.HeartbeatReply{Code: c.code})
		if len(r.out.Requests) == 0 {
			t.Fatalf("%+v: commits nothing", c)
		}
		if commit, ok := r.out.Requests[0].Body.(wire.Commit); !ok || commit.Generation != c.want {
			t.Errorf("%+v: sends %s", c, wire.Describe(r.out.Requests[0].Body))
		}
	}
}

// A late heartbeat response from the previous generation is ignored.
func TestLateHeartbeatWhileLeaving(t *testing.T) {
	r := leavesInRound(t, 2)
	r.step(Disconnected{Lane: Group})
	r.beat()
	r.reply(wire.FindCoordinatorReply{Node: 2})
	r.beat()
	beat := r.out.Requests[0]
	r.commit(1, 0, 5)
	r.reply(wire.CommitReply{Codes: []wire.Code{wire.IllegalGeneration}})
	commit := r.out.Requests
	r.step(Replied{ID: beat.ID, Body: wire.HeartbeatReply{Code: wire.RebalanceInProgress}})
	if _, generation, _ := r.m.Identity(); beat.Body.(wire.Heartbeat).Generation != 1 || len(commit) != 1 || generation != 2 {
		t.Errorf("%s, sent %+v", r.m.Describe(), commit)
	}
}

// A commit that is rejected during a rebalance waits for the rebalance to end.
func TestCommitRefusedWhileLeaving(t *testing.T) {
	for _, leader := range []string{"", "me", "other"} {
		r := newRig(t, Config{})
		r.stable()
		r.step(Rejoin{Reason: "test"})
		join := r.out
		r.commit(1, 0, 5)
		commit := r.out.Requests[0].ID
		r.step(Leave{Prompt: true})
		r.out = join
		if leader != "" {
			r.reply(wire.JoinReply{MemberID: "me", Generation: 2, Protocol: "c", Leader: leader, Members: []protocol.JoinMember{{ID: "me"}}})
		}
		r.step(Replied{ID: commit, Body: wire.CommitReply{Codes: []wire.Code{wire.IllegalGeneration}}})
		if r.out.Cancel != 0 || len(r.out.Answers) > 0 || len(r.out.Requests) > 0 || r.m.completing != (leader != "") {
			t.Errorf("leader %q: %q", leader, DescribeOutput(&r.out))
		}
	}
}

// A leader without partitions abandons the rebalance at shutdown and sends no
// assignment.
func TestDepartedLeaderSendsNoAssignment(t *testing.T) {
	r := newRig(t, Config{})
	r.reply(wire.FindCoordinatorReply{Node: 1})
	r.reply(wire.JoinReply{MemberID: "me", Generation: 1, Protocol: "c", Leader: "me", Members: []protocol.JoinMember{{ID: "me"}}})
	r.step(Leave{})
	if len(r.out.Requests) != 1 {
		t.Fatalf("%q", DescribeOutput(&r.out))
	}
	r.step(Computed{Generation: 1})
	if len(r.out.Requests)+len(r.out.Close) > 0 {
		t.Errorf("%q", DescribeOutput(&r.out))
	}
}

// After LeaveGroup, a member has no generation and waits only for its Lost
// callback.
func TestLostOutlivesLeaveGroup(t *testing.T) {
	r := newRig(t, Config{})
	r.stable()
	r.step(Rejoin{Reason: "test"})
	r.again(3)
	lost := r.out.Callback
	r.step(Leave{Prompt: true})
	r.reply(wire.LeaveReply{})
	if _, generation, commits := r.m.Identity(); lost.Kind != Lost || r.out.Ended != nil || generation != strategy.NoGeneration || commits {
		t.Fatalf("%s", r.m.Describe())
	}
	r.step(CallbackDone{ID: lost.ID})
	if r.out.Ended == nil {
		t.Errorf("%q", DescribeOutput(&r.out))
	}
}

// A member without an id sends no LeaveGroup.
func TestNoLeaveGroupWithoutAName(t *testing.T) {
	r := newRig(t, Config{})
	r.reply(wire.FindCoordinatorReply{Node: 1})
	r.step(Leave{})
	r.step(Disconnected{Lane: Group})
	if r.out.Ended == nil {
		t.Errorf("that was never named: %q", DescribeOutput(&r.out))
	}
	r = newRig(t, Config{})
	r.stable()
	r.beat()
	r.reply(wire.HeartbeatReply{Code: wire.UnknownMemberID})
	r.step(CallbackDone{ID: r.out.Callback.ID})
	r.step(Leave{})
	if r.out.Ended == nil {
		t.Errorf("that the group has forgotten: %q", DescribeOutput(&r.out))
	}
}

// End.Left reports whether the member sent LeaveGroup.
func TestLeftOrStays(t *testing.T) {
	for _, c := range []struct {
		instance    string
		leave       Leave
		drain, left bool
	}{
		{leave: Leave{}, left: true},
		{leave: Leave{Stay: true}},
		{instance: "i", leave: Leave{}},
		{instance: "i", leave: Leave{AlwaysLeave: true}, left: true},
		{instance: "i", leave: Leave{}, drain: true, left: true},
		{instance: "i", leave: Leave{Stay: true}, drain: true},
	} {
		r := newRig(t, Config{InstanceID: c.instance})
		r.stable()
		if c.drain {
			r.step(Drain{})
		}
		c.leave.Prompt = true
		r.step(c.leave)
		if cb := r.out.Callback; cb != nil {
			r.step(CallbackDone{ID: cb.ID})
		}
		if c.left {
			if r.out.Ended != nil {
				t.Fatalf("%+v: ended without a farewell", c)
			}
			r.reply(wire.LeaveReply{})
		}
		if r.out.Ended == nil || r.out.Ended.Left != c.left {
			t.Errorf("%+v: %+v", c, r.out.Ended)
		}
	}
}

// A static member that shuts down sends no heartbeats while its coordinator is
// unknown.
func TestStaticLeavesWithoutCoordinator(t *testing.T) {
	r := newRig(t, Config{InstanceID: "i"})
	r.stable()
	r.step(Leave{})
	r.step(Disconnected{Lane: Group})
	for r.now < 10*time.Second {
		r.now += time.Second
		r.step(Tick{})
		if len(r.out.Requests) > 0 {
			t.Fatalf("at %v %q", r.now, DescribeOutput(&r.out))
		}
	}
}

// A member that cannot encode its subscription shuts down. It sends LeaveGroup
// unless it is static.
func TestBadSubscription(t *testing.T) {
	for _, instance := range []string{"", "i"} {
		r := newRig(t, Config{InstanceID: instance})
		r.stable()
		r.step(Subscribe{Topics: []string{strings.Repeat("x", 1<<16)}})
		r.step(CallbackDone{ID: r.out.Callback.ID})
		if says := len(r.out.Requests) == 1; says != (instance == "") || r.m.State() == Stable {
			t.Errorf("instance %q: %q", instance, DescribeOutput(&r.out))
		}
	}
}

// The hand-over at shutdown gets a third of Config.Leave.
func TestHandsOverInTime(t *testing.T) {
	r := newRig(t, Config{HandOver: true, Leave: 30 * time.Second})
	r.stable()
	began := r.now
	r.step(Leave{})
	if r.out.Wake != began+10*time.Second {
		t.Errorf("wakes at %v", r.out.Wake-began)
	}
	for wait, want := range map[time.Duration]State{10*time.Second - 1: Joining, 10 * time.Second: Leaving} {
		q := *r
		m := *r.m
		q.m, q.now = &m, began+wait
		q.step(Tick{})
		if q.m.State() != want {
			t.Errorf("after %v: %v, want %v", wait, q.m.State(), want)
		}
	}
}

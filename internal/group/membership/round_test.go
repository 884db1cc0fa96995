package membership

import (
	"reflect"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// Observers get the whole assignment. A malformed one makes the member leave
// the group.
func TestAssigned(t *testing.T) {
	r := newRig(t, Config{})
	r.reply(wire.FindCoordinatorReply{Node: 1})
	r.reply(wire.JoinReply{MemberID: "me", Generation: 3, Protocol: "c", Leader: "other"})
	data := hinted(t, &protocol.UserData{Assignor: []byte("x")}, 0)
	r.reply(wire.SyncReply{Assignment: data})
	a := r.out.Assigned
	if a == nil || a.Generation != 3 || a.Protocol != "c" || a.Leader != "other" || len(a.Partitions) != 1 || len(a.UserData) == 0 || r.m.LossCode() != wire.None {
		t.Errorf("%+v", a)
	}
	for _, instance := range []string{"", "i"} {
		r = newRig(t, Config{InstanceID: instance})
		r.reply(wire.FindCoordinatorReply{Node: 1})
		r.reply(wire.JoinReply{MemberID: "me", Generation: 1, Protocol: "c", Leader: "other"})
		r.reply(wire.SyncReply{Assignment: []byte{0}})
		if instance == "" {
			if leave, ok := r.out.Requests[0].Body.(wire.Leave); !ok || leave.Reason != "bad assignment" {
				t.Fatalf("%q", DescribeOutput(&r.out))
			}
			r.reply(wire.LeaveReply{})
		}
		if r.out.Ended == nil || r.out.Ended.Err == nil {
			t.Errorf("%q", DescribeOutput(&r.out))
		}
	}
}

// In a new generation, the member at once retries rejected commits. It also
// recommits offsets that a late commit may have overwritten.
func TestCommitsInANewGeneration(t *testing.T) {
	for _, doubt := range []bool{false, true} {
		r := newRig(t, Config{RetryMin: 20 * time.Second, RetryMax: 20 * time.Second})
		r.stable()
		r.commit(1, 0, 5)
		if doubt {
			r.step(Disconnected{Lane: Offsets})
			r.commit(2, 0, 7)
			for r.out.Requests == nil || r.out.Requests[0].Lane != Offsets {
				if r.out.Requests != nil {
					r.reply(wire.HeartbeatReply{})
				}
				r.beat()
			}
			r.reply(wire.CommitReply{Codes: []wire.Code{wire.None}})
		} else {
			r.reply(wire.CommitReply{Codes: []wire.Code{wire.CoordinatorLoading}})
		}
		for r.m.inFlight[slotGroup] != nil {
			r.step(Replied{ID: r.m.inFlight[slotGroup].id, Body: wire.HeartbeatReply{}})
		}
		r.step(Rejoin{Reason: "test"})
		r.again(2, 0, 1)
		if len(r.out.Requests) != 1 {
			t.Fatalf("doubt %v: %q", doubt, DescribeOutput(&r.out))
		}
		if c, ok := r.out.Requests[0].Body.(wire.Commit); !ok || c.Generation != 2 {
			t.Errorf("doubt %v: %q", doubt, DescribeOutput(&r.out))
		}
	}
}

// A slow sync response may be stale, so a heartbeat follows at once.
func TestAsksAfterALongWait(t *testing.T) {
	for waited, asks := range map[time.Duration]bool{3 * time.Second: false, 3*time.Second + 1: true} {
		r := newRig(t, Config{})
		r.reply(wire.FindCoordinatorReply{Node: 1})
		r.reply(wire.JoinReply{MemberID: "me", Generation: 1, Protocol: "c", Leader: "other"})
		r.now += waited
		r.reply(wire.SyncReply{Assignment: assignment(t, 0)})
		if len(r.out.Requests) == 1 != asks {
			t.Errorf("%v: %q", waited, DescribeOutput(&r.out))
		}
	}
}

// Only a restarted static member rejoins when it is assigned an unsubscribed
// topic.
func TestPreviousInstanceSubscribedToMore(t *testing.T) {
	for _, instance := range []string{"", "i"} {
		r := newRig(t, Config{InstanceID: instance})
		r.reply(wire.FindCoordinatorReply{Node: 1})
		a := protocol.Assignment{Partitions: []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0}}, {Topic: "u", Partitions: []int32{0}}}}
		for generation := int32(1); generation <= 2; generation++ {
			data, err := a.AppendBinary(nil)
			if err != nil {
				t.Fatal(err)
			}
			r.reply(wire.JoinReply{MemberID: "me", Generation: generation, Protocol: "c", Leader: "other"})
			r.reply(wire.SyncReply{Assignment: data})
			if again := r.m.State() == Joining; again != (instance != "" && generation == 1) {
				t.Fatalf("%q, generation %d: joins again %v", instance, generation, again)
			}
			if instance == "" {
				break
			}
		}
	}
}

// A missed rebalance affects only the next assignment.
func TestMissedRoundIsOver(t *testing.T) {
	r := newRig(t, Config{})
	r.stable()
	r.step(Rejoin{Reason: "test"})
	r.again(3, 0)
	if r.out.Callback.Kind != Lost || r.m.LossCode() != wire.IllegalGeneration {
		t.Fatalf("%q, %v", DescribeOutput(&r.out), r.m.LossCode())
	}
	join := r.out // holds the JoinGroup request of the follow-up rebalance
	r.step(CallbackDone{ID: r.out.Callback.ID})
	r.out = join
	r.again(4)
	if c := r.out.Callback; c == nil || c.Kind != Revoke {
		t.Errorf("%q", DescribeOutput(&r.out))
	}
}

// Subscribe ignores order and duplicates, and does not modify its input.
func TestSubscribe(t *testing.T) {
	r := newRig(t, Config{})
	r.stable()
	r.step(Subscribe{Topics: []string{"t", "t"}, UserData: nil})
	if len(r.out.Requests) > 0 {
		t.Errorf("a topic named twice: %q", DescribeOutput(&r.out))
	}
	counts := []TopicCount{{Topic: "x", Partitions: 1}, {Topic: "a", Partitions: 2}}
	r.step(Metadata{Topics: counts})
	if counts[0].Topic != "x" || len(r.out.Requests) > 0 {
		t.Errorf("%v: %q", counts, DescribeOutput(&r.out))
	}
	r.step(Subscribe{Topics: []string{"u", "t", "b", "t"}})
	if got := r.said().Topics; !reflect.DeepEqual(got, []string{"b", "t", "u"}) {
		t.Errorf("subscribes to %v", got)
	}
	if got := State(99).String(); got != "state 99" {
		t.Error(got)
	}
}

// A coordinator that takes over during a round uses its generation again. The
// assignment for the first round may then still arrive, and is not sent.
func TestAssignmentOfAnAbandonedRound(t *testing.T) {
	r := newRig(t, Config{})
	lead := func(other string) Computed {
		r.reply(wire.FindCoordinatorReply{Node: 1})
		members := []protocol.JoinMember{{ID: "me"}, {ID: other}}
		r.reply(wire.JoinReply{MemberID: "me", Generation: 1, Protocol: "c", Leader: "me", Members: members})
		return Computed{Generation: r.out.Compute.Generation, Reissue: r.out.Compute.Reissue}
	}
	first := lead("old")
	r.step(Disconnected{Lane: Group})
	for len(r.out.Requests) == 0 {
		r.now = r.out.Wake
		r.step(Tick{})
	}
	second := lead("new")
	r.step(first)
	if len(r.out.Requests) > 0 {
		t.Errorf("after the first round's assignment: %q, want no request", DescribeOutput(&r.out))
	}
	r.step(second)
	if len(r.out.Requests) != 1 {
		t.Errorf("after the second round's assignment: %q, want SyncGroup", DescribeOutput(&r.out))
	}
}

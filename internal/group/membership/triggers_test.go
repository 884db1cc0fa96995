package membership

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// joins decodes the first assignor's metadata in each JoinGroup of the last
// step.
func (r *rig) joins() (said []protocol.Subscription, described []protocol.UserData) {
	r.t.Helper()
	for _, q := range r.out.Requests {
		if join, ok := q.Body.(wire.Join); ok {
			s, err := protocol.DecodeSubscription(join.Offers[0].Metadata)
			if err != nil {
				r.t.Fatal(err)
			}
			u, _, err := protocol.DecodeUserData(s.UserData)
			if err != nil {
				r.t.Fatal(err)
			}
			said, described = append(said, s), append(described, u)
		}
	}
	return said, described
}

// next advances to the machine's wake time and responds to heartbeats.
func (r *rig) next() {
	r.t.Helper()
	if r.out.Wake == Never {
		r.t.Fatal("waits for nothing: ", r.m.Describe())
	}
	r.now = r.out.Wake
	r.step(Tick{})
	for _, q := range r.out.Requests {
		if _, beat := q.Body.(wire.Heartbeat); beat {
			r.reply(wire.HeartbeatReply{})
		}
	}
}

// Changes within Config.Gather share one join. Processing and heartbeats
// continue meanwhile.
func TestChangesGather(t *testing.T) {
	r := newRig(t, Config{Gather: time.Second, Heartbeat: 300 * time.Millisecond})
	r.stable()
	begin := r.now
	r.step(Subscribe{Topics: []string{"u"}})
	r.step(Metadata{Topics: []TopicCount{{Topic: "t", Partitions: 2}, {Topic: "u", Partitions: 1}}})
	for i, change := range []Input{Capacity{To: 3}, Labels{To: map[string]string{"zone": "a"}}, Subscribe{Topics: []string{"v", "t", "v"}}} {
		for r.now < begin+time.Duration(i+1)*250*time.Millisecond {
			r.next()
		}
		r.step(change)
		if r.out.Refused != nil || len(r.out.Stop) > 0 || r.out.Callback != nil {
			t.Fatalf("%q", DescribeOutput(&r.out))
		}
	}
	for {
		said, described := r.joins()
		if len(said) == 0 {
			r.next()
			continue
		}
		if at := r.now - begin; at != time.Second {
			t.Errorf("joins after %v", at)
		}
		if want := []string{"t", "v"}; !slices.Equal(said[0].Topics, want) {
			t.Errorf("subscribes to %v, want %v", said[0].Topics, want)
		}
		if u := described[0]; u.Capacity != 3 || !maps.Equal(u.Labels, map[string]string{"zone": "a"}) {
			t.Errorf("says %+v", u)
		}
		if len(said[0].Owned) != 1 || r.m.memberID != "me" {
			t.Errorf("claims %v as %q", said[0].Owned, r.m.memberID)
		}
		break
	}
	r.reply(wire.JoinReply{MemberID: "me", Generation: 2, Protocol: "c", Leader: "other"})
	r.reply(wire.SyncReply{Assignment: assignment(t, 0, 1)})
	for range 20 {
		if said, _ := r.joins(); len(said) > 0 {
			t.Fatal("joins once more")
		}
		r.next()
	}
}

// Rejoin does not wait for Config.Gather, and includes the pending changes.
func TestRejoinDoesNotGather(t *testing.T) {
	r := newRig(t, Config{Gather: time.Second})
	r.stable()
	r.step(Subscribe{Topics: []string{"t", "u"}})
	r.step(Rejoin{Reason: "test"})
	if said, _ := r.joins(); len(said) != 1 || len(said[0].Topics) != 2 {
		t.Fatalf("%q", DescribeOutput(&r.out))
	}
	r.reply(wire.JoinReply{MemberID: "me", Generation: 2, Protocol: "c", Leader: "other"})
	r.reply(wire.SyncReply{Assignment: assignment(t, 0, 1)})
	for r.now < 2*time.Second {
		r.next()
		if r.m.State() != Stable {
			t.Fatal(r.m.Describe())
		}
	}
}

func TestCapacity(t *testing.T) {
	r := newRig(t, Config{})
	r.stable()
	expect := func(what string, in Input, joins bool, capacity int32, draining bool) {
		t.Helper()
		r.step(in)
		_, described := r.joins()
		if (len(described) == 1) != joins {
			t.Fatalf("%s: %q", what, DescribeOutput(&r.out))
		}
		if !joins {
			return
		}
		if u := described[0]; u.Capacity != capacity || u.Draining != draining {
			t.Errorf("%s: says %+v", what, u)
		}
		if got := r.m.Status().Reason.Cause; !slices.Contains(Causes, got) {
			t.Errorf("%s: %s is not among Causes", what, got)
		}
		generation := r.m.generation + 1
		r.reply(wire.JoinReply{MemberID: "me", Generation: generation, Protocol: "c", Leader: "other"})
		r.reply(wire.SyncReply{Assignment: assignment(t, 0, 1)})
		if r.m.State() != Stable || r.out.Drained {
			t.Fatalf("%s: %s", what, r.m.Describe())
		}
	}
	expect("what it is", Capacity{To: 1}, false, 0, false)
	expect("more", Capacity{To: 4}, true, 4, false)
	expect("none", Capacity{To: 0}, true, 4, true)
	expect("none again", Drain{}, false, 0, false)
	expect("what it was", Capacity{To: 4}, true, 4, false)
	for _, bad := range []int32{-1, strategy.MaxCapacity + 1} {
		expect("out of bounds", Capacity{To: bad}, false, 0, false)
		if !errors.Is(r.out.Refused, protocol.ErrLimit) {
			t.Errorf("%d is refused with %v", bad, r.out.Refused)
		}
	}
	expect("the most", Capacity{To: strategy.MaxCapacity}, true, strategy.MaxCapacity, false)
	expect("labels that are too long", Labels{To: map[string]string{"k": strings.Repeat("x", protocol.MaxLabelValue+1)}}, false, 0, false)
	if !errors.Is(r.out.Refused, protocol.ErrLimit) || len(r.m.cfg.Labels) > 0 {
		t.Errorf("refused with %v, labels %v", r.out.Refused, r.m.cfg.Labels)
	}
	labels := map[string]string{"k": "v"}
	expect("labels", Labels{To: labels}, true, strategy.MaxCapacity, false)
	labels["k"] = "w"
	expect("other labels", Labels{To: labels}, true, strategy.MaxCapacity, false)
	expect("the same", Labels{To: labels}, false, 0, false)
	r.step(UserData{ByName: map[string][]byte{"c": make([]byte, protocol.MaxUserData-100)}})
	expect("beside what the assignor says", Labels{To: map[string]string{"k": strings.Repeat("x", 100)}}, false, 0, false)
	if !errors.Is(r.out.Refused, protocol.ErrLimit) {
		t.Errorf("refused with %v", r.out.Refused)
	}
}

// Setting a capacity ends draining. A static member then no longer sends
// LeaveGroup at shutdown.
func TestCapacityEndsDraining(t *testing.T) {
	for back, farewell := range map[bool]bool{false: true, true: false} {
		r := newRig(t, Config{InstanceID: "i"})
		r.stable()
		r.step(Capacity{})
		r.reply(wire.JoinReply{MemberID: "me", Generation: 2, Protocol: "c", Leader: "other"})
		r.reply(wire.SyncReply{Assignment: assignment(t)})
		r.step(CallbackDone{ID: r.out.Callback.ID})
		r.reply(wire.JoinReply{MemberID: "me", Generation: 3, Protocol: "c", Leader: "other"})
		r.reply(wire.SyncReply{Assignment: assignment(t)})
		if !r.out.Drained {
			t.Fatal(r.m.Describe())
		}
		if back {
			r.step(Capacity{To: 1})
			r.reply(wire.JoinReply{MemberID: "me", Generation: 4, Protocol: "c", Leader: "other"})
			r.reply(wire.SyncReply{Assignment: assignment(t)})
		}
		r.step(Leave{})
		if (len(r.out.Requests) == 1) != farewell {
			t.Errorf("back %v: %q", back, DescribeOutput(&r.out))
		}
	}
}

func TestDescriptionBesideSticky(t *testing.T) {
	r := newRig(t, Config{Offers: []Offer{{Name: "c", Protocol: strategy.ProtocolEager}, {Name: protocol.StickyName, Protocol: strategy.ProtocolEager}}})
	r.stable()
	for _, in := range []Input{Capacity{To: 2}, Capacity{To: 0}, Labels{To: map[string]string{"k": "v"}}} {
		r.step(in)
		if !errors.Is(r.out.Refused, ErrSticky) || r.m.State() != Stable {
			t.Errorf("%+v: %v, %s", in, r.out.Refused, r.m.Describe())
		}
	}
	for _, in := range []Input{Capacity{To: 1}, Labels{}} {
		r.step(in)
		if r.out.Refused != nil || r.m.State() != Stable {
			t.Errorf("%+v: %v, %s", in, r.out.Refused, r.m.Describe())
		}
	}
}

// A member refreshes metadata before it joins another member's rebalance. It
// waits at most Config.RefreshWait.
func TestJoinWaitsForMetadata(t *testing.T) {
	const wait = 250 * time.Millisecond
	for name, looks := range map[string]bool{"looked": true, "too slow": false} {
		r := newRig(t, Config{RefreshWait: wait})
		r.stable()
		r.beat()
		r.reply(wire.HeartbeatReply{Code: wire.RebalanceInProgress})
		if said, _ := r.joins(); !r.out.RefreshPattern || len(said) > 0 || r.out.Wake != r.now+wait {
			t.Fatalf("%s: %q, wakes in %v", name, DescribeOutput(&r.out), r.out.Wake-r.now)
		}
		want := 1
		if looks {
			want = 2
			r.step(Subscribe{Topics: []string{"t", "u"}, Known: []TopicCount{{Topic: "t", Partitions: 2}, {Topic: "u", Partitions: 1}}})
			if said, _ := r.joins(); len(said) > 0 {
				t.Fatalf("%s: %q", name, DescribeOutput(&r.out))
			}
			r.step(PatternRefreshed{})
		} else {
			r.now += wait
			r.step(Tick{})
		}
		if said, _ := r.joins(); len(said) != 1 || len(said[0].Topics) != want || r.out.RefreshPattern {
			t.Fatalf("%s: %q", name, DescribeOutput(&r.out))
		}
		r.reply(wire.JoinReply{MemberID: "me", Generation: 2, Protocol: "c", Leader: "other"})
		r.reply(wire.SyncReply{Assignment: assignment(t, 0, 1)})
		r.step(PatternRefreshed{})
		if r.m.State() != Stable || r.m.rejoinReason != (Reason{}) {
			t.Errorf("%s: wants %v: %s", name, r.m.rejoinReason, r.m.Describe())
		}
	}
}

// Partitions of an unsubscribed topic are revoked. If the topic was deleted,
// they cannot be committed until it exists again.
func TestTopicsGone(t *testing.T) {
	for name, gone := range map[string][]string{"given up": nil, "deleted": {"t"}} {
		r := newRig(t, Config{})
		r.stable()
		r.step(Subscribe{Topics: []string{"u"}, Gone: gone})
		r.reply(wire.JoinReply{MemberID: "me", Generation: 2, Protocol: "c", Leader: "other"})
		r.reply(wire.SyncReply{Assignment: assignment(t)})
		if c := r.out.Callback; c == nil || c.Kind != Revoke || len(c.Partitions) != 2 || len(c.Gone) != 2*len(gone) {
			t.Fatalf("%s: %+v", name, r.out)
		}
		r.step(CallbackDone{ID: r.out.Callback.ID})
		r.reply(wire.JoinReply{MemberID: "me", Generation: 3, Protocol: "c", Leader: "other"})
		r.reply(wire.SyncReply{Assignment: assignment(t)})
		r.step(Subscribe{Topics: []string{"v"}})
		if len(r.m.ended) > 0 {
			t.Errorf("%s: remembers %v", name, r.m.ended)
		}
	}
}

// A topic that matches a pattern is deleted and recreated before its partitions
// are revoked. The member treats it as a new topic.
func TestTopicGoneAndBack(t *testing.T) {
	topic := func(id byte) Metadata {
		return Metadata{Topics: []TopicCount{{Topic: "t", Partitions: 2, ID: [16]byte{id}}}}
	}
	r := newRig(t, Config{Gather: time.Second})
	r.stable()
	r.step(topic(1))
	r.step(Subscribe{Gone: []string{"t"}})
	r.step(Metadata{})
	r.step(Subscribe{Topics: []string{"t"}})
	r.step(topic(2))
	if c := r.out.Callback; c == nil || c.Kind != Lost || len(c.Gone) != 2 {
		t.Fatalf("%q", DescribeOutput(&r.out))
	}
}

// With [Leave.Stay], the member sends no LeaveGroup and starts no hand-over.
func TestLeaveAndStay(t *testing.T) {
	for _, instance := range []string{"", "i"} {
		for _, in := range []Leave{{Stay: true}, {Stay: true, Prompt: true}, {Stay: true, AlwaysLeave: true}} {
			r := newRig(t, Config{HandOver: true, InstanceID: instance})
			r.stable()
			r.step(in)
			if r.out.Callback == nil || r.out.Callback.Kind != Revoke {
				t.Fatalf("%q", DescribeOutput(&r.out))
			}
			r.step(CallbackDone{ID: r.out.Callback.ID})
			if r.out.Ended == nil || len(r.out.Requests) > 0 {
				t.Errorf("%q %+v: %q", instance, in, DescribeOutput(&r.out))
			}
		}
	}
}

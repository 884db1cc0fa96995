package membership

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// sentAlong returns the assignor's user data in the last join, or "nothing". It
// returns false if no join was sent.
func (r *rig) sentAlong() (string, bool) {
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
			if u.Assignor == nil {
				return "nothing", true
			}
			return string(u.Assignor), true
		}
	}
	return "", false
}

func userData(text string) UserData { return UserData{ByName: map[string][]byte{"c": []byte(text)}} }

// After Start and after each assignment, a join waits up to Config.UserData for
// fresh user data.
func TestJoinWaitsForUserData(t *testing.T) {
	const wait = 2 * time.Second
	expect := func(r *rig, want string, sent bool) {
		t.Helper()
		if got, ok := r.sentAlong(); got != want || ok != sent {
			t.Fatalf("at %v it says %q, %v, and should %q, %v; %q", r.now, got, ok, want, sent, DescribeOutput(&r.out))
		}
	}
	r := newRig(t, Config{UserData: wait})
	r.reply(wire.FindCoordinatorReply{Node: 1})
	expect(r, "", false)
	if r.out.Wake != wait {
		t.Errorf("it is to be woken at %v", r.out.Wake)
	}
	r.step(userData("first"))
	expect(r, "first", true)
	r.reply(wire.JoinReply{Code: wire.MemberIDRequired, MemberID: "me"})
	expect(r, "first", true) // no fresh user data is needed
	r.reply(wire.JoinReply{MemberID: "me", Generation: 1, Protocol: "c", Leader: "other"})
	r.reply(wire.SyncReply{Assignment: assignment(t, 0, 1)})
	r.step(CallbackDone{ID: r.out.Callback.ID})

	r.now += wait - 1
	r.step(Rejoin{Reason: "test"})
	expect(r, "", false)
	if r.out.Wake != r.now+1 {
		t.Errorf("at %v it is to be woken at %v", r.now, r.out.Wake)
	}
	r.now++
	r.step(Tick{})
	expect(r, "first", true) // the earlier data stands in
	r.reply(wire.JoinReply{Code: wire.CoordinatorLoading})
	r.step(userData("late"))
	r.now += time.Minute / 30
	r.step(Tick{})
	expect(r, "late", true)
	r.reply(wire.JoinReply{MemberID: "me", Generation: 2, Protocol: "c", Leader: "other"})
	r.reply(wire.SyncReply{Assignment: assignment(t, 0, 1)})
	r.step(userData("in time"))
	r.step(Rejoin{Reason: "test"})
	expect(r, "in time", true)
}

// Only assignors that ask for the start time get it, and it never changes.
func TestStartedIsTold(t *testing.T) {
	began := time.UnixMilli(1_700_000_000_123)
	for _, told := range [][]string{nil, {"other"}, {"c"}} {
		r := newRig(t, Config{UserData: time.Second, Started: began})
		r.reply(wire.FindCoordinatorReply{Node: 1})
		r.now += time.Second / 2
		r.step(UserData{ByName: map[string][]byte{}, Uptime: told})
		r.reply(wire.JoinReply{MemberID: "me", Generation: 1, Protocol: "c", Leader: "other"})
		r.reply(wire.SyncReply{Assignment: assignment(t, 0, 1)})
		r.step(CallbackDone{ID: r.out.Callback.ID})
		r.step(UserData{}) // a hook hangs
		r.step(Rejoin{Reason: "test"})
		join := r.out.Requests[0].Body.(wire.Join) //nolint:forcetypeassert // it panics, then
		s, err := protocol.DecodeSubscription(join.Offers[0].Metadata)
		if err != nil {
			t.Fatal(err)
		}
		u, _, err := protocol.DecodeUserData(s.UserData)
		if want := len(told) > 0 && told[0] == "c"; err != nil ||
			want != u.Started.Equal(began) || want == u.Started.IsZero() {
			t.Errorf("where %q is told, it began at %v, %v", told, u.Started, err)
		}
	}
}

func changingData(text string) UserData {
	in := userData(text)
	in.Changing = true
	return in
}

// newRefreshRig returns a member that got its assignment, and then the user data
// "earlier".
func newRefreshRig(t *testing.T) *rig {
	r := newRig(t, Config{UserData: time.Second})
	r.reply(wire.FindCoordinatorReply{Node: 1})
	r.step(changingData("first"))
	r.reply(wire.JoinReply{MemberID: "me", Generation: 1, Protocol: "c", Leader: "other"})
	r.reply(wire.SyncReply{Assignment: assignment(t, 0, 1)})
	r.step(CallbackDone{ID: r.out.Callback.ID})
	r.step(changingData("earlier"))
	return r
}

func (r *rig) wantSent(want string) {
	r.t.Helper()
	if got, _ := r.sentAlong(); got != want || r.out.RefreshUserData != (want == "") {
		r.t.Fatalf("the join has %q, want %q or else a refresh; output: %q", got, want, DescribeOutput(&r.out))
	}
}

func TestJoinRefreshesUserData(t *testing.T) {
	for name, test := range map[string]struct {
		result Input
		want   string
	}{
		"fresh":   {changingData("fresh"), "fresh"},
		"emptied": {UserData{ByName: map[string][]byte{"c": nil}, Changing: true}, "nothing"},
		"failed":  {UserData{ByName: map[string][]byte{}, Changing: true}, "earlier"},
		"stuck":   {UserData{}, "earlier"},
		"late":    {Tick{}, "earlier"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRefreshRig(t)
			r.step(Rejoin{Reason: "test"})
			r.wantSent("")
			r.now += time.Second
			r.step(test.result)
			r.wantSent(test.want)
			r.reply(wire.JoinReply{Code: wire.MemberIDRequired, MemberID: "me"})
			r.wantSent(test.want)
		})
	}
}

func TestSecondRoundKeepsUserData(t *testing.T) {
	for name, test := range map[string]struct {
		results []Input
		want    string
	}{
		"emptied":  {[]Input{UserData{ByName: map[string][]byte{"c": nil}}}, "nothing"},
		"failed":   {[]Input{UserData{ByName: map[string][]byte{}}}, "fresh"},
		"stuck":    {[]Input{UserData{}}, "fresh"},
		"late":     {nil, "fresh"},
		"outdated": {[]Input{OutdatedUserData{map[string][]byte{"c": []byte("outdated")}}}, "outdated"},
		"replaced": {[]Input{OutdatedUserData{map[string][]byte{"c": nil}}, userData("latest")}, "latest"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRefreshRig(t)
			r.step(Rejoin{Reason: "test"})
			r.step(changingData("fresh"))
			r.reply(wire.JoinReply{MemberID: "me", Generation: 2, Protocol: "c", Leader: "other"})
			r.reply(wire.SyncReply{Assignment: assignment(t, 0)})
			r.step(CallbackDone{ID: r.out.Callback.ID})

			for _, result := range test.results {
				r.step(result)
			}
			if _, sent := r.sentAlong(); !sent {
				r.now += time.Second
				r.step(Tick{})
			}
			r.wantSent(test.want)
		})
	}
}

func TestSecondRoundRefreshesNoUserData(t *testing.T) {
	r := newRefreshRig(t)
	r.step(Rejoin{Reason: "test"})
	r.step(changingData("fresh"))
	r.reply(wire.JoinReply{MemberID: "me", Generation: 2, Protocol: "c", Leader: "other"})
	r.reply(wire.SyncReply{Assignment: assignment(t, 0)})
	r.step(CallbackDone{ID: r.out.Callback.ID})
	r.step(changingData("after the first round"))
	r.wantSent("after the first round")
}

func TestRejoinDuringARefreshGetsItsOwn(t *testing.T) {
	r := newRefreshRig(t)
	r.step(Rejoin{Reason: "one change"})
	r.step(Rejoin{Reason: "another"})
	r.step(changingData("one change"))
	r.wantSent("one change")
	r.reply(wire.JoinReply{MemberID: "me", Generation: 2, Protocol: "c", Leader: "other"})
	r.reply(wire.SyncReply{Assignment: assignment(t, 0, 1)})
	r.step(changingData("both"))
	r.wantSent("")
	r.step(changingData("both"))
	r.wantSent("both")
}

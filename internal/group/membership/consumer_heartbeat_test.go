package membership_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

func TestConsumerRecoversFromHeartbeatErrors(t *testing.T) {
	for code, want := range map[wire.Code]struct {
		epochs string
		lost   bool
		finds  int
	}{
		wire.RequestTimedOut:          {"[1 1]", false, 0},
		wire.NetworkException:         {"[1 1]", false, 0},
		wire.CoordinatorLoading:       {"[1 1]", false, 0},
		wire.TopicAuthorizationFailed: {"[1 1]", false, 0},
		wire.CoordinatorNotAvailable:  {"[1 1]", false, 1},
		wire.NotCoordinator:           {"[1 1]", false, 1},
		-1:                            {"[1 1]", false, 1}, // UNKNOWN_SERVER_ERROR
		wire.UnknownMemberID:          {"[1 0]", true, 0},
		wire.GroupIDNotFound:          {"[1 0]", true, 0},
		wire.FencedMemberEpoch:        {"[1 -1 0]", true, 0},
	} {
		t.Run(code.String(), func(t *testing.T) {
			r := joinedRig(t, membership.Config{})
			r.refusals = []wire.Code{code}
			r.run(brokerInterval + time.Second)
			if got := fmt.Sprint(r.epochs()); got != want.epochs || r.called(membership.Lost) != want.lost ||
				r.finds != want.finds {
				t.Errorf("epochs %s, lost %t, %d lookups; want %+v", got, r.called(membership.Lost), r.finds, want)
			}
			if r.beatsAt[1] == r.beatsAt[0] || r.heartbeats[len(r.heartbeats)-1].State == nil {
				t.Errorf("want a pause and a full heartbeat: %v %+v", r.beatsAt, r.heartbeats)
			}
			denied := code == wire.TopicAuthorizationFailed
			if (r.unexpected != wire.None) != (code == -1) ||
				(r.retrying != nil) != denied || (r.refreshes > 0) != denied {
				t.Errorf("unexpected %v, retrying %v, %d refreshes", r.unexpected, r.retrying, r.refreshes)
			}
			r.wantOwned("t[0-1]")
		})
	}
}

func TestConsumerEndsOnFinalHeartbeatErrors(t *testing.T) {
	for _, code := range []wire.Code{
		wire.GroupAuthorizationFailed, wire.UnsupportedVersion, wire.GroupMaxSizeReached, wire.FencedInstanceID,
		wire.InvalidGroupID, wire.InconsistentGroupProtocol, wire.UnsupportedAssignor, wire.InvalidRequest,
	} {
		t.Run(code.String(), func(t *testing.T) {
			r := joinedRig(t, membership.Config{})
			r.refusals = []wire.Code{code}
			r.run(time.Minute)
			r.wantEnd(code)
			if !r.called(membership.Lost) || len(r.heartbeats) != 1 {
				t.Errorf("lost %t, heartbeats %v; want a loss and one", r.called(membership.Lost), r.epochs())
			}
		})
	}
}

func TestConsumerRetriesRefusedJoinsForAWhile(t *testing.T) {
	for code, patience := range map[wire.Code]time.Duration{
		wire.UnreleasedInstanceID: 45 * time.Second * 5 / 4,
		wire.GroupIDNotFound:      10 * time.Second,
	} {
		t.Run(code.String(), func(t *testing.T) {
			start := func() *consumerRig {
				r := newConsumerRig(t, membership.Config{InstanceID: "i", Session: 40 * time.Second})
				r.refusals = slices.Repeat([]wire.Code{code}, 100)
				r.step(membership.Start{})
				r.run(patience - time.Millisecond)
				if r.ended != nil || !errors.Is(r.retrying, code) || slices.Min(r.epochs()) != wire.JoinEpoch {
					t.Fatalf("end %+v, retrying %v, epochs %v", r.ended, r.retrying, r.epochs())
				}
				return r
			}
			r := start()
			r.run(2 * time.Second)
			r.wantEnd(code)

			r = start()
			r.refusals = nil
			r.run(2 * time.Second)
			r.wantOwned("t[0-1]")
		})
	}
}

// If a join's response is lost, the broker rejects the next join until the
// member has left.
func TestConsumerLeavesBeforeItJoinsAgain(t *testing.T) {
	for _, c := range []struct {
		instance string
		code     wire.Code
		want     string
	}{{"", wire.FencedMemberEpoch, "[0 0 -1 0]"}, {"i", wire.UnreleasedInstanceID, "[0 0 -2 0]"}} {
		r := newConsumerRig(t, membership.Config{InstanceID: c.instance})
		r.refusals = []wire.Code{wire.RequestTimedOut, c.code}
		r.step(membership.Start{})
		r.run(time.Second)
		if got := fmt.Sprint(r.epochs()); got != c.want {
			t.Errorf("%v: epochs %s, want %s", c.code, got, c.want)
		}
	}
}

// After its session expires, a member leaves before it rejoins. Otherwise the
// broker might readmit it with its old epoch, and accept its stale commits.
func TestConsumerLeavesAfterItsSessionExpires(t *testing.T) {
	r := joinedRig(t, membership.Config{InstanceID: "i"})
	r.now += time.Minute
	r.step(membership.Tick{})
	r.run(time.Second)
	if got := fmt.Sprint(r.epochs()); got != "[-1 0]" || !r.called(membership.Lost) {
		t.Errorf("epochs %s, lost %t", got, r.called(membership.Lost))
	}
}

func TestConsumerSendsFullHeartbeatsForASessionAfterAFailedOne(t *testing.T) {
	r := joinedRig(t, membership.Config{Session: 18 * time.Second})
	r.refusals = []wire.Code{wire.RequestTimedOut}
	r.run(26 * time.Second)
	var full []bool
	for _, h := range r.heartbeats {
		full = append(full, h.State != nil)
	}
	if want := []bool{false, true, true, true, true, false}; !slices.Equal(full, want) {
		t.Errorf("full heartbeats: %v, want %v", full, want)
	}
}

func TestConsumerHeartbeatOnlyShortensTheInterval(t *testing.T) {
	for configured, want := range map[time.Duration]int{0: 12, time.Second: 60, 20 * time.Second: 12} {
		r := joinedRig(t, membership.Config{Heartbeat: configured, HandOver: true})
		r.run(time.Minute)
		if len(r.heartbeats) != want || len(r.describeAt) > 0 {
			t.Errorf("%v: %d heartbeats and %d describes, want %d and 0",
				configured, len(r.heartbeats), len(r.describeAt), want)
		}
	}
}

func TestConsumerThrottling(t *testing.T) {
	for throttle, want := range map[time.Duration]time.Duration{
		7 * time.Second: 7 * time.Second,
		time.Hour:       15 * time.Second, // a third of the session
	} {
		for _, code := range []wire.Code{wire.None, wire.CoordinatorLoading, wire.NotCoordinator} {
			r := joinedRig(t, membership.Config{})
			r.throttle, r.refusals = throttle, []wire.Code{code}
			r.run(brokerInterval)
			r.step(membership.Disconnected{Lane: membership.Group})
			r.run(20 * time.Second)
			if got := r.beatsAt[1] - r.beatsAt[0]; got != want {
				t.Errorf("%v for %v: next heartbeat after %v, want %v", code, throttle, got, want)
			}
		}
	}
}

func TestConsumerCommitErrors(t *testing.T) {
	for code, want := range map[wire.Code]struct {
		answer wire.Code
		epochs string
	}{
		wire.StaleMemberEpoch:         {wire.None, "[1]"},
		wire.NotCoordinator:           {wire.None, "[1]"},
		wire.CoordinatorLoading:       {wire.None, "[]"},
		wire.TopicAuthorizationFailed: {wire.TopicAuthorizationFailed, "[]"},
		wire.UnknownMemberID:          {wire.UnknownMemberID, "[0]"},
		wire.GroupIDNotFound:          {wire.UnknownMemberID, "[0]"},
		wire.GroupAuthorizationFailed: {wire.UnknownMemberID, "[]"},
	} {
		t.Run(code.String(), func(t *testing.T) {
			r := joinedRig(t, membership.Config{})
			r.commitCodes = []wire.Code{code}
			offset := wire.Offset{TopicPartition: strategy.TopicPartition{Topic: "t"}}
			r.step(membership.Commit{ID: 1, Offsets: []wire.Offset{offset}})
			r.run(time.Second)
			if !slices.Equal(r.answers, []wire.Code{want.answer}) || fmt.Sprint(r.epochs()) != want.epochs {
				t.Errorf("result %v, heartbeats %v; want %v", r.answers, r.epochs(), want)
			}
			if code.Kind() == wire.Final {
				r.wantEnd(code)
			}
		})
	}
}

func TestConsumerRefreshesMetadataForUnknownPartitions(t *testing.T) {
	for _, c := range []struct {
		granted []int32
		want    int
	}{{[]int32{0}, 0}, {[]int32{0, 1, 2}, 0}, {[]int32{0, 1, 4}, 1}} {
		r := joinedRig(t, membership.Config{})
		r.granted = c.granted
		r.run(brokerInterval)
		if r.refreshes != c.want {
			t.Errorf("granted %v: %d refreshes, want %d", c.granted, r.refreshes, c.want)
		}
	}
}

func TestConsumerLeaveEpochs(t *testing.T) {
	for _, c := range []struct {
		instance string
		leave    membership.Leave
		want     string
	}{
		{"", membership.Leave{}, "[-1]"},
		{"", membership.Leave{Stay: true}, "[]"},
		{"i", membership.Leave{}, "[-2]"},
		{"i", membership.Leave{AlwaysLeave: true}, "[-1]"},
	} {
		r := joinedRig(t, membership.Config{InstanceID: c.instance})
		r.step(c.leave)
		r.wantEnd(nil)
		if got := fmt.Sprint(r.epochs()); got != c.want || !r.called(membership.Revoke) {
			t.Errorf("%+v: epochs %s, revoked %t", c, got, r.called(membership.Revoke))
		}
	}
}

func TestConsumerRevokesAWholeTopicAfterAMetadataRefresh(t *testing.T) {
	topic := func(id [16]byte) membership.Input {
		return membership.Subscribe{
			Topics: []string{"t"}, Known: []membership.TopicCount{{Topic: "t", Partitions: 4, ID: id}},
		}
	}
	for _, c := range []struct {
		name  string
		input membership.Input
		kind  membership.Kind
		gone  string
		after time.Duration
	}{
		{"moved", topic(rigTopicID), membership.Revoke, "nothing", 0},
		{"deleted", membership.Metadata{}, membership.Revoke, "t[0-1]", 0},
		{"recreated", topic([16]byte{2}), membership.Lost, "t[0-1]", 0},
		{"no metadata", membership.Tick{}, membership.Revoke, "nothing", time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := joinedRig(t, membership.Config{RefreshWait: time.Second})
			r.granted = []int32{0}
			r.run(brokerInterval)
			r.granted = []int32{0, 1}
			r.run(brokerInterval)
			r.granted = nil
			r.run(brokerInterval)
			r.wantOwned("t[0-1]")
			start := r.now
			r.beatsAt = nil
			r.step(c.input)
			r.run(2 * time.Second)
			if want := start + c.after; r.refreshes != 1 || r.calledAt[c.kind] != want || r.gone != c.gone ||
				!slices.Equal(r.beatsAt, []time.Duration{want}) {
				t.Errorf("%d refreshes, callbacks %v, gone %s, heartbeats %v",
					r.refreshes, r.calledAt, r.gone, r.beatsAt)
			}
		})
	}
}

func TestConsumerRefusesInputsForAnAssignor(t *testing.T) {
	r := joinedRig(t, membership.Config{})
	for _, in := range []membership.Input{membership.Labels{}, membership.Rejoin{}, membership.Capacity{To: 2}} {
		if out := r.m.Step(r.now, in); !errors.Is(out.Refused, membership.ErrBrokerAssigns) || len(out.Requests) > 0 {
			t.Errorf("%T: refused with %v, requests %v", in, out.Refused, out.Requests)
		}
	}
}

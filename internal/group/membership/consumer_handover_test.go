package membership_test

import (
	"encoding/base64"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

const peerID = "assignkit-peer0123456A"

var handingOver = membership.Config{HandOver: true}

func TestConsumerMemberIDs(t *testing.T) {
	seen := map[string]bool{}
	for seed := range uint64(200) {
		cfg := membership.Config{Seed: seed / 2, HandOver: seed%2 == 0}
		id := newConsumerRig(t, cfg).m.Status().MemberID
		uuid, err := base64.RawURLEncoding.Strict().DecodeString(id)
		if err != nil || len(uuid) != 16 || id[0] == '-' || seen[id] ||
			strings.HasPrefix(id, "assignkit-") != cfg.HandOver {
			t.Errorf("%+v: member id %q: %v", cfg, id, err)
		}
		seen[id] = true
	}
}

func TestConsumerHoldsRevokedPartitions(t *testing.T) {
	const never, holdAfter = time.Hour, 300 * time.Millisecond
	for _, c := range []struct {
		name   string
		cfg    membership.Config
		to     string
		learns time.Duration // how long after the revocation the next owner learns of the move
		want   time.Duration
	}{
		{"the next owner knows", handingOver, peerID, 0, holdAfter},
		{"it learns later", handingOver, peerID, 900 * time.Millisecond, time.Second + holdAfter},
		{"it never learns", handingOver, peerID, never, brokerInterval + 2*time.Second + holdAfter},
		{"MaxHold", membership.Config{HandOver: true, HoldAfter: never, MaxHold: time.Second}, peerID, 0, time.Second},
		{"its default", membership.Config{HandOver: true, Rebalance: 6 * time.Second}, peerID, never, 2 * time.Second},
		{"another client", handingOver, "java", never, 0},
		{"a classic member", handingOver, "assignkit-0b7c5bd2-6a0e-4a5c-9d3e-1f2a3b4c5d6e", never, 0},
		{"hand-over off", membership.Config{}, peerID, never, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := joinedRig(t, c.cfg)
			if c.learns == 0 {
				r.revoke(c.to, 2)
			} else {
				r.revoke(c.to, 1)
			}
			start := r.now
			r.run(min(c.learns, 10*time.Second))
			r.group.Members[0].Epoch = 2
			r.run(10 * time.Second)
			released := slices.IndexFunc(r.heartbeats, func(h wire.ConsumerHeartbeat) bool {
				return h.State != nil && len(h.State.Owned[0].Partitions) == 1
			})
			if got := r.calledAt[membership.Revoke] - start; got != c.want || r.beatsAt[released]-start != c.want {
				t.Errorf("revoked after %v and released after %v, want %v", got, r.beatsAt[released]-start, c.want)
			}
			if most := int(c.want/(200*time.Millisecond)) + 1; len(r.describeAt) > most {
				t.Errorf("%d describes, want at most %d", len(r.describeAt), most)
			}
			r.wantOwned("t[0]")
		})
	}
}

// In a rolling deploy, the next owner may change while the old owner delays its
// revocation.
func TestConsumerHoldsAgainForAnotherNextOwner(t *testing.T) {
	const holdAfter = 5 * time.Second
	r := joinedRig(t, membership.Config{HandOver: true, HoldAfter: holdAfter})
	r.revoke(peerID, 2)
	r.run(3 * time.Second)
	r.group.Epoch, r.group.AssignmentEpoch = 3, 3
	r.group.Members[0].ID, r.group.Members[0].Epoch = "assignkit-other123456A", 3
	changed := r.now
	r.run(10 * time.Second)
	if held := r.calledAt[membership.Revoke] - changed; held < holdAfter || held > holdAfter+time.Second {
		t.Errorf("revoked %v after the change, want %v", held, holdAfter)
	}
}

func TestConsumerFallsBackToThePlainProtocol(t *testing.T) {
	for _, code := range []wire.Code{
		wire.GroupAuthorizationFailed, wire.TopicAuthorizationFailed, wire.UnsupportedVersion,
	} {
		r := joinedRig(t, handingOver)
		r.group.Code = code
		r.revoke(peerID, 1)
		if !r.called(membership.Revoke) || r.plain == nil {
			t.Fatalf("%v: revoked %t, plain %+v", code, r.called(membership.Revoke), r.plain)
		}
		for _, want := range []int{1, 2} { // a new epoch causes another describe request only after ten minutes
			r.epoch++
			r.run(10 * time.Minute)
			if len(r.describeAt) != want || r.plain.Code != code {
				t.Errorf("%v: %d describes, want %d; plain %+v", code, len(r.describeAt), want, r.plain)
			}
		}
	}
}

func TestConsumerRetriesDescribe(t *testing.T) {
	for _, code := range []wire.Code{wire.CoordinatorLoading, wire.NotCoordinator} {
		r := joinedRig(t, handingOver)
		r.group.Code = code
		r.await(peerID)
		r.group.Code = wire.None
		r.run(time.Second)
		if r.coming != "t[2]" || r.plain != nil {
			t.Errorf("%v: coming %q, plain %+v", code, r.coming, r.plain)
		}
	}
}

func TestConsumerPollsForIncomingPartitionsAndBacksOff(t *testing.T) {
	r := joinedRig(t, handingOver)
	r.await(peerID)
	r.run(5 * time.Minute)
	var last time.Duration
	for i, at := range r.beatsAt[1:] {
		pause := at - r.beatsAt[i]
		if expected := at-r.beatsAt[0] < 7*time.Second; pause < last || expected && pause != 50*time.Millisecond {
			t.Fatalf("heartbeat %d comes after %v, the one before after %v", i+1, pause, last)
		}
		last = pause
	}
	if last != brokerInterval || len(r.beatsAt) > 260 || len(r.describeAt) != 1 || r.coming != "t[2]" {
		t.Errorf("last pause %v, %d heartbeats, %d describes, coming %q",
			last, len(r.beatsAt), len(r.describeAt), r.coming)
	}
}

func TestConsumerPulse(t *testing.T) {
	for _, c := range []struct {
		name      string
		holdAfter time.Duration
		from      string
		receivers int
		want      time.Duration
	}{
		{"many receivers share a budget", 0, peerID, 99, 200 * time.Millisecond},
		{"a long hold", 4 * time.Second, peerID, 0, 500 * time.Millisecond},
		{"a very long hold", time.Minute, peerID, 0, time.Second},
		{"another client", 0, "java", 0, brokerInterval},
	} {
		r := joinedRig(t, membership.Config{HandOver: true, HoldAfter: c.holdAfter})
		r.group.Members = slices.Repeat([]wire.DescribedMember{{ID: peerID, Epoch: 2, Target: ofTopic(3)}}, c.receivers)
		r.await(c.from)
		r.run(brokerInterval)
		if got := r.beatsAt[1] - r.beatsAt[0]; got != c.want {
			t.Errorf("%s: next heartbeat after %v, want %v", c.name, got, c.want)
		}
	}
}

func TestConsumerDescribesWhileThrottled(t *testing.T) {
	r := joinedRig(t, handingOver)
	r.await(peerID)
	r.epoch = 3
	r.target = r.granted
	r.throttle = 80 * time.Millisecond
	r.run(time.Second)
	if r.coming != "nothing" || len(r.heartbeats) > 3 {
		t.Errorf("after the move was called off: coming %q, heartbeats at %v", r.coming, r.beatsAt)
	}
}

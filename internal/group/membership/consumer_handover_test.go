package membership_test

import (
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

func TestConsumerHoldsRevokedPartitionUntilNextOwnerKnows(t *testing.T) {
	const (
		never     = time.Hour
		classicID = "assignkit-0b7c5bd2-6a0e-4a5c-9d3e-1f2a3b4c5d6e"
	)
	tests := map[string]struct {
		cfg         membership.Config
		nextOwner   string
		learnsAfter time.Duration // when the next owner learns of the move
		wantHeld    time.Duration
	}{
		"next owner knows": {cfg: withHandOver, nextOwner: peerID, wantHeld: holdAfter},
		// The owner describes the group every 200 ms, so it notices after 1 s.
		"next owner learns later": {
			cfg:         withHandOver,
			nextOwner:   peerID,
			learnsAfter: 900 * time.Millisecond,
			wantHeld:    time.Second + holdAfter,
		},
		// The owner allows a heartbeat interval and 2 s of slack.
		"next owner never learns": {
			cfg:         withHandOver,
			nextOwner:   peerID,
			learnsAfter: never,
			wantHeld:    brokerInterval + 2*time.Second + holdAfter,
		},
		"MaxHold": {
			cfg:       membership.Config{HandOver: true, HoldAfter: never, MaxHold: time.Second},
			nextOwner: peerID,
			wantHeld:  time.Second,
		},
		// The default is a third of the rebalance timeout.
		"default of MaxHold": {
			cfg:         membership.Config{HandOver: true, Rebalance: 6 * time.Second},
			nextOwner:   peerID,
			learnsAfter: never,
			wantHeld:    2 * time.Second,
		},
		"another client": {cfg: withHandOver, nextOwner: "java", learnsAfter: never},
		"classic member": {cfg: withHandOver, nextOwner: classicID, learnsAfter: never},
		"hand-over off":  {nextOwner: peerID, learnsAfter: never},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newJoinedRig(t, test.cfg)
			nextOwnersEpoch := int32(1)
			if test.learnsAfter == 0 {
				nextOwnersEpoch = 2
			}

			r.moveTo(test.nextOwner, nextOwnersEpoch)
			start := r.now
			r.run(min(test.learnsAfter, 10*time.Second))
			r.group.Members[0].Epoch = 2
			r.run(10 * time.Second)

			if got := r.calledAt[membership.Revoke] - start; got != test.wantHeld {
				t.Errorf("time until Revoke = %v, want %v", got, test.wantHeld)
			}
			release := slices.IndexFunc(r.heartbeats, func(heartbeat wire.ConsumerHeartbeat) bool {
				return heartbeat.State != nil && len(heartbeat.State.Owned[0].Partitions) == 1
			})
			if got := r.heartbeatsAt[release] - start; got != test.wantHeld {
				t.Errorf("time until a heartbeat releases the partition = %v, want %v", got, test.wantHeld)
			}
			// The owner describes the group at once, and then at most every 200
			// ms.
			if got, most := len(r.describesAt), int(test.wantHeld/(200*time.Millisecond))+1; got > most {
				t.Errorf("number of describe requests = %d, want at most %d", got, most)
			}
			r.wantOwned("t[0]")
		})
	}
}

// In a rolling deploy, the next owner may change while the old owner delays its
// revocation.
func TestConsumerHoldsAgainForAnotherNextOwner(t *testing.T) {
	const hold = 5 * time.Second
	r := newJoinedRig(t, membership.Config{HandOver: true, HoldAfter: hold})
	r.moveTo(peerID, 2)
	r.run(3 * time.Second)

	r.setGroupEpoch(3)
	r.group.Members[0].ID = "assignkit-other123456A"
	r.group.Members[0].Epoch = 3
	changed := r.now
	r.run(10 * time.Second)

	if got := r.calledAt[membership.Revoke] - changed; got < hold || got > hold+time.Second {
		t.Errorf("time from the change until Revoke = %v, want %v to %v", got, hold, hold+time.Second)
	}
}

func TestConsumerPollsForIncomingPartitionAndBacksOff(t *testing.T) {
	// Fast polling lasts for at least the broker's interval plus 2 s of slack.
	const fastPause, fastFor = 50 * time.Millisecond, 7 * time.Second
	r := newJoinedRig(t, withHandOver)

	r.moveFrom(peerID)
	r.run(5 * time.Minute)

	var previous time.Duration
	for i, at := range r.heartbeatsAt[1:] {
		pause := at - r.heartbeatsAt[i]
		if at-r.heartbeatsAt[0] < fastFor && pause != fastPause {
			t.Fatalf("pause before heartbeat %d = %v, want %v", i+1, pause, fastPause)
		}
		if pause < previous {
			t.Fatalf("pause before heartbeat %d = %v, want at least %v", i+1, pause, previous)
		}
		previous = pause
	}
	if previous != brokerInterval {
		t.Errorf("last pause = %v, want %v", previous, brokerInterval)
	}
	// About 150 heartbeats are fast. The pause then grows by a tenth each time,
	// so about 50 more reach the broker's interval, and 50 fill the remaining
	// time.
	if got, most := len(r.heartbeats), 260; got > most {
		t.Errorf("number of heartbeats = %d, want at most %d", got, most)
	}
	r.wantCount("describe requests", len(r.describesAt), 1)
	r.wantComing("t[2]")
}

// The pause is 2 ms for each waiting member, or an eighth of the remaining
// hold, up to a second.
func TestConsumerPollsLessOftenIfFastPollingGainsLittle(t *testing.T) {
	tests := map[string]struct {
		holdAfter      time.Duration
		owner          string
		otherReceivers int
		wantPause      time.Duration
	}{
		"many receivers": {owner: peerID, otherReceivers: 99, wantPause: 200 * time.Millisecond},
		"long hold":      {holdAfter: 4 * time.Second, owner: peerID, wantPause: 500 * time.Millisecond},
		"very long hold": {holdAfter: time.Minute, owner: peerID, wantPause: time.Second},
		"another client": {owner: "java", wantPause: brokerInterval},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newJoinedRig(t, membership.Config{HandOver: true, HoldAfter: test.holdAfter})
			receiver := wire.DescribedMember{ID: peerID, Epoch: 2, Target: ofT(3)}
			r.group.Members = slices.Repeat([]wire.DescribedMember{receiver}, test.otherReceivers)

			r.moveFrom(test.owner)
			r.run(brokerInterval)

			r.wantHeartbeatPause(test.wantPause)
		})
	}
}

// The budget is 2 MiB for one description by each member. Within it, the pause
// is the used share of a second, and at least 200 ms. Beyond it, hand-overs
// pause for ten minutes for each multiple of the budget, up to four hours.
func TestConsumerDescribesLargeGroupLessOften(t *testing.T) {
	tests := map[string]struct {
		members, bytes int
		wantPause      time.Duration // between describe requests
		wantPlain      bool
	}{
		"small":      {members: 10, bytes: 2 << 10, wantPause: 200 * time.Millisecond},
		"medium":     {members: 16, bytes: 64 << 10, wantPause: 500 * time.Millisecond},
		"large":      {members: 32, bytes: 128 << 10, wantPause: 20 * time.Minute, wantPlain: true},
		"very large": {members: 499, bytes: 2 << 20, wantPause: 4 * time.Hour, wantPlain: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newJoinedRig(t, withHandOver)
			r.group.Bytes = test.bytes
			r.group.Members = make([]wire.DescribedMember, test.members-2) // besides the two of the move

			r.moveTo(peerID, 1)

			r.wantPlain(test.wantPlain)
			r.wantCalled(membership.Revoke, test.wantPlain)

			for len(r.describesAt) < 2 {
				r.epoch++
				r.run(brokerInterval)
			}

			if got := r.describesAt[1] - r.describesAt[0]; got != test.wantPause {
				t.Errorf("time between describe requests = %v, want %v", got, test.wantPause)
			}
		})
	}
}

func TestConsumerRetriesDescribeAfterTransientError(t *testing.T) {
	for _, code := range []wire.Code{wire.CoordinatorLoading, wire.NotCoordinator} {
		t.Run(code.String(), func(t *testing.T) {
			r := newJoinedRig(t, withHandOver)
			r.group.Code = code
			r.moveFrom(peerID)

			r.group.Code = wire.None
			r.run(time.Second)

			r.wantComing("t[2]")
			r.wantPlain(false)
		})
	}
}

func TestConsumerEndsHandOverAfterSecondDescribeFailure(t *testing.T) {
	for _, code := range []wire.Code{wire.CoordinatorLoading, wire.NotCoordinator, wire.CoordinatorNotAvailable} {
		t.Run(code.String(), func(t *testing.T) {
			r := newJoinedRig(t, withHandOver)
			r.group.Code = code

			r.moveTo(peerID, 1)
			r.run(time.Second)

			r.wantCount("describe requests", len(r.describesAt), 2)
			r.wantCount("coordinator lookups", r.lookups, 0)
			r.wantPlain(true)
			r.wantCalled(membership.Revoke, true)
		})
	}
}

func TestConsumerPausesHandOversForTenMinutesIfDescribeIsRefused(t *testing.T) {
	codes := []wire.Code{wire.GroupAuthorizationFailed, wire.TopicAuthorizationFailed, wire.UnsupportedVersion}
	for _, code := range codes {
		t.Run(code.String(), func(t *testing.T) {
			r := newJoinedRig(t, withHandOver)
			r.group.Code = code

			r.moveTo(peerID, 1)

			r.wantCalled(membership.Revoke, true)
			r.wantPlain(true)

			// Only the second new epoch comes after the pause.
			for _, wantDescribes := range []int{1, 2} {
				r.epoch++
				r.run(10 * time.Minute)

				r.wantCount("describe requests", len(r.describesAt), wantDescribes)
				if r.plain.Code != code {
					t.Errorf("Step().Plain.Code = %v, want %v", r.plain.Code, code)
				}
			}
		})
	}
}

func TestThrottledConsumerStillLearnsThatMoveIsCancelled(t *testing.T) {
	r := newJoinedRig(t, withHandOver)
	r.moveFrom(peerID)
	r.throttle = 80 * time.Millisecond

	r.epoch = 3
	r.target = r.granted
	r.run(time.Second)

	r.wantComing("nothing")
	if got, most := len(r.heartbeats), 3; got > most {
		t.Errorf("number of heartbeats = %d, want at most %d", got, most)
	}
}

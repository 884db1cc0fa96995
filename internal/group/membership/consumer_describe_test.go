package membership_test

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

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

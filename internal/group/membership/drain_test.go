package membership

import (
	"testing"

	"github.com/assignkit/assignkit/internal/group/wire"
)

func TestMemberIsDrainedAfterRevokeAndFollowUp(t *testing.T) {
	r := newStableRig(t, Config{})

	r.step(Drain{})
	r.completeRound(2)

	r.wantDrained(false)

	r.finishCallback()
	r.completeRound(3)

	r.wantDrained(true)
}

func TestMemberWithoutPartitionsIsNotDrainedUnlessAsked(t *testing.T) {
	r := newJoiningRig(t, Config{})

	r.completeRound(1)

	r.wantState(Stable)
	r.wantDrained(false)
}

// Java's sticky format has no field for draining.
func TestDrainIsRefusedWithStickyOffer(t *testing.T) {
	r := newRig(t, Config{Offers: []Offer{eager("sticky")}})

	r.step(Drain{})

	r.wantRefused(ErrSticky)
	r.step(Tick{})
	r.wantRefused(nil)
	r.wantDrained(false)
}

func TestStaticMemberSendsLeaveGroupOnlyWhileDraining(t *testing.T) {
	tests := map[string]struct{ restoresCapacity, wantLeaveGroup bool }{
		"drained":           {wantLeaveGroup: true},
		"capacity restored": {restoresCapacity: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{InstanceID: "i"})
			r.step(Capacity{To: 0})
			r.completeRound(2)
			r.finishCallback()
			r.completeRound(3)
			r.wantDrained(true)
			if test.restoresCapacity {
				r.step(Capacity{To: 1})
				r.completeRound(4)
			}

			r.step(Leave{})

			wantRequestIf[wire.Leave](r, test.wantLeaveGroup)
		})
	}
}

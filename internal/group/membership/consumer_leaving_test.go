package membership_test

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// Epoch -1 leaves the group, and -2 keeps a static member's place in it.
func TestConsumerRevokesAndLeavesWithEpochOfItsKind(t *testing.T) {
	tests := map[string]struct {
		instance   string
		leave      membership.Leave
		wantEpochs []int32
	}{
		"dynamic":                 {wantEpochs: []int32{-1}},
		"dynamic with Stay":       {leave: membership.Leave{Stay: true}},
		"static":                  {instance: "i", wantEpochs: []int32{-2}},
		"static with AlwaysLeave": {instance: "i", leave: membership.Leave{AlwaysLeave: true}, wantEpochs: []int32{-1}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newJoinedRig(t, membership.Config{InstanceID: test.instance})

			r.step(test.leave)

			r.wantEnd(nil)
			r.wantEpochs(test.wantEpochs...)
			r.wantCalled(membership.Revoke, true)
		})
	}
}

func TestConsumerWhoseJoinsWereRefusedEndsAtOnce(t *testing.T) {
	r := newConsumerRig(t, membership.Config{})
	r.heartbeatCodes = always(wire.CoordinatorLoading)
	r.step(membership.Start{})
	r.run(5 * time.Second)

	r.step(membership.Leave{AlwaysLeave: true})

	r.wantEnd(nil)
	if got := r.ended.LeaveCode; got != wire.None {
		t.Errorf("Step().Ended.LeaveCode = %v, want %v", got, wire.None)
	}
}

// newLingeringRig returns a member that lingers at shutdown. It has asked to
// reserve t-1, which the broker granted to it, and t-2, which it did not.
func newLingeringRig(t *testing.T) *consumerRig {
	t.Helper()
	r := newJoinedRig(t, membership.Config{})
	r.step(membership.Leave{Prompt: true, Linger: true})
	r.step(membership.Reserve{Partitions: []strategy.TopicPartition{partitionOfT(1), partitionOfT(2)}})
	return r
}

func TestLingeringConsumerCommitsOnlyGrantedPartitions(t *testing.T) {
	r := newLingeringRig(t)

	r.commit(1, 2, -1)
	r.commit(2, 1, -1)

	r.wantAnswers(wire.UnknownMemberID, wire.None)
}

func TestLingeringConsumerRetriesNoCommitInNewEpoch(t *testing.T) {
	r := newLingeringRig(t)
	r.commit(1, 1, -1)
	r.epoch = 2
	r.granted = nil
	r.commitCodes = []wire.Code{wire.StaleMemberEpoch}

	r.commit(2, 1, 0)
	r.run(time.Second)

	r.wantAnswers(wire.None, wire.UnknownMemberID)
	r.wantNoEnd()
	r.step(membership.EndLinger{})
	r.wantEnd(nil)
}

package membership

import (
	"reflect"
	"testing"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
)

func TestLeaderIsAskedToComputeAssignment(t *testing.T) {
	r := newStableRig(t, Config{HandOver: true})
	r.step(sizeOfT(4)) // starts a rebalance

	r.reply(asLeader(2))

	want := &Compute{Generation: 2, Protocol: "c", Leader: "me", Members: []protocol.JoinMember{{ID: "me"}}}
	if !reflect.DeepEqual(r.out.Compute, want) {
		t.Errorf("Step().Compute = %+v, want %+v", r.out.Compute, want)
	}
}

func TestOnlyLeaderWithMemberListComputesAssignment(t *testing.T) {
	tests := map[string]struct {
		leader  string
		members []protocol.JoinMember
	}{
		"leader without members": {leader: "me"},
		"follower with members":  {leader: "other", members: []protocol.JoinMember{{ID: "me"}}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newJoiningRig(t, Config{})
			join := asFollower(1)
			join.Leader = test.leader
			join.Members = test.members

			r.reply(join)

			if r.out.Compute != nil {
				t.Errorf("Step().Compute = %+v, want nil", r.out.Compute)
			}
			if got := wantRequest[wire.Sync](r).Assignments; got != nil {
				t.Errorf("SyncGroup.Assignments = %v, want nil", got)
			}
		})
	}
}

// A coordinator that takes over during a round uses its generation again. The
// assignment for the first round may then still arrive.
func TestAssignmentOfAbandonedRoundIsNotSent(t *testing.T) {
	r := newRig(t, Config{})
	leadWith := func(follower string) Computed {
		join := asLeader(1)
		join.Members = append(join.Members, protocol.JoinMember{ID: follower})
		r.findCoordinator()
		r.reply(join)
		return Computed{Generation: r.out.Compute.Generation, Reissue: r.out.Compute.Reissue}
	}
	abandoned := leadWith("old")
	r.step(Disconnected{Lane: Group})
	r.awaitRequest()
	current := leadWith("new")

	r.step(abandoned)

	r.wantNoRequest()

	r.step(current)

	wantRequest[wire.Sync](r)
}

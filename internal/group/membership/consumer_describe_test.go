package membership_test

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

func TestDescriptionsHaveBudget(t *testing.T) {
	for _, c := range []struct {
		members, bytes int
		pause          time.Duration // between describe requests
		plain          bool
	}{
		{10, 2 << 10, 200 * time.Millisecond, false},
		{16, 64 << 10, 500 * time.Millisecond, false},
		{32, 128 << 10, 20 * time.Minute, true},
		{499, 2 << 20, 4 * time.Hour, true},
	} {
		r := joinedRig(t, handingOver)
		r.group.Bytes, r.group.Members = c.bytes, make([]wire.DescribedMember, c.members-2)
		r.revoke(peerID, 1)
		if r.called(membership.Revoke) != c.plain || (r.plain != nil) != c.plain {
			t.Fatalf("%+v: revoked %t, plain %+v", c, r.called(membership.Revoke), r.plain)
		}
		for len(r.describeAt) < 2 {
			r.epoch++
			r.run(brokerInterval)
		}
		if got := r.describeAt[1] - r.describeAt[0]; got != c.pause {
			t.Errorf("%+v: %v between describe requests", c, got)
		}
	}
}

func TestRepeatedDescribeFailureEndsHandOver(t *testing.T) {
	for _, code := range []wire.Code{wire.CoordinatorLoading, wire.NotCoordinator, wire.CoordinatorNotAvailable} {
		r := joinedRig(t, handingOver)
		r.group.Code = code
		r.revoke(peerID, 1)
		r.run(time.Second)
		if len(r.describeAt) != 2 || r.plain == nil || !r.called(membership.Revoke) || r.finds > 0 {
			t.Errorf("%v: %+v", code, r.rigLog)
		}
	}
}

package history

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
)

func TestStoredMembersHaveUptimeAndRack(t *testing.T) {
	at := time.UnixMilli(1_000_000)
	data, err := (&protocol.UserData{Started: at.Add(-time.Minute), Rack: "r"}).AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	subscription, err := (&protocol.Subscription{UserData: data}).AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	stored := &grouplog.GroupValue{
		ProtocolType: "consumer", Members: []grouplog.GroupMember{{ID: "a", Subscription: subscription}},
	}
	m := (&tracker{}).group("g", newClassic().snapshot(stored, at, 0), nil).Members[0]
	if m.Uptime != time.Minute || m.Rack != "r" {
		t.Errorf("got the uptime %v and the rack %q, want 1m and r", m.Uptime, m.Rack)
	}
}

func TestOnlyTheLeadersPolicyIsACause(t *testing.T) {
	snapshot := func(generation int32, leaders, followers string) *Snapshot {
		members := []*Member{{ID: "a", Policy: leaders}, {ID: "b", Policy: followers}}
		return &Snapshot{Generation: generation, Leader: "a", Members: members}
	}
	for _, c := range []struct {
		leaders, followers string
		cause              Cause
		changed            int
	}{{"v2", "v1", Policy, 1}, {"v2", "v2", Policy, 2}, {"v1", "v2", Unknown, 1}, {"", "", Unknown, 0}} {
		h, err := New(t.Context(), "g", []*Snapshot{snapshot(1, "v1", "v1"), snapshot(2, c.leaders, c.followers)}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if g := h.Generations[1]; g.Cause != c.cause || len(g.Changed) != c.changed {
			t.Errorf("got the cause %q and %d changed members, want %+v", g.Cause, len(g.Changed), c)
		}
	}
}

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

package protocol

import (
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

// Joined is for the benchmarks, whose package bench imports this one.
var Joined = joined

// joined returns the JoinGroup metadata of g's members. It includes a
// [UserData] unless the protocol name is "sticky".
func joined(tb testing.TB, g *strategy.Group, name string) []JoinMember {
	tb.Helper()
	members := make([]JoinMember, len(g.Members))
	for i := range g.Members {
		m := &g.Members[i]
		s := Subscription{Version: Newest, Topics: m.Topics, Owned: m.Owned, Generation: m.Generation, Rack: m.Rack}
		var err error
		if name == StickyName {
			s.Owned = nil
			if m.Generation != strategy.NoGeneration {
				s.UserData, err = AppendSticky(nil, m.Owned, m.Generation)
			}
		} else {
			u := UserData{Labels: m.Labels, Capacity: m.Capacity, Draining: m.Draining, Assignor: m.UserData}
			s.UserData, err = u.AppendBinary(nil)
		}
		if err != nil {
			tb.Fatal(err)
		}
		members[i] = JoinMember{ID: m.ID, InstanceID: m.InstanceID}
		members[i].Metadata, err = s.AppendBinary(nil)
		if err != nil {
			tb.Fatal(err)
		}
	}
	return members
}

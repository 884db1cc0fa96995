package history

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/strategy"
)

func TestStoredMembersHaveUptimeAndRack(t *testing.T) {
	at := time.UnixMilli(1_000_000)
	data, err := (&protocol.UserData{Started: at.Add(-time.Minute), Rack: "r"}).AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	subscription, err := (&protocol.Subscription{Version: 3, Rack: "overridden", UserData: data}).AppendBinary(nil)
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

// Reusing the last generation's members only saves memory and time.
func TestMemberDoesNotDependOnEarlierGenerations(t *testing.T) {
	malformed := []byte{0, 0, 0}
	subscriptions := [][]byte{malformed}
	assignments := [][]byte{malformed, nil}
	for _, topic := range []string{"orders", "payments"} {
		subscription, _ := (&protocol.Subscription{Topics: []string{topic}}).AppendBinary(nil)
		subscriptions = append(subscriptions, subscription)

		partitions := []strategy.TopicPartitions{{Topic: topic, Partitions: []int32{0}}}
		assignment, _ := (&protocol.Assignment{Partitions: partitions}).AppendBinary(nil)
		assignments = append(assignments, assignment)
	}

	rapid.Check(t, func(t *rapid.T) {
		caching := newClassic()
		for range 4 {
			stored := &grouplog.GroupValue{ProtocolType: "consumer", Members: []grouplog.GroupMember{{
				ID:           "a",
				Host:         rapid.SampledFrom([]string{"h1", "h2"}).Draw(t, "host"),
				Subscription: rapid.SampledFrom(subscriptions).Draw(t, "subscription"),
				Assignment:   rapid.SampledFrom(assignments).Draw(t, "assignment"),
			}}}

			got := caching.snapshot(stored, time.Time{}, 0).Members[0]
			want := newClassic().snapshot(stored, time.Time{}, 0).Members[0]
			if !same(got, want) {
				t.Fatalf("got %+v, want %+v", got, want)
			}
		}
	})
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

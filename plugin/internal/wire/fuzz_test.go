package wire

import (
	"errors"
	"math"
	"runtime"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	"github.com/assignkit/assignkit/strategy"
)

// bound limits the bytes allocated to decode a message. A decoder that trusts a
// forged count would far exceed it.
func bound(size int) uint64 { return 1<<20 + 300*uint64(size) }

// allocated returns the bytes that the whole process allocates while f runs.
func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// FuzzAssignment decodes arbitrary responses. A result must have no unknown or
// duplicate members or partitions.
func FuzzAssignment(f *testing.F) {
	limit := []pluginproto.Reason{pluginproto.Reason_REASON_LIMIT}

	seeds := []*pluginproto.AssignResponse{
		{Owners: []int32{1, 1, 2, 2, 1}},
		{
			Owners: []int32{1, 1, 2, 0, 0}, Stopped: "racks", UserData: map[int32][]byte{0: []byte("x"), 1: nil},
			Unassigned: &pluginproto.Unassigned{
				Partitions: []int32{4, 3}, Reasons: append(limit, pluginproto.Reason_REASON_WITHHELD),
				ForMembers: []int32{0, 1}, WithPartitions: []int32{0, 5},
			},
		},
		{Owners: []int32{1, math.MaxInt32, math.MinInt32, -1, 3}},
		{
			Owners:     make([]int32, 5),
			Unassigned: &pluginproto.Unassigned{Partitions: []int32{4, 4}, Reasons: append(limit, limit...)},
		},
	}

	for _, r := range seeds {
		data, err := proto.Marshal(r)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	table, err := strategy.Tabulate(small())
	if err != nil {
		f.Fatal(err)
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		var a strategy.Assignment
		var err error
		used := allocated(func() {
			r := &pluginproto.AssignResponse{}
			err = proto.Unmarshal(data, r)
			if err == nil {
				a, err = Assignment(table, r)
			}
		})
		if used > bound(len(data)) {
			t.Fatalf("decoding %d bytes allocated %d bytes, want at most %d", len(data), used, bound(len(data)))
		}
		if err != nil {
			return
		}

		checkStructure(t, table, &a)
		again := roundTripAssignment(t, table, table.Group, &a)
		if assignmentText(&again) != assignmentText(&a) {
			t.Fatalf("assignment after a round trip =\n%s\nwant\n%s", assignmentText(&again), assignmentText(&a))
		}
	})
}

// checkStructure checks only the invariants that the decoder guarantees.
func checkStructure(t *testing.T, table *strategy.Table, a *strategy.Assignment) {
	err := strategy.Validate(table.Group, &strategy.Assignment{Members: a.Members}, strategy.ProtocolEager)
	if err != nil {
		invalid, ok := errors.AsType[*strategy.InvalidError](err)
		for _, rule := range []strategy.Rule{
			strategy.RuleMember, strategy.RuleTopic, strategy.RulePartition, strategy.RuleOnce, strategy.RuleOrder,
		} {
			if !ok || invalid.Breaks(rule) {
				t.Fatalf("Validate = %v, want the rule %v kept", err, rule)
			}
		}
	}

	for _, u := range a.Unassigned {
		topic, ok := table.Topic(u.Topic)
		if !ok || u.Partition < 0 || u.Partition >= table.Group.Topics[topic].Partitions {
			t.Fatalf("Unassigned has %v, want a partition of the group", u)
		}
		if !slices.Contains(allReasons, u.Reason) {
			t.Fatalf("Unassigned has %v, want a known reason", u)
		}
		isFor := func(m strategy.Member) bool { return m.ID == u.For }
		if u.For != "" && !slices.ContainsFunc(table.Group.Members, isFor) {
			t.Fatalf("Unassigned has %v, want it to wait for a member of the group", u)
		}
	}
}

// FuzzGroup decodes arbitrary requests. Each decoded group must be valid, and
// must not change when it is encoded and decoded again.
func FuzzGroup(f *testing.F) {
	g := small()
	g.Topics[0].Weights = []float64{1, 2, 0.5}
	g.Topics[0].LeaderRacks = []string{"", "s", "s"}
	g.Topics[0].Signals = map[string][]float64{strategy.SignalLag: {1, 2, -3}}
	g.Topics[1].Racks = [][]string{{"r", "s"}, {}}
	g.Members[0].Uptime = time.Hour
	g.Members[0].Signals = map[string]float64{"x": 0.5}
	g.Members[0].Labels = map[string]string{"\xff": `"`}
	g.Members[0].UserData = []byte("x")
	g.Members[0].Releasing = g.Members[0].Owned[:1]
	g.Members[1].ID = "\xff"
	g.Members[1].Expecting = []strategy.TopicPartitions{{Topic: "gone", Partitions: []int32{-1, math.MaxInt32}}}

	seeds := []*pluginproto.AssignRequest{
		encodeGroup(f, g),
		{Topics: []string{"t"}, PartitionCounts: []int32{math.MaxInt32}},
		{Topics: []string{"t"}, PartitionCounts: []int32{strategy.MaxPartitions}},
		{
			Topics:          []string{"t"},
			PartitionCounts: []int32{4},
			Owners:          []int32{2, 1, 0, 2},
			Subscriptions:   []*pluginproto.Subscription{{Topics: []int32{0}}},
			Members:         []*pluginproto.Member{{Id: "a"}, {Id: "b"}},
		},
		{
			Topics:          []string{"t"},
			PartitionCounts: []int32{2},
			Owners:          []int32{-1, math.MaxInt32},
			Members:         []*pluginproto.Member{{Id: "a"}},
		},
		{Topics: []string{`"\xff"`, `"\`}, Members: []*pluginproto.Member{{Id: `"x`, Subscription: -1}}},
	}

	for _, r := range seeds {
		data, err := proto.Marshal(r)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		var g *strategy.Group
		var err error
		used := allocated(func() {
			r := &pluginproto.AssignRequest{}
			err = proto.Unmarshal(data, r)
			if err == nil {
				g, err = Group(r)
			}
		})
		if used > bound(len(data)) {
			t.Fatalf("decoding %d bytes allocated %d bytes, want at most %d", len(data), used, bound(len(data)))
		}
		if err != nil {
			return
		}

		if err := g.Check(); err != nil {
			t.Fatalf("Check of the decoded group = %v, want nil", err)
		}
		if got, want := groupText(roundTripGroup(t, g)), groupText(g.Canonical()); got != want {
			t.Fatalf("group after a round trip =\n%s\nwant\n%s", got, want)
		}
	})
}

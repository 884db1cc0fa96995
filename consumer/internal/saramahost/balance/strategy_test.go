package balance_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"reflect"
	"slices"
	"testing"

	"github.com/IBM/sarama"
	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

type (
	memberMetadata = sarama.ConsumerGroupMemberMetadata
	groupMetadata  = map[string]memberMetadata
	assignFunc     = func(context.Context, *strategy.Group) (strategy.Assignment, error)
)

// A stubAssignor wraps an assignor and overrides some of its methods.
type stubAssignor struct {
	strategy.Assignor
	assign       assignFunc
	userData     func(topics []string) ([]byte, error)
	onAssignment func(strategy.Received)
}

func (a stubAssignor) Unwrap() strategy.Assignor { return a.Assignor }

func (a stubAssignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if a.assign == nil {
		return a.Assignor.Assign(ctx, g)
	}
	return a.assign(ctx, g)
}

func (a stubAssignor) UserData(topics []string) ([]byte, error) {
	if a.userData == nil {
		return nil, nil
	}
	return a.userData(topics)
}

func (a stubAssignor) OnAssignment(r strategy.Received) {
	if a.onAssignment != nil {
		a.onAssignment(r)
	}
}

// rangeNamed returns a range assignor under another name.
func rangeNamed(name string) strategy.Assignor { return rangeassign.Assignor{Wire: name} }

// A soleMember completes a strategy for a member that never repeats a join.
type soleMember struct{ *balance.Strategy }

func (s soleMember) SubscriptionUserData(topics []string) ([]byte, error) {
	return s.JoinData(host.Joining{Topics: topics}), nil
}

func (s soleMember) Plan(members groupMetadata, topics map[string][]int32) (sarama.BalanceStrategyPlan, error) {
	plan, _, err := s.Lead(members, topics)
	return plan, err
}

func (s soleMember) OnAssignment(a *sarama.ConsumerGroupMemberAssignment, generation int32) {
	s.Host.OnAssignment(generation, a.Topics, a.UserData)
}

// newStrategy returns a strategy without a client.
func newStrategy(t interface{ Fatal(...any) }, a strategy.Assignor, options host.Options) soleMember {
	member, err := host.NewBlocking(options, a)
	if err != nil {
		t.Fatal(err)
	}
	h := member.Hosts[0]
	return soleMember{&balance.Strategy{Host: h, Cooperative: h.Cooperative}}
}

var quiet = host.Options{Logger: slog.New(slog.DiscardHandler)}

// mustPlan calls Plan, and fails the test on an error.
func mustPlan(
	t *testing.T, s sarama.BalanceStrategy, members groupMetadata, topics map[string][]int32,
) sarama.BalanceStrategyPlan {
	t.Helper()
	plan, err := s.Plan(members, topics)
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

// encodeUserData returns user data in the envelope that members exchange.
func encodeUserData(t *testing.T, u protocol.UserData) []byte {
	t.Helper()
	data, err := u.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// notifyAssigned calls OnAssignment, as Sarama does after a SyncGroup.
func notifyAssigned(s sarama.BalanceStrategy, generation int32, topics map[string][]int32, userData []byte) {
	assignment := &sarama.ConsumerGroupMemberAssignment{Topics: topics, UserData: userData}
	s.(sarama.OnAssignmentBalanceStrategy).OnAssignment(assignment, generation)
}

var drawnTopics = []string{"t", "t-10", "t-2"}

// drawGroup generates the arguments of Plan, and the input that an assignor
// with the given wire name should get for them.
func drawGroup(t *rapid.T, wireName string) (members groupMetadata, topics map[string][]int32, input *strategy.Group) {
	members = groupMetadata{}
	input = &strategy.Group{Generation: strategy.NoGeneration}
	for i := range rapid.IntRange(1, 6).Draw(t, "members") {
		metadata, m := drawMember(t, wireName, fmt.Sprintf("m%d", i))
		members[m.ID] = metadata
		input.Members = append(input.Members, m)
	}

	// The assignor sees only the topics that have a subscriber.
	topics = map[string][]int32{}
	for _, name := range drawnTopics {
		count := rapid.Int32Range(0, 9).Draw(t, "partitions")
		partitions := []int32{}
		for p := range count {
			partitions = append(partitions, p)
		}
		topics[name] = rapid.Permutation(partitions).Draw(t, "partitions' order")

		subscribes := func(m strategy.Member) bool { return slices.Contains(m.Topics, name) }
		if slices.ContainsFunc(input.Members, subscribes) {
			input.Topics = append(input.Topics, strategy.Topic{Name: name, Partitions: count})
		}
	}
	return members, topics, input
}

// drawMember generates metadata with a random version and random owned
// partitions, and the member that it describes.
func drawMember(t *rapid.T, wireName, id string) (memberMetadata, strategy.Member) {
	m := strategy.Member{ID: id, Generation: strategy.NoGeneration}
	metadata := memberMetadata{Version: rapid.Int16Range(0, 4).Draw(t, "version")}
	for _, name := range drawnTopics {
		if rapid.IntRange(0, 3).Draw(t, "reads") > 0 {
			m.Topics = append(m.Topics, name)
		}
		if claims := rapid.SliceOfN(rapid.Int32Range(-1, 10), 0, 6).Draw(t, "claims"); len(claims) > 0 {
			m.Owned = append(m.Owned, strategy.TopicPartitions{Topic: name, Partitions: claims})
		}
	}
	metadata.Topics = rapid.Permutation(m.Topics).Draw(t, "topics")

	// Version 2 of the metadata adds the generation, and version 3 the rack.
	generation := rapid.Int32Range(-1, 2).Draw(t, "generation")
	if metadata.Version >= 2 {
		m.Generation = generation
		metadata.GenerationID = generation
	}
	if rapid.Bool().Draw(t, "rack known") && metadata.Version >= 3 {
		m.Rack = "r"
		metadata.RackID = new("r")
	}

	// Sticky carries owned partitions in its user data. For other assignors,
	// version 1 adds a field.
	switch {
	case wireName == protocol.StickyName && len(m.Owned) > 0:
		m.Generation = generation
		metadata.UserData, _ = protocol.AppendSticky(nil, m.Owned, generation)
	case metadata.Version >= 1:
		for _, tp := range m.Owned {
			owned := &sarama.OwnedPartition{Topic: tp.Topic, Partitions: tp.Partitions}
			metadata.OwnedPartitions = append(metadata.OwnedPartitions, owned)
		}
	default:
		m.Owned = nil
	}

	if wireName == protocol.CooperativeStickyName && rapid.Bool().Draw(t, "generation in user data") {
		metadata.UserData = binary.BigEndian.AppendUint32(nil, uint32(generation))
		m.Generation = max(m.Generation, generation)
	}
	return metadata, m
}

func TestStrategyPlanEqualsTheAssignorsResult(t *testing.T) {
	assignors := map[string]strategy.Assignor{
		"range":              rangeassign.Assignor{},
		"even range":         rangeassign.Assignor{Even: true},
		"roundrobin":         roundrobin.Assignor{},
		"sticky":             sticky.Assignor{},
		"cooperative sticky": strategy.Cooperative(sticky.Assignor{}),
		"cooperative range":  strategy.Cooperative(rangeassign.Assignor{}),
	}

	for name, assignor := range assignors {
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			members, topics, input := drawGroup(t, assignor.Name())
			assignment, err := assignor.Assign(context.Background(), input)
			if err != nil {
				t.Fatal(err)
			}

			want := sarama.BalanceStrategyPlan{}
			for id, assigned := range assignment.Members {
				want[id] = map[string][]int32{}
				for _, tp := range assigned {
					want.Add(id, tp.Topic, tp.Partitions...)
				}
			}

			for range 3 { // map order differs each time
				got, err := newStrategy(t, assignor, quiet).Plan(maps.Clone(members), topics)
				if err != nil || !reflect.DeepEqual(got, want) {
					t.Fatalf("Plan() = %v, %v\nwant %v\nfor %+v", got, err, want, input)
				}
			}
		}))
	}
}

// unevenSubscribers has a member with a topic that does not exist, and one with
// no topic.
var unevenSubscribers = groupMetadata{"a": {Topics: []string{"t", "gone"}}, "b": {Topics: []string{"t"}}, "c": {}}

func TestStrategyAcceptsOddInput(t *testing.T) {
	tests := []struct {
		name    string
		members groupMetadata
		topics  map[string][]int32
		want    sarama.BalanceStrategyPlan
	}{
		{
			name:    "gaps in a topic, and a topic without a subscriber",
			members: unevenSubscribers,
			topics:  map[string][]int32{"t": {3, 1}, "unread": {0}},
			want:    sarama.BalanceStrategyPlan{"a": {"t": {1}}, "b": {"t": {3}}, "c": {}},
		},
		{
			name:   "no members",
			topics: map[string][]int32{"t": {0}},
			want:   sarama.BalanceStrategyPlan{},
		},
		{
			name:    "no topics",
			members: unevenSubscribers,
			want:    sarama.BalanceStrategyPlan{"a": {}, "b": {}, "c": {}},
		},
		{
			name: "unknown versions, a nil entry and a name that is not UTF-8",
			members: groupMetadata{
				"a": {Version: -3, Topics: []string{"t"}, OwnedPartitions: []*sarama.OwnedPartition{nil}},
				"b": {Version: 9, Topics: []string{"\xff"}},
			},
			topics: map[string][]int32{"t": {0, 1}},
			want:   sarama.BalanceStrategyPlan{"a": {"t": {0, 1}}, "b": {}},
		},
	}

	s := newStrategy(t, rangeassign.Assignor{}, quiet)
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if got := mustPlan(t, s, test.members, test.topics); !reflect.DeepEqual(got, test.want) {
				t.Errorf("Plan() = %v, want %v", got, test.want)
			}
		})
	}
}

func TestStrategyRefusesInvalidInput(t *testing.T) {
	s := newStrategy(t, rangeassign.Assignor{}, quiet)

	for _, partition := range []int32{math.MaxInt32, 1 << 30, -7} {
		_, err := s.Plan(unevenSubscribers, map[string][]int32{"t": {partition}})
		if _, ok := errors.AsType[*strategy.GroupError](err); !ok {
			t.Errorf("Plan() with partition %d = %v, want a GroupError", partition, err)
		}
	}

	// The errors leave the strategy usable.
	got := mustPlan(t, s, groupMetadata{"a": {Topics: []string{"t"}}}, map[string][]int32{"t": {0, 1}})
	if want := (sarama.BalanceStrategyPlan{"a": {"t": {0, 1}}}); !reflect.DeepEqual(got, want) {
		t.Errorf("Plan() after errors = %v, want %v", got, want)
	}
}

func TestStrategyPassesMemberMetadataToTheAssignor(t *testing.T) {
	var got []strategy.Member
	record := func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
		got = g.Members
		return rangeassign.Assignor{}.Assign(ctx, g)
	}
	s := newStrategy(t, stubAssignor{Assignor: rangeNamed("mine"), assign: record}, quiet)

	// Member a sends its assignor's user data without an envelope.
	members := groupMetadata{
		"a": {
			Version: 1, Topics: []string{"t"}, UserData: []byte("raw"),
			OwnedPartitions: []*sarama.OwnedPartition{{Topic: "t", Partitions: []int32{1}}},
		},
		"b": {
			Version: 3, Topics: []string{"t"}, RackID: new("r1"), GenerationID: 4,
			UserData: encodeUserData(t, protocol.UserData{
				Labels: map[string]string{"tier": "gold"}, Capacity: 3, Draining: true, Assignor: []byte("own"),
			}),
		},
	}
	mustPlan(t, s, members, map[string][]int32{"t": {0, 1}})

	want := []strategy.Member{
		{
			ID: "a", Topics: []string{"t"}, Generation: -1, UserData: []byte("raw"),
			Owned: []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{1}}},
		},
		{
			ID: "b", Topics: []string{"t"}, Generation: 4, Rack: "r1", UserData: []byte("own"),
			Labels: map[string]string{"tier": "gold"}, Capacity: 3, Draining: true,
		},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the assignor saw\n%+v\nwant\n%+v", got, want)
	}
}

package balance_test

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/group/protocol"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestStrategyCarriesTheAssignorsUserData(t *testing.T) {
	var received []strategy.Received
	s := newStrategy(t, stubAssignor{
		Assignor:     rangeNamed("mine"),
		userData:     func(topics []string) ([]byte, error) { return []byte(strings.Join(topics, "+")), nil },
		onAssignment: func(r strategy.Received) { received = append(received, r) },
		assign: func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
			assignment, err := rangeassign.Assignor{}.Assign(ctx, g)
			assignment.UserData = map[string][]byte{"a": append([]byte("seen "), g.Members[0].UserData...)}
			return assignment, err
		},
	}, quiet)

	// Member a sends its user data to the leader.
	fromA := apitest.SubscriptionUserData(t, s, "u", "t")
	members := groupMetadata{"a": {Topics: []string{"t", "u"}, UserData: fromA}, "b": {}}
	plan := mustPlan(t, s, members, map[string][]int32{"t": {0, 1}})

	// The leader replies to a. For b, it only blocks a conversion to KIP-848.
	toA, err := s.AssignmentData("a", plan["a"], 5)
	reply := protocol.UserData{Conversion: protocol.ConversionUnstated}
	wantToB := encodeUserData(t, reply)
	reply.Assignor = []byte("seen t+u")
	wantToA := encodeUserData(t, reply)
	if err != nil || !slices.Equal(toA, wantToA) {
		t.Errorf("AssignmentData(a) = %q, %v, want %q", toA, err, wantToA)
	}
	if toB, err := s.AssignmentData("b", plan["b"], 5); err != nil || !slices.Equal(toB, wantToB) {
		t.Errorf("AssignmentData(b) = %q, %v, want %q", toB, err, wantToB)
	}

	// The assignor gets the reply, with or without an envelope around it.
	notifyAssigned(s, 5, plan["a"], toA)
	notifyAssigned(s, 6, nil, []byte("raw"))
	want := []strategy.Received{
		{
			Generation: 5, UserData: []byte("seen t+u"),
			Partitions: []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0, 1}}},
		},
		{Generation: 6, UserData: []byte("raw")},
	}
	if !reflect.DeepEqual(received, want) {
		t.Errorf("OnAssignment got %+v, want %+v", received, want)
	}
}

func TestStrategySendsJavasStickyUserData(t *testing.T) {
	eager := newStrategy(t, sticky.Assignor{}, quiet)

	// A new member has no partitions.
	if got := apitest.SubscriptionUserData(t, eager, "t"); got != nil {
		t.Errorf("new sticky member: SubscriptionUserData() = %x, want nil", got)
	}

	topics := map[string][]int32{"u": {1, 0}, "t": {3}, "none": {}}
	notifyAssigned(eager, 7, topics, nil)
	clear(topics["u"]) // Sarama sorts its own lists in place

	// Sticky now sends its partitions and generation.
	owned := []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{3}}, {Topic: "u", Partitions: []int32{0, 1}}}
	wantSticky, _ := protocol.AppendSticky(nil, owned, 7)
	if got := apitest.SubscriptionUserData(t, eager, "t"); !slices.Equal(got, wantSticky) {
		t.Errorf("sticky: SubscriptionUserData() = %x, want %x", got, wantSticky)
	}

	// A sticky leader sends each member the same data.
	got, err := eager.AssignmentData("a", map[string][]int32{"u": {1, 0}, "t": {3}}, 7)
	if err != nil || !slices.Equal(got, wantSticky) {
		t.Errorf("sticky: AssignmentData() = %x, %v, want %x", got, err, wantSticky)
	}
}

func TestStrategySurvivesFailingHooks(t *testing.T) {
	hooks := map[string]func([]string) ([]byte, error){
		"UserData panics":       func([]string) ([]byte, error) { panic("no") },
		"UserData fails":        func([]string) ([]byte, error) { return nil, errors.New("no") },
		"UserData is too large": func([]string) ([]byte, error) { return make([]byte, protocol.MaxUserData), nil },
	}
	replyTooMuch := func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
		assignment, err := sticky.Assignor{}.Assign(ctx, g)
		assignment.UserData = map[string][]byte{"a": make([]byte, protocol.MaxUserData)}
		return assignment, err
	}

	for name, userData := range hooks {
		t.Run(name, func(t *testing.T) {
			options, logged := logging()
			s := newStrategy(t, stubAssignor{
				Assignor:     strategy.Cooperative(sticky.Assignor{}),
				assign:       replyTooMuch,
				userData:     userData,
				onAssignment: func(strategy.Received) { panic("no") },
			}, options)

			// The member joins without the assignor's data.
			truncated := encodeUserData(t, protocol.UserData{})[:12]
			notifyAssigned(s, 3, nil, truncated)
			want := encodeUserData(t, protocol.UserData{})
			if got := apitest.SubscriptionUserData(t, s, "t"); !slices.Equal(got, want) {
				t.Errorf("SubscriptionUserData() = %x, want %x", got, want)
			}

			// The leader drops a reply that is too large.
			mustPlan(t, s, groupMetadata{"a": {}}, nil)
			if got, err := s.AssignmentData("a", nil, 4); got != nil || err != nil {
				t.Errorf("AssignmentData() = %d bytes, %v, want nil, nil", len(got), err)
			}

			logged.HasLines(t, "level=WARN", 2)
			logged.HasLines(t, "level=ERROR", 2) // the hooks
		})
	}
}

// The broker does not convert a group in which an assignment has user data. So
// a Sarama leader sends some to a member that refuses, and none to the others.
func TestStrategyKeepsARefusalToConvert(t *testing.T) {
	members := groupMetadata{}
	for id, c := range map[string]protocol.Conversion{
		"allow": protocol.ConversionAllowed, "refuse": protocol.ConversionRefused,
	} {
		data := encodeUserData(t, protocol.UserData{Conversion: c})
		members[id] = memberMetadata{Topics: []string{"t"}, UserData: data}
	}
	s := newStrategy(t, strategy.Cooperative(sticky.Assignor{}), quiet)

	plan := mustPlan(t, s, members, map[string][]int32{"t": {0, 1}})

	if data, err := s.AssignmentData("allow", plan["allow"], 1); err != nil || len(data) > 0 {
		t.Errorf("AssignmentData(allow) = %x, %v, want no user data", data, err)
	}
	if data, err := s.AssignmentData("refuse", plan["refuse"], 1); err != nil || len(data) == 0 {
		t.Errorf("AssignmentData(refuse) = %x, %v, want some user data", data, err)
	}
}

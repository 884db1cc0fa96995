package consumer_test

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/group/protocol"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestBalanceStrategyCarriesTheAssignorsUserData(t *testing.T) {
	var received []strategy.Received
	s := consumer.BalanceStrategy(stubAssignor{
		Assignor:     rangeNamed("mine"),
		userData:     func(topics []string) ([]byte, error) { return []byte(strings.Join(topics, "+")), nil },
		onAssignment: func(r strategy.Received) { received = append(received, r) },
		assign: func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
			assignment, err := rangeassign.Assignor{}.Assign(ctx, g)
			assignment.UserData = map[string][]byte{"a": append([]byte("seen "), g.Members[0].UserData...)}
			return assignment, err
		},
	})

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

func TestBalanceStrategySendsTheJavaClientsUserData(t *testing.T) {
	eager := consumer.BalanceStrategy(sticky.Assignor{})
	cooperative := consumer.BalanceStrategy(strategy.Cooperative(sticky.Assignor{}))
	roundRobin := consumer.BalanceStrategy(roundrobin.Assignor{})

	// A new member has no partitions, and the generation -1.
	if got := apitest.SubscriptionUserData(t, eager, "t"); got != nil {
		t.Errorf("new sticky member: SubscriptionUserData() = %x, want nil", got)
	}
	if got := apitest.SubscriptionUserData(t, cooperative, "t"); !slices.Equal(got, []byte{255, 255, 255, 255}) {
		t.Errorf("new cooperative-sticky member: SubscriptionUserData() = %x, want ffffffff", got)
	}

	topics := map[string][]int32{"u": {1, 0}, "t": {3}, "none": {}}
	for _, s := range []sarama.BalanceStrategy{eager, cooperative, roundRobin} {
		notifyAssigned(s, 7, topics, nil)
	}
	clear(topics["u"]) // Sarama sorts its own lists in place

	// Sticky now sends its partitions and generation, and cooperative-sticky
	// only the generation.
	owned := []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{3}}, {Topic: "u", Partitions: []int32{0, 1}}}
	wantSticky, _ := protocol.AppendSticky(nil, owned, 7)
	if got := apitest.SubscriptionUserData(t, eager, "t"); !slices.Equal(got, wantSticky) {
		t.Errorf("sticky: SubscriptionUserData() = %x, want %x", got, wantSticky)
	}
	if got := apitest.SubscriptionUserData(t, cooperative, "t"); !slices.Equal(got, []byte{0, 0, 0, 7}) {
		t.Errorf("cooperative-sticky: SubscriptionUserData() = %x, want 00000007", got)
	}
	if got := apitest.SubscriptionUserData(t, roundRobin, "t"); got != nil {
		t.Errorf("roundrobin: SubscriptionUserData() = %x, want nil", got)
	}

	// A sticky leader sends each member the same data.
	got, err := eager.AssignmentData("a", map[string][]int32{"u": {1, 0}, "t": {3}}, 7)
	if err != nil || !slices.Equal(got, wantSticky) {
		t.Errorf("sticky: AssignmentData() = %x, %v, want %x", got, err, wantSticky)
	}
}

func TestBalanceStrategySurvivesFailingHooks(t *testing.T) {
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
			s := consumer.BalanceStrategy(stubAssignor{
				Assignor:     strategy.Cooperative(sticky.Assignor{}),
				assign:       replyTooMuch,
				userData:     userData,
				onAssignment: func(strategy.Received) { panic("no") },
			})
			logged := captureDefaultLog(t)

			// The member still reports its generation.
			truncated := encodeUserData(t, protocol.UserData{})[:12]
			notifyAssigned(s, 3, nil, truncated)
			if got := apitest.SubscriptionUserData(t, s, "t"); !slices.Equal(got, []byte{0, 0, 0, 3}) {
				t.Errorf("SubscriptionUserData() = %x, want 00000003", got)
			}

			// The leader drops a reply that is too large.
			mustPlan(t, s, groupMetadata{"a": {}}, nil)
			if got, err := s.AssignmentData("a", nil, 4); got != nil || err != nil {
				t.Errorf("AssignmentData() = %d bytes, %v, want nil, nil", len(got), err)
			}

			logged.HasLines(t, "level=WARN", 4)
		})
	}
}

package consumer_test

import (
	"context"
	"errors"
	"log"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/group/protocol"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// balanceLog captures the default logger's output until the test ends.
func balanceLog(t *testing.T) (text func() string) {
	t.Helper()
	var mu sync.Mutex
	var kept strings.Builder
	logger := slog.Default()
	writer := log.Writer()
	flags := log.Flags()
	slog.SetDefault(slog.New(slog.NewTextHandler(balanceWriter(func(line []byte) (int, error) {
		mu.Lock()
		defer mu.Unlock()
		return kept.Write(line)
	}), nil)))
	t.Cleanup(func() {
		slog.SetDefault(logger)
		log.SetOutput(writer) // SetDefault does not restore the writer
		log.SetFlags(flags)
	})
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		return kept.String()
	}
}

type balanceWriter func(line []byte) (int, error)

func (f balanceWriter) Write(line []byte) (int, error) { return f(line) }

// A misbehaving assignor must not stop the group.
func TestBalanceStrategyFallsBack(t *testing.T) {
	forever := make(chan struct{})
	defer close(forever)
	assigns := map[strategy.Cause]func(context.Context, *strategy.Group) (strategy.Assignment, error){
		strategy.CausePanic: func(context.Context, *strategy.Group) (strategy.Assignment, error) { panic("no") },
		strategy.CauseError: func(context.Context, *strategy.Group) (strategy.Assignment, error) {
			return strategy.Assignment{}, errors.New("no")
		},
		strategy.CauseInvalid: func(context.Context, *strategy.Group) (strategy.Assignment, error) { return strategy.Assignment{}, nil },
		strategy.CauseDeadline: func(context.Context, *strategy.Group) (strategy.Assignment, error) {
			<-forever
			return strategy.Assignment{}, nil
		},
	}
	for cause, assign := range assigns {
		t.Run(string(cause), func(t *testing.T) {
			log := balanceLog(t)
			var failures []strategy.Failure
			f := strategy.Fallback(balanceAssignor{Assignor: balanceNamed("bad"), assign: assign})
			f.OnFailure = func(x strategy.Failure) { failures = append(failures, x) }
			if cause == strategy.CauseDeadline {
				f.Timeout = time.Millisecond
			}
			plan := balancePlan(t, consumer.BalanceStrategy(f), balanceGroup{"a": {Topics: []string{"t"}}, "b": {Topics: []string{"t"}}, "c": {}}, map[string][]int32{"t": {0, 1}})
			if want := (sarama.BalanceStrategyPlan{"a": {"t": {0}}, "b": {"t": {1}}, "c": {}}); !reflect.DeepEqual(plan, want) {
				t.Errorf("got %v", plan)
			}
			if len(failures) != 1 || failures[0].Cause != cause {
				t.Errorf("failures %v", failures)
			}
			if !strings.Contains(log(), "cause="+string(cause)) {
				t.Errorf("logged: %s", log())
			}
		})
	}
	t.Run("cooperative", func(t *testing.T) { // the assignor claims to be cooperative, but moves owned partitions
		log := balanceLog(t)
		s := consumer.BalanceStrategy(balanceAssignor{Assignor: strategy.Cooperative(balanceNamed("bad")), assign: rangeassign.Assignor{}.Assign})
		owned := []*sarama.OwnedPartition{{Topic: "t", Partitions: []int32{0, 1}}}
		plan := balancePlan(t, s, balanceGroup{"a": {Version: 1, Topics: []string{"t"}, OwnedPartitions: owned}, "b": {Topics: []string{"t"}}}, map[string][]int32{"t": {0, 1}})
		if want := (sarama.BalanceStrategyPlan{"a": {"t": {0, 1}}, "b": {}}); !reflect.DeepEqual(plan, want) || !strings.Contains(log(), "cause=invalid") {
			t.Errorf("got %v; logged: %s", plan, log())
		}
	})
	t.Run("user data", func(t *testing.T) {
		for name, userData := range map[string]func([]string) ([]byte, error){
			"panics":    func([]string) ([]byte, error) { panic("no") },
			"fails":     func([]string) ([]byte, error) { return nil, errors.New("no") },
			"too large": func([]string) ([]byte, error) { return make([]byte, protocol.MaxUserData), nil },
		} {
			s := consumer.BalanceStrategy(balanceAssignor{
				Assignor: strategy.Cooperative(sticky.Assignor{}), userData: userData, received: func(strategy.Received) { panic("no") },
				assign: func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
					a, err := sticky.Assignor{}.Assign(ctx, g)
					a.UserData = map[string][]byte{"a": make([]byte, protocol.MaxUserData)}
					return a, err
				},
			})
			log := balanceLog(t)
			balanceAssigned(s, 3, nil, balanceEnvelope(t, protocol.UserData{})[:12])
			if data := apitest.SubscriptionUserData(t, s, "t"); !slices.Equal(data, []byte{0, 0, 0, 3}) {
				t.Errorf("%s: %x", name, data)
			}
			balancePlan(t, s, balanceGroup{"a": {}}, nil)
			if data, err := s.AssignmentData("a", nil, 4); data != nil || err != nil {
				t.Errorf("%s: a is sent %d bytes, %v", name, len(data), err)
			}
			if n := strings.Count(log(), "level=WARN"); n != 4 { // one warning for each method called above
				t.Errorf("%s: %d lines are logged: %s", name, n, log())
			}
		}
	})
}

func TestBalanceStrategyPanicsInGroup(t *testing.T) {
	for name, assignor := range map[string]strategy.Assignor{"eager": balanceNamed("bad"), "cooperative": strategy.Cooperative(balanceNamed("bad"))} {
		t.Run(name, func(t *testing.T) {
			log := balanceLog(t)
			bad := balanceAssignor{
				Assignor: assignor,
				assign:   func(context.Context, *strategy.Group) (strategy.Assignment, error) { panic("assign") },
				userData: func([]string) ([]byte, error) { panic("user data") },
				received: func(strategy.Received) { panic("received") },
			}
			r, addrs := newBalanceRoom(t), balanceCluster(t)
			a := r.join(addrs, "a", consumer.BalanceStrategy(bad), "t")
			r.settle(12)
			r.join(addrs, "b", consumer.BalanceStrategy(bad), "t")
			// In a cooperative group b gets nothing yet, because the
			// last-resort assignor moves no owned partition.
			if name == "eager" {
				r.settle(6, 6)
			}
			a.leave()
			if held := r.settle(12); len(held["b"]) != 12 {
				t.Errorf("a has left, and b holds %v", held)
			}
			for _, said := range []string{"cause=panic", "in=UserData", "in=OnAssignment"} {
				if !strings.Contains(log(), said) {
					t.Errorf("nothing is logged with %s", said)
				}
			}
		})
	}
}

// Plain Sarama members report no announced moves, so only the leader can
// complete an assignment that the assignor would not repeat.
func TestBalanceStrategyCompletesItsFirstPlan(t *testing.T) {
	log := balanceLog(t)
	draining := 0
	inTurn := func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
		g = g.Clone()
		g.Members[draining%2].Draining = true
		draining++
		return rangeassign.Assignor{}.Assign(ctx, g)
	}
	s := consumer.BalanceStrategy(strategy.Cooperative(balanceAssignor{Assignor: balanceNamed("mine"), assign: inTurn}))
	plan := sarama.BalanceStrategyPlan{"a": {"t": {0}}, "b": {"t": {1}}}
	for range 2 {
		members := balanceGroup{}
		for id, topics := range plan {
			owned := []*sarama.OwnedPartition{{Topic: "t", Partitions: topics["t"]}}
			members[id] = balanceMeta{Version: 1, Topics: []string{"t"}, OwnedPartitions: owned}
		}
		plan = balancePlan(t, s, members, map[string][]int32{"t": {0, 1}})
	}
	if want := (sarama.BalanceStrategyPlan{"a": {}, "b": {"t": {0, 1}}}); !reflect.DeepEqual(plan, want) {
		t.Errorf("the second plan is %v, want %v", plan, want)
	}
	if !strings.Contains(log(), "chose other moves") {
		t.Errorf("want a warning about the assignor in:\n%s", log())
	}
}

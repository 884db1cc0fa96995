package consumer_test

import (
	"context"
	"errors"
	"log"
	"log/slog"
	"reflect"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategy"
)

// captureDefaultLog collects the default logger's output until the test ends.
func captureDefaultLog(t *testing.T) *apitest.Log {
	logger := slog.Default()
	writer := log.Writer()
	flags := log.Flags()
	t.Cleanup(func() {
		slog.SetDefault(logger)
		log.SetOutput(writer) // SetDefault does not restore the writer
		log.SetFlags(flags)
	})

	logged := &apitest.Log{}
	slog.SetDefault(slog.New(slog.NewTextHandler(logged, nil)))
	return logged
}

func wantLogged(t *testing.T, logged *apitest.Log, want string) {
	t.Helper()
	if logged.Count(want) == 0 {
		t.Errorf("the log is\n%swant %q in it", logged, want)
	}
}

// A misbehaving assignor must not stop the group.
func TestBalanceStrategyFallsBack(t *testing.T) {
	forever := make(chan struct{})
	defer close(forever)
	tests := map[strategy.Cause]assignFunc{
		strategy.CausePanic: func(context.Context, *strategy.Group) (strategy.Assignment, error) {
			panic("no")
		},
		strategy.CauseError: func(context.Context, *strategy.Group) (strategy.Assignment, error) {
			return strategy.Assignment{}, errors.New("no")
		},
		strategy.CauseInvalid: func(context.Context, *strategy.Group) (strategy.Assignment, error) {
			return strategy.Assignment{}, nil
		},
		strategy.CauseDeadline: func(context.Context, *strategy.Group) (strategy.Assignment, error) {
			<-forever
			return strategy.Assignment{}, nil
		},
	}

	for cause, assign := range tests {
		t.Run(string(cause), func(t *testing.T) {
			logged := captureDefaultLog(t)
			var failures []strategy.Failure
			chain := strategy.Fallback(stubAssignor{Assignor: rangeNamed("bad"), assign: assign})
			chain.OnFailure = func(f strategy.Failure) { failures = append(failures, f) }
			if cause == strategy.CauseDeadline {
				chain.Timeout = time.Millisecond
			}
			members := groupMetadata{"a": {Topics: []string{"t"}}, "b": {Topics: []string{"t"}}, "c": {}}

			got := mustPlan(t, consumer.BalanceStrategy(chain), members, map[string][]int32{"t": {0, 1}})

			want := sarama.BalanceStrategyPlan{"a": {"t": {0}}, "b": {"t": {1}}, "c": {}}
			if !reflect.DeepEqual(got, want) {
				t.Errorf("Plan() = %v, want %v", got, want)
			}
			if len(failures) != 1 || failures[0].Cause != cause {
				t.Errorf("OnFailure got %v, want one failure with the cause %s", failures, cause)
			}
			wantLogged(t, logged, "cause="+string(cause))
		})
	}
}

// The assignor claims to be cooperative, but moves an owned partition at once.
func TestBalanceStrategyFallsBackOnAMoveWithoutRevocation(t *testing.T) {
	logged := captureDefaultLog(t)
	s := consumer.BalanceStrategy(stubAssignor{
		Assignor: strategy.Cooperative(rangeNamed("bad")),
		assign:   rangeassign.Assignor{}.Assign,
	})
	owned := []*sarama.OwnedPartition{{Topic: "t", Partitions: []int32{0, 1}}}
	members := groupMetadata{
		"a": {Version: 1, Topics: []string{"t"}, OwnedPartitions: owned},
		"b": {Topics: []string{"t"}},
	}

	got := mustPlan(t, s, members, map[string][]int32{"t": {0, 1}})

	if want := (sarama.BalanceStrategyPlan{"a": {"t": {0, 1}}, "b": {}}); !reflect.DeepEqual(got, want) {
		t.Errorf("Plan() = %v, want %v", got, want)
	}
	wantLogged(t, logged, "cause=invalid")
}

func TestBalanceStrategyGroupSurvivesPanics(t *testing.T) {
	assignors := map[string]strategy.Assignor{
		"eager":       rangeNamed("bad"),
		"cooperative": strategy.Cooperative(rangeNamed("bad")),
	}

	for name, assignor := range assignors {
		t.Run(name, func(t *testing.T) {
			logged := captureDefaultLog(t)
			panics := stubAssignor{
				Assignor:     assignor,
				assign:       func(context.Context, *strategy.Group) (strategy.Assignment, error) { panic("assign") },
				userData:     func([]string) ([]byte, error) { panic("user data") },
				onAssignment: func(strategy.Received) { panic("received") },
			}
			group := newSaramaGroup(t, startBrokers(t))
			a := group.join("a", consumer.BalanceStrategy(panics))
			group.waitShares(12)

			// In a cooperative group b gets nothing yet, because the
			// last-resort assignor moves no owned partition.
			group.join("b", consumer.BalanceStrategy(panics))
			if name == "eager" {
				group.waitShares(6, 6)
			}

			a.leave()
			if got := group.waitShares(12); len(got["b"]) != 12 {
				t.Errorf("after a has left, the members hold %v, want all 12 partitions at b", got)
			}

			wantLogged(t, logged, "cause=panic")
			wantLogged(t, logged, "in=UserData")
			wantLogged(t, logged, "in=OnAssignment")
		})
	}
}

// Plain Sarama members report no announced moves, so only the leader can
// complete an assignment that the assignor would not repeat.
func TestBalanceStrategyCompletesItsFirstPlan(t *testing.T) {
	logged := captureDefaultLog(t)
	calls := 0
	drainInTurn := func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
		g = g.Clone()
		g.Members[calls%2].Draining = true
		calls++
		return rangeassign.Assignor{}.Assign(ctx, g)
	}
	s := consumer.BalanceStrategy(strategy.Cooperative(stubAssignor{Assignor: rangeNamed("mine"), assign: drainInTurn}))

	// The assignor empties a in the first round, and would empty b next.
	plan := sarama.BalanceStrategyPlan{"a": {"t": {0}}, "b": {"t": {1}}}
	for range 2 {
		members := groupMetadata{}
		for id, topics := range plan {
			owned := []*sarama.OwnedPartition{{Topic: "t", Partitions: topics["t"]}}
			members[id] = memberMetadata{Version: 1, Topics: []string{"t"}, OwnedPartitions: owned}
		}
		plan = mustPlan(t, s, members, map[string][]int32{"t": {0, 1}})
	}

	if want := (sarama.BalanceStrategyPlan{"a": {}, "b": {"t": {0, 1}}}); !reflect.DeepEqual(plan, want) {
		t.Errorf("the second Plan() = %v, want %v", plan, want)
	}
	wantLogged(t, logged, "chose other moves")
}

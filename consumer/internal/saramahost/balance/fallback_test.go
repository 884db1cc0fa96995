package balance_test

import (
	"context"
	"errors"
	"log/slog"
	"reflect"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/host"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategy"
)

// logging returns options whose logger writes to a new log.
func logging() (host.Options, *apitest.Log) {
	logged := &apitest.Log{}
	return host.Options{Logger: slog.New(slog.NewTextHandler(logged, nil))}, logged
}

func wantLogged(t *testing.T, logged *apitest.Log, want string) {
	t.Helper()
	if logged.Count(want) == 0 {
		t.Errorf("the log is\n%swant %q in it", logged, want)
	}
}

// A misbehaving assignor must not stop the group.
func TestStrategyFallsBack(t *testing.T) {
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
			options, logged := logging()
			var failures []strategy.Failure
			chain := strategy.Fallback(stubAssignor{Assignor: rangeNamed("bad"), assign: assign})
			chain.OnFailure = func(f strategy.Failure) { failures = append(failures, f) }
			if cause == strategy.CauseDeadline {
				chain.Timeout = time.Millisecond
			}
			members := groupMetadata{"a": {Topics: []string{"t"}}, "b": {Topics: []string{"t"}}, "c": {}}

			got := mustPlan(t, newStrategy(t, chain, options), members, map[string][]int32{"t": {0, 1}})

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
func TestStrategyFallsBackOnAMoveWithoutRevocation(t *testing.T) {
	options, logged := logging()
	s := newStrategy(t, stubAssignor{
		Assignor: strategy.Cooperative(rangeNamed("bad")),
		assign:   rangeassign.Assignor{}.Assign,
	}, options)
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

// Plain Sarama members report no announced moves, so only the leader can
// complete an assignment that the assignor would not repeat.
func TestStrategyCompletesItsFirstPlan(t *testing.T) {
	options, logged := logging()
	calls := 0
	drainInTurn := func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
		g = g.Clone()
		g.Members[calls%2].Draining = true
		calls++
		return rangeassign.Assignor{}.Assign(ctx, g)
	}
	s := newStrategy(t, strategy.Cooperative(stubAssignor{Assignor: rangeNamed("mine"), assign: drainInTurn}), options)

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
	wantLogged(t, logged, "returned a different result")
}

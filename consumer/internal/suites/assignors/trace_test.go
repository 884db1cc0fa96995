package assignors

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// Every member traces its rebalances. The leader's lines include the assignor's
// input and result.
func TestTraceRecordsRebalances(t *testing.T) {
	const allPartitions = "orders-0 orders-1 orders-2 orders-3"
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{5}})
		var leaderTrace, followerTrace bytes.Buffer
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Trace = &leaderTrace
		cfg.Labels = map[string]string{"tier": "gold"}
		a := start(t, "a", cfg, nil)
		a.WaitOwned(4)

		cfg.Trace = &followerTrace
		cfg.Labels = nil
		b := start(t, "b", cfg, nil)
		b.WaitOwned(2)
		b.Closes()
		a.Closes()

		lines := apitest.ReadTrace(t, &leaderTrace)
		if len(lines) < 3 {
			t.Fatalf("the leader's trace has %d lines, want at least 3", len(lines))
		}

		// In the first rebalance, the leader is alone.
		first := lines[0]
		if got := text(first.Added); got != allPartitions {
			t.Errorf("line 1: Added = %s, want %s", got, allPartitions)
		}
		if len(first.Callbacks) != 1 || first.Callbacks[0].Callback != "assign" {
			t.Errorf("line 1: Callbacks = %+v, want only assign", first.Callbacks)
		}
		if first.Mode != "cooperative" || first.Spec != "cooperative-sticky" {
			t.Errorf("line 1: Mode, Spec = %q, %q, want cooperative, cooperative-sticky", first.Mode, first.Spec)
		}
		if first.LeaderID != first.Member {
			t.Errorf("line 1: LeaderID = %q, want the member's own id %q", first.LeaderID, first.Member)
		}
		if len(first.Failures) != 0 {
			t.Errorf("line 1: Failures = %+v, want none", first.Failures)
		}

		// The second rebalance has both members, as they joined.
		second := lines[1]
		group := second.Asked
		if group == nil {
			t.Fatalf("line 2 = %+v, want the leader's group", second)
		}
		if !second.Leader || len(group.Members) != 2 || group.Generation != 2 {
			t.Fatalf("line 2 = %+v with the group %+v, want the leader of 2 members in generation 2", second, group)
		}
		i := slices.IndexFunc(group.Members, func(m strategy.Member) bool { return m.ID == second.Member })
		leader := group.Members[i]
		if text(leader.Owned) != allPartitions || leader.Labels["tier"] != "gold" || leader.Generation != 1 {
			t.Errorf("line 2: the leader joined as %+v, want all partitions, tier=gold and generation 1", leader)
		}

		revokesTwo := func(r *trace.Rebalance) bool { return len(r.Removed) == 1 && len(r.Removed[0].Partitions) == 2 }
		if !slices.ContainsFunc(lines[1:], revokesTwo) {
			t.Error("no line of the leader has two partitions in Removed, want one")
		}

		for _, line := range apitest.ReadTrace(t, &followerTrace) {
			if line.Leader || line.LeaderID != first.Member {
				t.Errorf("follower: Leader, LeaderID = %t, %q, want false, %q",
					line.Leader, line.LeaderID, first.Member)
			}
			if line.Mode != "cooperative" || line.Spec != "" {
				t.Errorf("follower: Mode, Spec = %q, %q, want cooperative and no Spec", line.Mode, line.Spec)
			}
		}
	})
}

// specified is an assignor that implements consumer.Specified.
type specified struct {
	strategy.Assignor
	spec string
}

func (s specified) Unwrap() strategy.Assignor { return s.Assignor }
func (s specified) Spec() string              { return s.spec }

func TestTraceRecordsFailedAssignors(t *testing.T) {
	fails := apitest.BadAssignor{Func: func(context.Context, *strategy.Group) (strategy.Assignment, error) {
		return strategy.Assignment{}, errors.New("broken")
	}}
	panics := apitest.BadAssignor{Func: func(context.Context, *strategy.Group) (strategy.Assignment, error) {
		panic("no")
	}}
	succeeds := specified{Assignor: strategy.Cooperative(sticky.Assignor{}), spec: "sticky?cooperative"}
	failed := trace.Failure{Assignor: "bad", Cause: "error", Error: "broken"}
	panicked := trace.Failure{Assignor: "bad", Cause: "panic", Error: "panic: no"}

	tests := map[string]struct {
		assignor     strategy.Assignor
		wantMode     string
		wantSpec     string
		wantFailures []trace.Failure
	}{
		"none fails": {
			assignor: specified{Assignor: roundrobin.Assignor{}, spec: "roundrobin?some=thing"},
			wantMode: "eager", wantSpec: "roundrobin?some=thing",
		},
		"the only one fails": {
			assignor: panics,
			wantMode: "cooperative", wantSpec: "last resort", wantFailures: []trace.Failure{panicked},
		},
		"the first of two fails": {
			assignor: strategy.Fallback(fails, succeeds),
			wantMode: "cooperative", wantSpec: "sticky?cooperative", wantFailures: []trace.Failure{failed},
		},
		"two of three fail": {
			assignor: strategy.Fallback(fails, panics, sticky.Assignor{}),
			wantMode: "cooperative", wantSpec: "sticky", wantFailures: []trace.Failure{failed, panicked},
		},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
			var output bytes.Buffer
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.Trace = &output
			cfg.Assignors = []strategy.Assignor{test.assignor}

			a := start(t, "a", cfg, nil)
			a.WaitOwned(4)
			a.Closes()

			line := apitest.ReadTrace(t, &output)[0]
			if line.Mode != test.wantMode || line.Spec != test.wantSpec {
				t.Errorf("Mode, Spec = %q, %q, want %q, %q", line.Mode, line.Spec, test.wantMode, test.wantSpec)
			}
			if !slices.Equal(line.Failures, test.wantFailures) {
				t.Errorf("Failures = %+v, want %+v", line.Failures, test.wantFailures)
			}

			// The observer gets the same failures.
			var observed []trace.Failure
			for _, e := range membertest.EventsOf[consumer.AssignorFailed](a.Member) {
				if f := e.Failure; f.Generation == 1 {
					failure := trace.Failure{Assignor: f.Assignor, Cause: string(f.Cause), Error: f.Err.Error()}
					observed = append(observed, failure)
				}
			}
			if !slices.Equal(observed, test.wantFailures) {
				t.Errorf("AssignorFailed events = %+v, want %+v", observed, test.wantFailures)
			}
		})
	}
}

package assignors

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A failingAssignor always fails.
type failingAssignor struct{ strategy.Assignor }

func (f failingAssignor) Unwrap() strategy.Assignor { return f.Assignor }

func (failingAssignor) Assign(context.Context, *strategy.Group) (strategy.Assignment, error) {
	return strategy.Assignment{}, errors.New("out of order")
}

// The leader's observer gets an explanation from the assignor that succeeded,
// even if it was a fallback. Other members learn the leader's id.
func TestDecisionExplainsTheAssignment(t *testing.T) {
	broken := failingAssignor{strategy.Cooperative(roundrobin.Assignor{})}
	tests := map[string]struct {
		assignor      strategy.Assignor
		wantDecider   string // Decision.Assignor
		wantExplainer string // Explanation.Assignor
		wantDerived   bool
		wantFailures  int
	}{
		"the first assignor succeeds": {
			assignor:    strategy.Cooperative(sticky.Assignor{}),
			wantDecider: "cooperative-sticky", wantExplainer: "sticky",
		},
		"the fallback succeeds": {
			assignor:    strategy.Fallback(broken, sticky.Assignor{}),
			wantDecider: "sticky", wantExplainer: "sticky", wantFailures: 1,
		},
		"all assignors fail": {
			assignor:    strategy.Fallback(broken, failingAssignor{sticky.Assignor{}}),
			wantDecider: "last resort", wantExplainer: "last resort", wantDerived: true, wantFailures: 2,
		},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			decision := decideForTwoMembers(t, test.assignor)
			if decision.Assignor != test.wantDecider {
				t.Errorf("Decision.Assignor = %q, want %q", decision.Assignor, test.wantDecider)
			}
			if len(decision.Failures) != test.wantFailures {
				t.Errorf("Decision.Failures = %v, want %d", decision.Failures, test.wantFailures)
			}

			got, err := decision.Explain(t.Context(), apitest.At(3))
			if err != nil {
				t.Fatal(err)
			}

			if got.Assignor != test.wantExplainer || got.Derived != test.wantDerived {
				t.Errorf("Explain(orders-3): Assignor, Derived = %q, %t, want %q, %t",
					got.Assignor, got.Derived, test.wantExplainer, test.wantDerived)
			}
			if got.Before == "" {
				t.Error("Explain(orders-3): Before is empty, want the previous owner")
			}
			if want := []strategy.Fate{strategy.FateKept, strategy.FateWithheld}; !slices.Contains(want, got.Fate) {
				t.Errorf("Explain(orders-3): Fate = %s, want one of %s", got.Fate, want)
			}
			if len(got.Members) != 2 {
				t.Errorf("Explain(orders-3) has %d members, want 2", len(got.Members))
			}

			failureNotes := 0
			for _, note := range got.Notes {
				if strings.Contains(note, "out of order") {
					failureNotes++
				}
			}
			if failureNotes != test.wantFailures {
				t.Errorf("Explain(orders-3): Notes = %q, want %d about failures", got.Notes, test.wantFailures)
			}

			// The topic has only the partitions 0 to 3.
			var groupErr *strategy.GroupError
			if _, err := decision.Explain(t.Context(), apitest.At(4)); !errors.As(err, &groupErr) {
				t.Errorf("Explain(orders-4) = %v, want a GroupError", err)
			}
		})
	}
}

// decideForTwoMembers starts two members on four partitions, and returns the
// leader's first decision about both. It checks that the follower has none.
func decideForTwoMembers(t *testing.T, assignor strategy.Assignor) *consumer.Decision {
	t.Helper()
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{5}})
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.Assignors = []strategy.Assignor{assignor}
	leader := start(t, "a", cfg, nil)
	leader.WaitOwned(4)
	follower := start(t, "b", cfg, nil)

	var decision *consumer.Decision
	leader.Sees("a decision about both members", func(e consumer.Event) bool {
		ended, ok := e.(consumer.RebalanceEnded)
		if ok && ended.Decision != nil && len(ended.Decision.Group.Members) == 2 && decision == nil {
			decision = ended.Decision
		}
		return decision != nil
	})

	follower.Sees("the end of a rebalance", func(e consumer.Event) bool {
		ended, ok := e.(consumer.RebalanceEnded)
		if ok && (ended.Decision != nil || ended.LeaderID == ended.MemberID) {
			t.Errorf("the follower's event = %+v, want no Decision and another member as the leader", ended)
		}
		return ok
	})
	return decision
}

func TestEmptyDecisionExplainsNothing(t *testing.T) {
	var empty consumer.Decision
	if _, err := empty.Explain(t.Context(), strategy.TopicPartition{}); err == nil {
		t.Error("Explain() of an empty Decision = nil, want an error")
	}
}

// slowSpec is an assignor whose Spec blocks until release is closed.
type slowSpec struct {
	strategy.Assignor
	called, release chan struct{}
}

func (s slowSpec) Spec() string {
	close(s.called)
	<-s.release
	return "slow"
}

func TestSpecDoesNotBlockTheEventLoop(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		assignor := slowSpec{Assignor: sticky.Assignor{}, called: make(chan struct{}), release: make(chan struct{})}
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Assignors = []strategy.Assignor{assignor}

		a := start(t, "a", cfg, nil)
		defer close(assignor.release)
		<-assignor.called

		// Committed needs the event loop.
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := a.Committed(ctx, []strategy.TopicPartition{{Topic: "orders"}}); err != nil {
			t.Errorf("Committed() while Spec blocks = %v, want nil", err)
		}
	})
}

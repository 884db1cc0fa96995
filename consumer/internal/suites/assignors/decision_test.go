package assignors

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// failing is an assignor that always fails.
type failing struct{ strategy.Assignor }

func (f failing) Unwrap() strategy.Assignor { return f.Assignor }

func (failing) Assign(context.Context, *strategy.Group) (strategy.Assignment, error) {
	return strategy.Assignment{}, errors.New("out of order")
}

// The leader's observer gets an explanation from the assignor that succeeded,
// even if it was a fallback. Other members learn the leader's id.
func TestDecision(t *testing.T) {
	broken := failing{strategy.Cooperative(roundrobin.Assignor{})}
	for _, test := range []struct {
		name     string
		assignor strategy.Assignor
		answered string // the expected Decision.Assignor
		explains string // the expected Explanation.Assignor
		derived  bool
		notes    int // the expected number of notes about failed assignors
	}{
		{"the first", strategy.Cooperative(sticky.Assignor{}), "cooperative-sticky", "sticky", false, 0},
		{"the next", strategy.Fallback(broken, sticky.Assignor{}), "sticky", "sticky", false, 1},
		{"none", strategy.Fallback(broken, failing{sticky.Assignor{}}), "last resort", "last resort", true, 2},
	} {
		embeddedtest.RunVirtual(t, test.name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{5}})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.Assignors = []strategy.Assignor{test.assignor}
			a := start(t, "a", cfg, nil)
			a.WaitOwned(4)
			b := start(t, "b", cfg, nil)
			var decided *consumer.Decision
			a.Sees("a decision about both", func(e consumer.Event) bool {
				r, ok := e.(consumer.RebalanceEnded)
				if ok && r.Decision != nil && len(r.Decision.Group.Members) == 2 && decided == nil {
					decided = r.Decision
				}
				return decided != nil
			})
			b.Sees("who leads", func(e consumer.Event) bool {
				r, ok := e.(consumer.RebalanceEnded)
				if ok && (r.Decision != nil || r.LeaderID == r.MemberID) {
					t.Errorf("%s decided: %+v", b.Name, r)
				}
				return ok
			})
			if decided.Assignor != test.answered || len(decided.Failures) != test.notes {
				t.Errorf("%s decided, after %v", decided.Assignor, decided.Failures)
			}
			e, err := decided.Explain(t.Context(), strategy.TopicPartition{Topic: "orders", Partition: 3})
			if err != nil {
				t.Fatal(err)
			}
			notes := 0
			for _, n := range e.Notes {
				if strings.Contains(n, "out of order") {
					notes++
				}
			}
			if e.Assignor != test.explains || e.Derived != test.derived || notes != test.notes || e.Before == "" {
				t.Errorf("it is explained by %+v", e)
			}
			if want := []strategy.Fate{strategy.FateKept, strategy.FateWithheld}; !slices.Contains(want, e.Fate) || len(e.Members) != 2 {
				t.Errorf("it is %s among %d", e.Fate, len(e.Members))
			}
			var wrong *strategy.GroupError
			if _, err := decided.Explain(t.Context(), strategy.TopicPartition{Topic: "orders", Partition: 4}); !errors.As(err, &wrong) {
				t.Errorf("a partition that is not there is explained by %v", err)
			}
		})
	}
	if _, err := (&consumer.Decision{}).Explain(t.Context(), strategy.TopicPartition{}); err == nil {
		t.Error("an empty decision is explained")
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
		cfg := config(startCluster(t, embedded.Topic{Name: "orders", Partitions: 1}).Addrs(), "g", "orders")
		assignor := slowSpec{sticky.Assignor{}, make(chan struct{}), make(chan struct{})}
		cfg.Assignors = []strategy.Assignor{assignor}
		a := start(t, "a", cfg, nil)
		defer close(assignor.release)
		<-assignor.called
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := a.Committed(ctx, []strategy.TopicPartition{{Topic: "orders"}}); err != nil {
			t.Error(err)
		}
	})
}

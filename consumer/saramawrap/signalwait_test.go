package saramawrap_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/strategy"
)

// withSignal returns a member whose assignor gives all partitions to the member
// at the index that the signal names, and to the first without the signal.
func withSignal(timeout time.Duration, measure func(context.Context) float64) setup {
	choose := func(c strategy.Choice) *strategy.Member {
		if index := c.Group.Topics[0].Signals["index"]; len(index) > 0 {
			return c.Members[int(index[0])%len(c.Members)]
		}
		return c.Members[0]
	}
	partitions := func(ctx context.Context, topics []strategy.Topic) (map[string][]float64, error) {
		return map[string][]float64{topics[0].Name: {measure(ctx)}}, ctx.Err()
	}

	s := with(strategy.WithSignals(strategy.Choose("indexed", choose), "index"))
	s.Signals = strategy.Signals{
		Timeout: timeout, Interval: time.Hour, HoldDown: -1,
		Measure: []strategy.Signal{{Name: "index", Partitions: partitions}},
	}
	return s
}

// The member is closed during its join, and then leads. It begins no measurement
// any more, and must not wait for one.
func TestClosedLeaderWaitsForNoSignal(t *testing.T) {
	r := newRig(t, 1, 0)
	joining := r.newGate()
	s := through(withSignal(time.Hour, func(context.Context) float64 { return 0 }), func(x *faultnet.Exchange) {
		if join, ok := x.Request.(*kmsg.JoinGroupRequest); ok && join.MemberID != "" {
			joining.pass()
		}
	})
	a := r.start("a", adjusted(s, func(c *sarama.Config) {
		c.Consumer.Group.Session.Timeout = 5 * time.Minute
		c.Consumer.Group.Rebalance.Timeout = 5 * time.Minute
	}))
	<-joining.reached

	var closed atomic.Bool
	go func() {
		_ = a.group.Close()
		closed.Store(true)
	}()
	embeddedtest.Eventually(r, "Close begins", func() bool { return a.rejoin() != nil })
	joining.open()

	embeddedtest.Eventually(r, "Close returns", closed.Load)
}

func TestLateValuesDecideAfterRejoin(t *testing.T) {
	inBothWays(t, 1, func(r *rig) {
		var index atomic.Int32
		source := r.newGate()
		s := withSignal(50*time.Millisecond, func(context.Context) float64 {
			if index.Load() == 0 {
				return 0
			}
			source.pass()
			return 1
		})
		a := r.start("a", s)
		r.settle(a)
		b := r.start("b", s)
		before, generation := r.settle(a, b)

		index.Store(1)
		r.must(b.rejoin())
		r.awaitGeneration(generation+1, a, b)
		source.open()

		r.await(assignment{"a": before["b"], "b": before["a"]}, a, b)
	})
}

// The leader sends no heartbeats while it waits, so the coordinator would remove
// it before each assignment.
func TestGroupFormsIfASignalOutlastsTheSession(t *testing.T) {
	inBothWays(t, 1, func(r *rig) {
		s := withSignal(time.Hour, func(ctx context.Context) float64 {
			<-ctx.Done()
			return 0
		})

		a := r.start("a", adjusted(s, func(c *sarama.Config) { c.Consumer.Group.Session.Timeout = 3 * time.Second }))

		r.settle(a)
	})
}

package saramawrap_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// withClosed adds a signal that closes the second of three partitions. Its
// source fails while it is not up.
func withClosed(s setup, up *atomic.Bool) setup {
	s.Signals.Interval = 200 * time.Millisecond
	s.Signals.Timeout = embeddedtest.Patience
	s.Signals.Measure = []strategy.Signal{{
		Name: "closed",
		Partitions: func(_ context.Context, topics []strategy.Topic) (map[string][]float64, error) {
			if !up.Load() {
				return nil, errStore
			}
			return map[string][]float64{topics[0].Name: {0, 1, 0}}, nil
		},
	}}
	return s
}

func TestGroupWaitsForTheSignalOfAConstraint(t *testing.T) {
	inBothWays(t, 3, func(r *rig) {
		var up atomic.Bool
		p := r.newPolicy("partition.signals.closed == 0")
		s, leader := r.measured(withClosed(p.member("gold"), &up))
		s.Signals.HoldDown = -1 // which must not keep partitions unread

		a := r.start("a", s)
		r.await(assignment{"a": nil}, a)
		leader.await("unassigned_partitions 3", `signal_failing{signal="closed"} 1`)

		up.Store(true)
		r.await(assignment{"a": {0, 2}}, a)
		leader.awaitAbsence("signal_failing{")
	})
}

func TestOwnersKeepReadingWithoutTheSignalOfAConstraint(t *testing.T) {
	inBothWays(t, 3, func(r *rig) {
		var up atomic.Bool
		up.Store(true)
		p := r.newPolicy("partition.signals.closed == 0")
		s, leader := r.measured(withClosed(p.member("gold"), &up))
		s.Signals.MaxAge = time.Second
		a := r.start("a", s)
		r.await(assignment{"a": {0, 2}}, a)

		up.Store(false)
		leader.await(`signal_failing{signal="closed"} 1`)
		time.Sleep(s.Signals.MaxAge) // the last values expire
		b := r.start("b", withClosed(p.member("gold"), &up))
		r.await(assignment{"a": {0, 2}, "b": nil}, a, b)

		up.Store(true)
		embeddedtest.Eventually(r, "the members share the open partitions", func() bool {
			claims, _ := r.assignmentOf([]*app{a, b})
			return len(claims["a"]) == 1 && len(claims["b"]) == 1
		})
	})
}

func TestSpreadResumesAsSoonAsItsSignalReturns(t *testing.T) {
	// The two partitions that the first member keeps turn out to share a class.
	closed := sticky.ClassFunc(func(topic *strategy.Topic) []float64 {
		if len(topic.Signals["closed"]) == 0 {
			return nil
		}
		return []float64{0, 1, 1}
	})
	inBothWays(t, 3, func(r *rig) {
		var up atomic.Bool
		s := withClosed(with(strategy.WithSignals(sticky.Assignor{Spread: closed}, "closed")), &up)
		s.Signals.HoldDown = -1 // which must not keep a class on one member
		a := r.start("a", s)
		r.await(assignment{"a": {0, 1, 2}}, a)
		b := r.start("b", s)
		r.await(assignment{"a": {1, 2}, "b": {0}}, a, b)

		up.Store(true)

		r.await(assignment{"a": {1}, "b": {0, 2}}, a, b)
	})
}

func TestCooperativeGroupScalesOutWithoutTheSignalOfSpread(t *testing.T) {
	closed := sticky.ClassFunc(func(topic *strategy.Topic) []float64 { return topic.Signals["closed"] })
	inBothWays(t, 16, func(r *rig) {
		s := with(strategy.WithSignals(sticky.Assignor{Spread: closed}, "closed"))
		s = cooperatively(withClosed(s, new(atomic.Bool)))
		apps := []*app{r.start("a", s)}
		r.settle(apps...)

		apps = append(apps, r.start("b", s), r.start("c", s), r.start("d", s))

		embeddedtest.Eventually(r, "each member has four partitions", func() bool {
			claims, _ := r.assignmentOf(apps)
			return len(claims["a"]) == 4 && len(claims["b"]) == 4 && len(claims["c"]) == 4 && len(claims["d"]) == 4
		})
	})
}

// The mean of the listed values would admit the member to the new partition.
func TestAddedPartitionWaitsUntilTheSourceListsIt(t *testing.T) {
	inBothWays(t, 2, func(r *rig) {
		var listed atomic.Int32
		listed.Store(2)
		s, leader := r.measured(r.newPolicy("partition.signals.size < 5").member("gold"))
		sizes := func(context.Context, []strategy.Topic) (map[string][]float64, error) {
			return map[string][]float64{r.name: []float64{1, 1, 9, 1}[:listed.Load()]}, nil
		}
		s.Signals = strategy.Signals{
			Interval: 200 * time.Millisecond, Timeout: embeddedtest.Patience, MaxAge: time.Hour, HoldDown: -1,
			Measure: []strategy.Signal{{Name: "size", Partitions: sizes}},
		}
		a := r.start("a", adjusted(s, func(c *sarama.Config) { c.Metadata.RefreshFrequency = 100 * time.Millisecond }))
		r.await(assignment{"a": {0, 1}}, a)
		admin, err := sarama.NewClusterAdmin(r.addrs, r.config())
		r.must(err)
		defer admin.Close()

		r.must(admin.CreatePartitions(r.name, 4, nil, false))

		leader.await("unassigned_partitions 2")
		listed.Store(4)
		r.await(assignment{"a": {0, 1, 3}}, a)
	})
}

func TestEditThatDropsAFailingSignalEndsItsMetric(t *testing.T) {
	inBothWays(t, 3, func(r *rig) {
		p := r.newPolicy("partition.signals.closed == 0")
		s, leader := r.measured(withClosed(p.member("gold"), new(atomic.Bool)))
		a := r.start("a", s)
		leader.await(`signal_failing{signal="closed"} 1`)

		p.write("true")

		r.settle(a)
		leader.awaitAbsence("signal_failing{")
	})
}

func (s scraper) awaitAbsence(text string) {
	s.Helper()
	embeddedtest.Eventually(s, "no "+text, func() bool { return !strings.Contains(s.text(), text) })
}

package saramawrap_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// startingAt starts every partition at an offset. If that is out of range, Sarama
// would go on at the log's end.
func startingAt(offset int64) setup {
	return startingFrom(callbacks.Start{From: callbacks.FromOffset, Offset: offset})
}

func startingFrom(start callbacks.Start) setup {
	s := setup{adjust: func(c *sarama.Config) { c.Consumer.Offsets.Initial = sarama.OffsetNewest }}
	s.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
		for p := range callbacks.Each(a.Added) {
			if err := a.SetStart(p, start); err != nil {
				return err
			}
		}
		return nil
	}}
	return s
}

// expectLogStart checks that partition 0 is read from offset 8, with a warning.
func (a *app) expectLogStart() {
	a.T.Helper()
	a.WaitRecords(2)
	a.expectNoErrors()
	if got, warnings := a.Handled()[0], a.logs.Count("before the log"); got != "orders-0@8" || warnings != 1 {
		a.T.Errorf("got %s first, and %d warnings; want orders-0@8 and one", got, warnings)
	}
}

func TestStartBeforeTheLog(t *testing.T) {
	for _, committed := range []int64{3, 5, 9} {
		t.Run(fmt.Sprint("commit at ", committed), func(t *testing.T) {
			r := newRig(t, 1, 10)
			r.commit(0, committed, "")
			r.must(r.cluster.Fake().DeleteRecords(r.name, 0, 8))

			a := r.start("a", startingAt(5))

			a.expectLogStart()
			a.expectSteps("assign setup")
		})
	}
}

// The leader is back when Sarama asks it.
func TestUncheckedStartBeforeTheLog(t *testing.T) {
	r := newRig(t, 1, 10)
	r.must(r.cluster.Fake().DeleteRecords(r.name, 0, 8))
	away := r.removeLeader(0)

	// Only the first session has a start, so the next one depends on the commit.
	var started atomic.Bool
	s := startingAt(5)
	first := s.Callbacks
	s.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
		if started.Swap(true) {
			return nil
		}
		return first.Assigned(ctx, a)
	}}
	s.setup = func(sarama.ConsumerGroupSession) error {
		away.Remove()
		return nil
	}

	r.start("a", s).expectLogStart()
}

func TestSlowLeaderEndsOneSession(t *testing.T) {
	tune.Slow(t)
	r := newRig(t, 1, 10)
	r.must(r.cluster.Fake().DeleteRecords(r.name, 0, 8))

	var checking atomic.Bool
	s := through(startingAt(5), func(x *faultnet.Exchange) {
		if x.Request.Key() == kmsg.ListOffsets.Int16() && checking.Swap(false) {
			x.Wait(3 * time.Second)
		}
	})
	s.consume = func() { checking.Store(true) }
	a := r.start("a", s)

	a.WaitRecords(2)
	if got := a.Handled()[0]; got != "orders-0@8" {
		t.Errorf("the first record is %s, want orders-0@8", got)
	}
}

func (r *rig) removeLeader(partition int32) *kfake.FaultHandle {
	return embeddedtest.Inject(r, r.cluster.Fake(), kfake.Fault{
		Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: r.name, Partitions: []int32{partition},
		Err: kerr.NotLeaderForPartition, Count: -1,
	})
}

func TestStartWithoutLeader(t *testing.T) {
	r := newRig(t, 2, 3)
	r.removeLeader(1)

	a := r.start("a", startingAt(1))
	a.WaitRecords(1)

	a.expectNoErrors()
	if got := a.Handled()[0]; got != "orders-0@1" {
		t.Errorf("the first record is %s, want orders-0@1", got)
	}
}

// The healthy partition keeps the end that it had at first.
func TestLookupWaitsForALeader(t *testing.T) {
	r := newRig(t, 2, 3)
	away := r.removeLeader(1)
	a := r.start("a", startingFrom(callbacks.Start{From: callbacks.FromLatest}))
	embeddedtest.Eventually(t, "the lookup is retried", func() bool { return a.logs.Count("retrying") > 0 })

	embeddedtest.Produce(t, r.cluster, r.name, 0, 1)
	away.Remove()
	a.WaitRecords(1)

	a.expectSteps("assign setup")
	if got := a.Handled()[0]; got != "orders-0@3" {
		t.Errorf("the first record is %s, want orders-0@3", got)
	}
}

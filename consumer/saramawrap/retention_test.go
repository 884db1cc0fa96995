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
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// startingAt starts every partition at an offset. If that is out of range,
// Sarama would go on at the log's end.
func startingAt(offset int64) setup { return startingFrom(apitest.FromOffset(offset)) }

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

// onlyAtFirst sets starts only in the first session, so the next ones depend on
// the commit.
func onlyAtFirst(s setup) setup {
	var started atomic.Bool
	first := s.Callbacks
	s.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
		if started.Swap(true) {
			return nil
		}
		return first.Assigned(ctx, a)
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

	s := onlyAtFirst(startingAt(5))
	s.setup = func(sarama.ConsumerGroupSession) error {
		away.Remove()
		return nil
	}

	r.start("a", s).expectLogStart()
}

// Sarama commits a start at once, and would skip the backlog from there.
func TestUncheckedStartOutlivesItsSessions(t *testing.T) {
	for _, committed := range []int64{-1, 3, 9} {
		t.Run(fmt.Sprint("commit at ", committed), func(t *testing.T) {
			r := newRig(t, 1, 10)
			if committed >= 0 {
				r.commit(0, committed, "")
			}
			r.must(r.cluster.Fake().DeleteRecords(r.name, 0, 8))
			away := r.removeLeader(0)

			var sessions atomic.Int32
			s := onlyAtFirst(startingAt(5))
			s.setup = func(session sarama.ConsumerGroupSession) error {
				session.Commit()
				return nil
			}
			s.consume = func() {
				if sessions.Add(1) != 3 {
					return
				}
				if got := r.committed(0).Offset; got != committed {
					t.Errorf("another owner would start at %d, want the earlier commit %d", got, committed)
				}
				away.Remove()
			}

			r.start("a", s).expectLogStart()
		})
	}
}

// The first session ends before its claim opens, so its start, 5, is unchecked.
// It must not come back once the application has chosen offset 9.
func TestUncheckedStartYieldsToALaterChoice(t *testing.T) {
	for name, choose := range map[string]func(s *setup, sessions *atomic.Int32){
		"mark in the first Setup": func(s *setup, sessions *atomic.Int32) {
			s.setup = func(session sarama.ConsumerGroupSession) error {
				if sessions.Load() == 1 {
					session.MarkOffset("orders", 0, 9, "")
				}
				return nil
			}
		},
		"start in the next OnAssign": func(s *setup, sessions *atomic.Int32) {
			first := s.Callbacks
			s.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
				if sessions.Load() == 1 {
					return first.Assigned(ctx, a)
				}
				return startingAt(9).Callbacks.Assigned(ctx, a)
			}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1, 10)
			away := r.removeLeader(0)
			var sessions atomic.Int32
			s := onlyAtFirst(startingAt(5))
			s.consume = func() {
				if sessions.Add(1) == 2 {
					away.Remove()
				}
			}
			choose(&s, &sessions)

			a := r.start("a", s)
			a.WaitRecords(1)

			if got := a.Handled()[0]; got != "orders-0@9" {
				t.Errorf("the first record is %s, want orders-0@9", got)
			}
		})
	}
}

// The log reaches the start just after Sarama has found it out of range.
func TestStartAtTheGrowingEnd(t *testing.T) {
	r := newRig(t, 1, 10)
	var lookups atomic.Int32
	s := through(onlyAtFirst(startingAt(12)), func(x *faultnet.Exchange) {
		// The wrapper's check comes first, and then Sarama's lookups of end and
		// start.
		if x.Request.Key() == kmsg.ListOffsets.Int16() && lookups.Add(1) == 3 {
			embeddedtest.Produce(t, r.cluster, r.name, 0, 5)
		}
	})

	a := r.start("a", s)
	a.WaitRecords(1)

	if got := a.Handled()[0]; got != "orders-0@12" {
		t.Errorf("the first record is %s, want orders-0@12", got)
	}
}

// Without ResetInvalidOffsets, a claim before the log never opens, so it could
// not check its own start.
func TestCheckIsRetriedWithoutResetInvalidOffsets(t *testing.T) {
	r := newRig(t, 1, 10)
	r.must(r.cluster.Fake().DeleteRecords(r.name, 0, 8))
	embeddedtest.Inject(t, r.cluster.Fake(),
		kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Err: kerr.NotLeaderForPartition, Count: 1})
	s := startingAt(5)
	s.adjust = func(c *sarama.Config) { c.Consumer.Group.ResetInvalidOffsets = false }

	a := r.start("a", s)

	a.expectLogStart()
	a.expectSteps("assign setup")
}

func TestSlowLeaderIsCheckedInTheEnd(t *testing.T) {
	tune.Slow(t)
	for _, resets := range []bool{true, false} {
		t.Run(fmt.Sprint("ResetInvalidOffsets ", resets), func(t *testing.T) {
			r := newRig(t, 1, 10)
			r.must(r.cluster.Fake().DeleteRecords(r.name, 0, 8))

			var checking atomic.Bool
			s := startingAt(5)
			s.adjust = func(c *sarama.Config) {
				c.Consumer.Offsets.Initial = sarama.OffsetNewest
				c.Consumer.Group.ResetInvalidOffsets = resets
			}
			s = through(s, func(x *faultnet.Exchange) {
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
		})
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

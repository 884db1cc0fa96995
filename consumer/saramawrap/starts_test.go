package saramawrap_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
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

// onlyAtFirst sets start offsets only in the first session, so the next ones
// depend on the commit.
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
	if got, warnings := a.Handled()[0], a.logs.Count("before the oldest"); got != "orders-0@8" || warnings != 1 {
		a.T.Errorf("got %s first, and %d warnings; want orders-0@8 and one", got, warnings)
	}
}

// The start offset is 5, and the log begins at 8. The commit is before the
// start offset, at it, or in the log.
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
	inBothWays(t, 1, func(r *rig) {
		embeddedtest.Produce(r.T, r.cluster, r.name, 0, 10)
		r.must(r.cluster.Fake().DeleteRecords(r.name, 0, 8))
		away := r.removeLeader(0)

		s := onlyAtFirst(startingAt(5))
		s.setup = func(sarama.ConsumerGroupSession) error {
			away.Remove()
			return nil
		}

		r.start("a", s).expectLogStart()
	})
}

// Sarama commits a start offset at once, and would skip the backlog from there.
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

// The first session ends before its claim opens, so its start offset, 5, is
// unchecked. It must not come back once the application has chosen offset 9.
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

// The log reaches the start offset just after Sarama has found it out of range:
// it grows from 10 records to 15, and the start offset is 12.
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
// not check its own start offset.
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
					x.Wait(3 * time.Second) // longer than checkTimeout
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

// withDefaults has Sarama's Offsets.Initial, and no callbacks.
func withDefaults(autoCommit bool) setup {
	return setup{unwatched: true, adjust: func(c *sarama.Config) {
		c.Consumer.Offsets.Initial = sarama.OffsetNewest
		c.Consumer.Offsets.AutoCommit.Enable = autoCommit
	}}
}

// inEveryKind runs a test with and without callbacks and automatic commits.
func inEveryKind(t *testing.T, test func(*testing.T, setup)) {
	for _, autoCommit := range []bool{true, false} {
		for _, unwatched := range []bool{true, false} {
			s := withDefaults(autoCommit)
			s.unwatched = unwatched
			t.Run(fmt.Sprintf("AutoCommit %t, callbacks %t", autoCommit, !unwatched), func(t *testing.T) { test(t, s) })
		}
	}
}

func (a *app) expectRecords(want ...string) {
	a.T.Helper()
	a.WaitRecords(len(want))
	a.expectNoErrors()
	if got := slices.Compact(slices.Sorted(slices.Values(a.Handled()))); !slices.Equal(got, want) {
		a.T.Errorf("got the records %q, want %q", got, want)
	}
}

func TestCommitsBeforeTheLogEndOneSession(t *testing.T) {
	inEveryKind(t, func(t *testing.T, s setup) {
		r := newRig(t, 3, 10)
		for partition := range int32(3) {
			r.commit(partition, 3, "")
			r.must(r.cluster.Fake().DeleteRecords(r.name, partition, 9))
		}

		a := r.start("a", s)

		a.expectRecords("orders-0@9", "orders-1@9", "orders-2@9")
		sessions := strings.Count(a.steps(), "setup")
		if warnings := a.logs.Count("before the oldest"); sessions != 2 || warnings < 3 {
			t.Errorf("got %d sessions and %d warnings, want 2 and one for each partition", sessions, warnings)
		}
	})
}

func TestEverySetupMovesBeforeTheLog(t *testing.T) {
	for name, commit := range map[string]int64{"no commit": -1, "commit at the end": 10} {
		t.Run(name, func(t *testing.T) {
			inEveryKind(t, func(t *testing.T, s setup) {
				r := newRig(t, 1, 10)
				r.commit(0, commit, "")
				r.must(r.cluster.Fake().DeleteRecords(r.name, 0, 8))
				s.setup = func(s session) error {
					s.MarkOffset(r.name, 0, 5, "")
					s.ResetOffset(r.name, 0, 5, "")
					return nil
				}

				r.start("a", s).expectRecords("orders-0@8", "orders-0@9")
			})
		})
	}
}

func TestRetentionOvertakesAClaim(t *testing.T) {
	inEveryKind(t, func(t *testing.T, s setup) {
		r := newRig(t, 1, 3)
		r.commit(0, 3, "")
		fetch := r.newGate()
		a := r.start("a", through(s, func(x *faultnet.Exchange) {
			if x.Request.Key() == kmsg.Fetch.Int16() {
				fetch.pass()
			}
		}))

		<-fetch.reached
		embeddedtest.Produce(t, r.cluster, r.name, 0, 7)
		r.must(r.cluster.Fake().DeleteRecords(r.name, 0, 8))
		fetch.open()

		a.expectRecords("orders-0@8", "orders-0@9")
	})
}

// The log ends at 10. A claim whose offset is out of range costs a second
// OffsetFetch.
func TestClaimsThatStayAtTheEnd(t *testing.T) {
	for name, test := range map[string]struct {
		commit, logStart int64
		setup            func(session)
		fetches          int32 // of the group's offsets, with Sarama's own
	}{
		"no commit":             {commit: -1, logStart: 8, fetches: 1},
		"commit beyond the end": {commit: 50, logStart: 8, fetches: 2},
		"empty log":             {commit: 3, logStart: 10, fetches: 2},
		"mark beyond the end": {
			commit: 3, logStart: 8, fetches: 2, setup: func(s session) { s.MarkOffset("orders", 0, 50, "") },
		},
		"OffsetNewest in Setup": {
			commit: 3, logStart: 8, fetches: 1,
			setup: func(s session) { s.ResetOffset("orders", 0, sarama.OffsetNewest, "") },
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1, 10)
			r.commit(0, test.commit, "")
			r.must(r.cluster.Fake().DeleteRecords(r.name, 0, test.logStart))

			var fetches, lookups atomic.Int32
			s := through(withDefaults(true), func(x *faultnet.Exchange) {
				switch kmsg.Key(x.Request.Key()) {
				case kmsg.OffsetFetch:
					fetches.Add(1)
				case kmsg.ListOffsets:
					lookups.Add(1)
				}
			})
			s.setup = func(s session) error {
				if test.setup != nil {
					test.setup(s)
				}
				return nil
			}
			opened := r.newGate()
			s.claim = func() error {
				opened.reach()
				return nil
			}

			a := r.start("a", s)
			<-opened.reached
			embeddedtest.Produce(t, r.cluster, r.name, 0, 1)

			a.expectRecords("orders-0@10")
			a.expectSteps("setup")
			if fetches.Load() != test.fetches || lookups.Load() != 2*test.fetches {
				t.Errorf("got %d OffsetFetch and %d ListOffsets requests, want %d and Sarama's %d",
					fetches.Load(), lookups.Load(), test.fetches, 2*test.fetches)
			}
		})
	}
}

// A restart must neither skip the next record, nor stay at the start offset.
func TestStartBeyondTheLogIsReportedAndNotKept(t *testing.T) {
	for initial, want := range map[int64]int64{sarama.OffsetOldest: 0, sarama.OffsetNewest: 3} {
		t.Run(fmt.Sprint("Initial ", initial), func(t *testing.T) {
			inBothWays(t, 1, func(r *rig) {
				embeddedtest.Produce(r.T, r.cluster, r.name, 0, 3)
				opened := r.newGate()
				s := adjusted(startingAt(100), func(c *sarama.Config) { c.Consumer.Offsets.Initial = initial })
				s.claim = func() error {
					opened.pass()
					return nil
				}

				a := r.start("a", s)
				<-opened.reached

				r.expectCommits(want)
				if got := a.logs.Count("beyond the end of the log"); got != 1 {
					r.Errorf("got %d warnings, want 1", got)
				}
			})
		})
	}
}

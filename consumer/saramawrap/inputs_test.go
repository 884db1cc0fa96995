package saramawrap_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A spy keeps the latest group that its assignor was given.
type spy struct {
	strategy.Assignor
	last *atomic.Pointer[strategy.Group]
}

func newSpy(a strategy.Assignor) spy { return spy{a, new(atomic.Pointer[strategy.Group])} }

func (s spy) Unwrap() strategy.Assignor { return s.Assignor }

func (s spy) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	s.last.Store(g.Clone())
	return s.Assignor.Assign(ctx, g)
}

func adjusted(s setup, adjust func(*sarama.Config)) setup {
	before := s.adjust
	s.adjust = func(c *sarama.Config) {
		if before != nil {
			before(c)
		}
		adjust(c)
	}
	return s
}

func (a *app) rejoin() error { return a.group.(interface{ Rejoin(string) error }).Rejoin("test") }

// A new member may lead at once, and then has only the others' joins to go by.
// With one partition, the follower is idle.
func TestFollowersJoinNamesTheGeneration(t *testing.T) {
	protocols := map[string]setup{
		"sticky": with(sticky.Assignor{}), "eager": with(cooperativeSticky),
		"cooperative": cooperatively(with(cooperativeSticky)),
	}
	for name, s := range protocols {
		for _, partitions := range []int{1, 4} {
			t.Run(fmt.Sprint(name, "/", partitions), func(t *testing.T) {
				inBothWays(t, partitions, func(r *rig) { r.checkJoinsGeneration(s) })
			})
		}
	}
}

func (r *rig) checkJoinsGeneration(s setup) {
	var last atomic.Pointer[kmsg.JoinGroupRequestProtocol]
	a := r.start("a", s)
	r.settle(a)
	b := r.start("b", through(s, func(x *faultnet.Exchange) {
		if join, ok := x.Request.(*kmsg.JoinGroupRequest); ok {
			last.Store(&join.Protocols[0])
		}
	}))
	before := r.awaitShare(a, b)

	r.must(a.rejoin())
	r.awaitGeneration(before+1, a, b)

	sent := last.Load()
	join := protocol.DecodeJoin(sent.Name, []protocol.JoinMember{{ID: "b", Metadata: sent.Metadata}})
	if got := join.NextGeneration(strategy.NoGeneration); got != before+1 {
		r.Errorf("a new leader would estimate generation %d, want %d", got, before+1)
	}
}

// awaitShare waits until b has half of the partitions, which may take two rounds.
func (r *rig) awaitShare(a, b *app) (generation int32) {
	r.Helper()
	embeddedtest.Eventually(r, "the follower has its share", func() bool {
		var claims assignment
		claims, generation = r.assignmentOf([]*app{a, b})
		return claims != nil && len(claims["b"]) == r.partitions/2 && len(claims["a"]) == (r.partitions+1)/2
	})
	return generation
}

func (r *rig) awaitGeneration(least int32, apps ...*app) {
	r.Helper()
	embeddedtest.Eventually(r, fmt.Sprint("generation ", least), func() bool {
		_, generation := r.assignmentOf(apps)
		return generation >= least
	})
}

// A supplier makes its own user data, which may be none.
type supplier struct {
	spy
	data []byte
}

func (s supplier) UserData([]string) ([]byte, error) { return s.data, nil }

func TestConfiguredUserData(t *testing.T) {
	tests := map[string]struct {
		wrap func(spy) strategy.Assignor
		want string
	}{
		"no hook":       {wrap: func(s spy) strategy.Assignor { return s }, want: "configured"},
		"a hook":        {wrap: func(s spy) strategy.Assignor { return supplier{s, []byte("own")} }, want: "own"},
		"an empty hook": {wrap: func(s spy) strategy.Assignor { return supplier{spy: s} }},
	}
	configure := func(c *sarama.Config) { c.Consumer.Group.Member.UserData = []byte("configured") }
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			inBothWays(t, 2, func(r *rig) {
				seen := newSpy(cooperativeSticky)
				s := adjusted(with(test.wrap(seen)), configure)
				a := r.start("a", s)
				r.settle(a)
				r.settle(a, r.start("b", s))

				for _, m := range seen.last.Load().Members {
					if string(m.UserData) != test.want {
						r.Errorf("%s has the user data %q, want %q", m.ID, m.UserData, test.want)
					}
				}
			})
		})
	}

	t.Run("sticky", func(t *testing.T) {
		r := newRig(t, 1, 0)
		a := r.start("a", adjusted(with(sticky.Assignor{}), configure))
		if a.logs.Count("does not get Consumer.Group.Member.UserData") != 1 {
			t.Errorf("got the log %q, want a warning", &a.logs)
		}
	})
}

func TestRejoinOfAnIdleFollower(t *testing.T) {
	for name, s := range map[string]setup{
		"sticky": with(sticky.Assignor{}), "eager": with(cooperativeSticky),
		"cooperative": cooperatively(with(cooperativeSticky)),
	} {
		t.Run(name, func(t *testing.T) {
			inBothWays(t, 1, func(r *rig) {
				a := r.start("a", s)
				r.settle(a)
				b := r.start("b", s)

				for range 3 {
					_, before := r.settle(a, b)
					r.must(b.rejoin())
					r.awaitGeneration(before+1, a, b)
				}
				b.expectNoErrors()
			})
		})
	}
}

// The assignor has read its outside data by the time of the call. With one
// partition, the caller is idle.
func TestRejoinDuringARebalanceGetsItsOwn(t *testing.T) {
	for name, s := range map[string]setup{
		"eager": with(cooperativeSticky), "cooperative": cooperatively(with(cooperativeSticky)),
	} {
		for _, partitions := range []int{1, 2} {
			t.Run(fmt.Sprint(name, "/", partitions), func(t *testing.T) {
				inBothWays(t, partitions, func(r *rig) { r.rejoinBeforeSync(s) })
			})
		}
	}
}

func (r *rig) rejoinBeforeSync(s setup) {
	syncing := r.newGate()
	var holds, leftWhileHeld atomic.Bool
	var beats atomic.Int32
	a := r.start("a", through(s, func(x *faultnet.Exchange) {
		if _, ok := x.Request.(*kmsg.HeartbeatRequest); ok {
			beats.Add(1)
		}
	}))
	r.settle(a)
	b := r.start("b", through(s, func(x *faultnet.Exchange) {
		switch x.Request.(type) {
		case *kmsg.SyncGroupRequest:
			if holds.Load() {
				syncing.pass()
				holds.Store(false)
			}
		case *kmsg.LeaveGroupRequest:
			leftWhileHeld.Store(holds.Load())
		}
	}))
	before := r.awaitShare(a, b)
	holds.Store(true)
	r.must(a.rejoin())
	<-syncing.reached

	r.must(b.rejoin())
	beats.Store(0) // a LeaveGroup would take less time than five heartbeats
	embeddedtest.Eventually(r, "the leader sends heartbeats", func() bool {
		return beats.Load() >= 5 || leftWhileHeld.Load()
	})
	syncing.open()

	r.awaitGeneration(before+2, a, b)
	b.expectNoErrors()
	if leftWhileHeld.Load() {
		r.Error("the member left before its SyncGroup, want it to wait for the response")
	}
}

// A cooperative member's second round follows its first within the session.
func TestRejoinWhileRevokingIsNoError(t *testing.T) {
	r := newRig(t, 2, 0)
	syncing := r.newGate()
	var holds atomic.Bool
	s := cooperatively(with(cooperativeSticky))
	a := r.start("a", through(s, func(x *faultnet.Exchange) {
		if _, ok := x.Request.(*kmsg.SyncGroupRequest); ok && holds.Load() {
			syncing.pass()
		}
	}))
	r.settle(a)
	holds.Store(true)
	b := r.start("b", s)
	<-syncing.reached

	r.must(a.rejoin())
	syncing.open()

	r.awaitShare(a, b)
	a.expectSteps("setup")
}

func TestEditThatNeedsLoadIsRejected(t *testing.T) {
	inBothWays(t, 2, func(r *rig) {
		p := r.newPolicy("true")
		a := r.start("a", p.member("gold"))
		r.settle(a)

		p.write("true'\nbalance: 'load")

		embeddedtest.Eventually(r, "the edit is rejected", func() bool {
			return a.logs.Count("the new policy is rejected") > 0 && a.logs.Count("needs the signal load_") > 0
		})
	})
}

func TestRejoinFails(t *testing.T) {
	inBothWays(t, 1, func(r *rig) {
		a := r.start("a", setup{})
		r.settle(a)
		if err := a.rejoin(); err == nil {
			r.Error("Rejoin without Assignors = nil, want an error")
		}

		a.stop()
		if err := a.rejoin(); !errors.Is(err, sarama.ErrClosedConsumerGroup) {
			r.Errorf("Rejoin after Close = %v, want ErrClosedConsumerGroup", err)
		}
	})
}

// Each partition has five records. Only partition 1 has a commit, at 2, so its
// lag is 3. The others have all five to read, or none.
func TestLagCountsFromTheCommitOrTheStart(t *testing.T) {
	for initial, uncommitted := range map[int64]float64{sarama.OffsetOldest: 5, sarama.OffsetNewest: 0} {
		t.Run(fmt.Sprint("from ", initial), func(t *testing.T) {
			t.Parallel()
			r := startRig(t, 3, 3, 5)
			r.commit(1, 2, "")
			seen := newSpy(cooperativeSticky)
			s := with(strategy.WithSignals(seen, strategy.SignalLag))
			s.Signals.Timeout = embeddedtest.Patience

			r.settle(r.start("a", adjusted(s, func(c *sarama.Config) { c.Consumer.Offsets.Initial = initial })))

			got, want := seen.last.Load().Topics[0].Signals[strategy.SignalLag], []float64{uncommitted, 3, uncommitted}
			if !slices.Equal(got, want) {
				t.Errorf("got the lag %v, want %v", got, want)
			}
		})
	}
}

func TestLagFollowsAMovedLeader(t *testing.T) {
	t.Parallel()
	r := startRig(t, 2, 1, 0)
	seen := newSpy(cooperativeSticky)
	s := with(strategy.WithSignals(seen, strategy.SignalLag))
	s.Signals.Interval = 20 * time.Millisecond
	r.settle(r.start("a", s)) // it commits only at a session's end

	fake := r.cluster.Fake()
	r.must(fake.MoveTopicPartition(r.name, 0, 1-fake.LeaderFor(r.name, 0)))
	embeddedtest.Produce(t, r.cluster, r.name, 0, 7)

	embeddedtest.Eventually(t, "a dry run sees the new records", func() bool {
		return slices.Equal(seen.last.Load().Topics[0].Signals[strategy.SignalLag], []float64{7})
	})
}

// A member of plain Sarama makes the group use the strategy that all have.
func TestMeasuringEndsWhenABridgedStrategyAssigns(t *testing.T) {
	inBothWays(t, 2, func(r *rig) {
		ended := make(chan struct{})
		s := with(strategy.WithSignals(cooperativeSticky, "mood"))
		s.Bridge = true
		s.Signals = strategy.Signals{Timeout: time.Millisecond, Interval: time.Hour, Measure: []strategy.Signal{{
			Name: "mood", Partitions: func(ctx context.Context, _ []strategy.Topic) (map[string][]float64, error) {
				<-ctx.Done()
				if errors.Is(ctx.Err(), context.Canceled) {
					close(ended)
				}
				return nil, ctx.Err()
			},
		}}}
		a := r.start("a", s)
		r.settle(a)

		r.settle(a, r.start("old", setup{open: sarama.NewConsumerGroup, unwatched: true}))

		select {
		case <-ended:
		case <-time.After(embeddedtest.Patience):
			r.Error("the signal's context has not been cancelled, want that")
		}
	})
}

// Sarama puts its RackID into the subscription only from Version 3.5.
var rackCases = map[string]struct {
	version  sarama.KafkaVersion
	rack     string // in the options
	attached bool
	want     string
}{
	"3.4":                 {version: sarama.V3_4_0_0, want: "of-config"},
	"3.4, Rack":           {version: sarama.V3_4_0_0, rack: "of-options", want: "of-options"},
	"3.5":                 {version: sarama.V3_5_0_0, want: "of-config"},
	"3.5, Rack":           {version: sarama.V3_5_0_0, rack: "of-options", want: "of-options"},
	"3.5, Rack, attached": {version: sarama.V3_5_0_0, rack: "of-options", attached: true, want: "of-options"},
}

// inRack gives a member a RackID, a Version, and a rack in its options.
func inRack(s setup, version sarama.KafkaVersion, rack string) setup {
	adjust := s.adjust
	s.Rack = rack
	s.adjust = func(c *sarama.Config) {
		c.Version = version
		c.RackID = "of-config"
		if adjust != nil {
			adjust(c)
		}
	}
	return s
}

func TestRackOverridesRackID(t *testing.T) {
	t.Parallel()
	for name, test := range rackCases {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1, 0)
			r.attached = test.attached
			w := witness{members: make(chan strategy.Member, 1), received: make(chan strategy.Received, 1)}

			r.settle(r.start("a", inRack(with(w), test.version, test.rack)))

			if got := (<-w.members).Rack; got != test.want {
				t.Errorf("Assign() got the rack %q, want %q", got, test.want)
			}
		})
	}
}

func TestStaticFollowerWithARackRestartsWithoutARebalance(t *testing.T) {
	t.Parallel()
	for name, test := range rackCases {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 2, 0)
			r.attached = test.attached
			p := r.newPolicy(goldFirst)
			member := func(id, tier string) *app {
				return r.start(id, inRack(static(p.member(tier), id), test.version, test.rack))
			}
			a := member("a", "gold")
			a.waitFor("setup")
			b := member("b", "silver")
			_, generation := r.settle(a, b)

			b.stop()
			b = member("b", "silver")

			if _, got := r.settle(a, b); got != generation {
				t.Errorf("the generation after a follower's restart = %d, want %d", got, generation)
			}
		})
	}
}

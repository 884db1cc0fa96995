package saramawrap_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// A seating is a cooperative group whose test says who gets each partition. In
// "a-b", a has partition 0, b has partition 2, and nobody has partition 1.
type seating struct {
	*rig
	owners atomic.Pointer[string]
}

func newSeating(t *testing.T, owners string, records int) *seating {
	s := &seating{rig: newRig(t, len(owners), records)}
	s.owners.Store(&owners)
	return s
}

// join starts a member whose name is one letter, and waits for its Setup.
func (s *seating) join(name string, member setup) *app {
	s.Helper()
	member.Assignors = []strategy.Assignor{strategy.Choose("seating", func(c strategy.Choice) *strategy.Member {
		for _, m := range c.Members {
			if m.ID[0] == (*s.owners.Load())[c.Partition] {
				return m
			}
		}
		return nil
	})}
	a := s.start(name, adjusted(member, func(c *sarama.Config) {
		c.Consumer.Group.Rebalance.GroupStrategies[0] = sarama.NewBalanceStrategyCooperativeSticky()
	}))
	a.waitFor("setup")
	return a
}

func (s *seating) change(owners string, by *app) {
	s.Helper()
	s.owners.Store(&owners)
	s.must(by.rejoin())
}

// expectLog waits for the last entry, and then compares all.
func (a *app) expectLog(want ...string) {
	a.T.Helper()
	a.Wait(fmt.Sprintf("%q", want), func() bool { return len(a.Log) >= len(want) })
	if got := a.Noted(); !slices.Equal(got, want) {
		a.T.Errorf("%s: got %q, want %q", a.Name, got, want)
	}
}

func (a *app) awaitRecord(record string) {
	a.T.Helper()
	embeddedtest.Eventually(a.T, record, func() bool { return slices.Contains(a.Handled(), record) })
}

func TestCallbacksGetOnlyThePartitionsThatMove(t *testing.T) {
	s := newSeating(t, "aaa-", 0)
	var mu sync.Mutex
	var current []string
	note := func(e callbacks.Event) error {
		mu.Lock()
		defer mu.Unlock()
		current = append(current, fmt.Sprint(e.Generation, " ", membertest.Names(e.Current)))
		return nil
	}
	var member setup
	member.Callbacks = callbacks.Funcs{
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error { return note(a.Event) },
		OnRevoke: func(_ context.Context, r *callbacks.Revocation) error { return note(r.Event) },
	}
	a := s.join("a", member)
	b := s.join("b", setup{})

	s.change("abba", b)
	b.expectLog("setup", "assign orders-1 orders-2")
	a.waitFor("assign orders-3")
	a.stop()

	a.expectLog("assign orders-0 orders-1 orders-2", "setup", "revoke orders-1 orders-2", "assign orders-3",
		"cleanup", "revoke orders-0 orders-3")
	if want := []string{"1 orders-0 orders-1 orders-2", "3 orders-0"}; !slices.Equal(current[:2], want) {
		t.Errorf("the events have %q, want %q first", current, want)
	}
}

func TestCallbacksNeedNoAssignors(t *testing.T) {
	r := newRig(t, 2, 0)
	s := cooperatively(setup{})
	s.unwatched = false
	a := r.start("a", s)
	r.settle(a)

	b := r.start("b", s)
	b.WaitOwned(1)

	a.expectSteps("assign setup revoke")
}

func TestKeptPartitionRunsDuringCallbacks(t *testing.T) {
	s := newSeating(t, "aa-", 0)
	revoking, assigning := s.newGate(), s.newGate()
	var member setup
	member.Callbacks = callbacks.Funcs{
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			if a.Generation > 1 {
				assigning.pass()
			}
			return nil
		},
		OnRevoke: func(context.Context, *callbacks.Revocation) error {
			revoking.pass()
			return nil
		},
	}
	a := s.join("a", member)
	embeddedtest.Produce(t, s.cluster, s.name, 2, 1)

	s.change("a-a", a)
	for offset, callback := range []*gate{revoking, assigning} {
		<-callback.reached
		embeddedtest.Produce(t, s.cluster, s.name, 0, 1)
		a.awaitRecord(fmt.Sprint("orders-0@", offset))
		if slices.Contains(a.Handled(), "orders-2@0") {
			t.Error("the added partition has delivered a record, want none before OnAssign returns")
		}
		callback.open()
	}

	a.awaitRecord("orders-2@0")
}

// The follower's OnRevoke keeps the leader's second join waiting, on the only
// broker.
func TestWaitingJoinHoldsUpNoPartition(t *testing.T) {
	s := newSeating(t, "aab-", 0)
	revoking, joined := s.newGate(), s.newGate()
	var slow setup
	slow.Callbacks = callbacks.Funcs{OnRevoke: func(context.Context, *callbacks.Revocation) error {
		revoking.pass()
		return nil
	}}
	var revoked atomic.Bool
	var leader setup
	leader.Callbacks = callbacks.Funcs{
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			if revoked.Load() {
				<-joined.reached
			}
			return nil
		},
		OnRevoke: func(context.Context, *callbacks.Revocation) error {
			revoked.Store(true)
			return nil
		},
	}
	a := s.join("a", through(leader, func(x *faultnet.Exchange) {
		if x.Request.Key() == kmsg.JoinGroup.Int16() && revoked.Load() {
			joined.reach()
		}
	}))
	s.join("b", slow).WaitOwned(1)

	s.change("a--a", a)
	<-revoking.reached
	<-joined.reached
	embeddedtest.Produce(t, s.cluster, s.name, 0, 1)
	embeddedtest.Produce(t, s.cluster, s.name, 3, 1)

	a.awaitRecord("orders-0@0")
	a.awaitRecord("orders-3@0")
}

func TestStartOfAnAddedPartition(t *testing.T) {
	for _, start := range []int64{2, 8} {
		t.Run(fmt.Sprint("at ", start), func(t *testing.T) {
			s := newSeating(t, "-", 10)
			s.commit(0, 5, "")
			a := s.join("a", startingAt(start))

			s.change("a", a)

			a.WaitRecords(1)
			if got, want := a.Handled()[0], fmt.Sprint("orders-0@", start); got != want {
				t.Errorf("the first record is %s, want %s", got, want)
			}
		})
	}
}

func TestCommitInACooperativeRevocation(t *testing.T) {
	s := newSeating(t, "aa", 3)
	var member setup
	member.Callbacks = callbacks.Funcs{OnRevoke: func(ctx context.Context, r *callbacks.Revocation) error {
		if len(r.Current) == 0 {
			return nil
		}
		if len(r.Positions) != 1 || r.Positions[s.at(1)] != 3 {
			t.Errorf("Positions = %v, want 3 for partition 1 alone", r.Positions)
		}
		return r.Commit(ctx, map[strategy.TopicPartition]callbacks.Offset{s.at(1): {Offset: 2, Metadata: "saved"}})
	}}
	a := s.join("a", member)
	a.WaitRecords(6)
	b := s.join("b", setup{})

	s.change("ab", a)

	b.expectRecords("orders-1@2")
	if got := s.committed(1).Metadata; got != "saved" {
		t.Errorf("the commit has the metadata %q, want that of OnRevoke", got)
	}
}

func TestPartitionThatIsRevokedDuringOnAssign(t *testing.T) {
	s := newSeating(t, "-", 1)
	assigning, synced := s.newGate(), s.newGate()
	var member setup
	member.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
		assigning.pass()
		return nil
	}}
	a := s.join("a", through(member, func(x *faultnet.Exchange) {
		if beat, ok := x.Request.(*kmsg.HeartbeatRequest); ok && beat.Generation == 3 {
			synced.reach()
		}
	}))
	s.change("a", a)
	<-assigning.reached

	s.change("-", a)
	<-synced.reached
	assigning.open()

	s.awaitGeneration(4, a)
	a.expectLog("setup", "assign orders-0", "revoke orders-0")
	if got := a.Handled(); len(got) > 0 {
		t.Errorf("got the records %q, want none", got)
	}
}

// Sarama waits before it tries to open the claim again, and then gives it up
// without a call of ConsumeClaim.
func TestRevokedClaimThatNeverOpened(t *testing.T) {
	s := newSeating(t, "a", 1)
	away := s.removeLeader(0)
	var revokedIn atomic.Int32
	member := setup{adjust: func(c *sarama.Config) { c.Metadata.Retry.Backoff = time.Hour }}
	member.Callbacks = callbacks.Funcs{OnRevoke: func(context.Context, *callbacks.Revocation) error {
		revokedIn.Store(s.cluster.Fake().GroupInfo(s.name).Epoch)
		return nil
	}}
	a := s.join("a", member)
	embeddedtest.Eventually(t, "the claim fails", func() bool { return away.Hits() > 0 })

	s.change("-", a)

	s.awaitGeneration(3, a)
	a.expectLog("assign orders-0", "setup", "revoke orders-0")
	if got := revokedIn.Load(); got != 2 {
		t.Errorf("OnRevoke ran in generation %d, want 2, before the partition is free", got)
	}
}

func TestAssignmentWithoutBytesRevokesEverything(t *testing.T) {
	s := newSeating(t, "aa", 1)
	var empties atomic.Bool
	a := s.join("a", through(setup{}, func(x *faultnet.Exchange) {
		if x.Request.Key() == kmsg.SyncGroup.Int16() && empties.Swap(false) {
			x.Forward().(*kmsg.SyncGroupResponse).MemberAssignment = nil
		}
	}))
	a.WaitRecords(2)

	empties.Store(true)
	s.must(a.rejoin())

	a.expectLog("assign orders-0 orders-1", "setup", "revoke orders-0 orders-1", "assign orders-0 orders-1")
}

func TestFailedOnAssignEndsACooperativeSession(t *testing.T) {
	s := newSeating(t, "a-", 1)
	member := setup{once: true}
	member.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
		if a.Generation > 1 {
			return errStore
		}
		return nil
	}}
	a := s.join("a", member)
	a.WaitRecords(1)

	s.change("aa", a)

	if err := a.Result(); !errors.Is(err, errStore) {
		t.Errorf("Consume = %v, want the error of OnAssign", err)
	}
	a.expectLog("assign orders-0", "setup", "assign orders-1", "cleanup", "revoke orders-0 orders-1")
	if got := a.Handled(); len(got) != 1 {
		t.Errorf("got the records %q, want only that of partition 0", got)
	}
}

func TestRevocationOfAnExpiredMemberIsALoss(t *testing.T) {
	s := newSeating(t, "aa", 0)
	var syncs atomic.Int32
	a := s.join("a", through(setup{once: true}, func(x *faultnet.Exchange) {
		switch key := kmsg.Key(x.Request.Key()); {
		case key == kmsg.SyncGroup:
			syncs.Add(1)
		case syncs.Load() > 1 && (key == kmsg.Heartbeat || key == kmsg.JoinGroup):
			x.Refuse(kerr.UnknownMemberID.Code)
		}
	}))

	s.change("a-", a)

	_ = a.Result() // it depends on which request Sarama sends first
	a.WaitOwned(0)
	if got := a.steps(); strings.Contains(got, "revoke") {
		t.Errorf("got %q, want only losses", got)
	}
}

// The member has joined generation 2, and Sarama waits to try again.
func TestShutdownAfterAFailedSyncIsNoLoss(t *testing.T) {
	s := newSeating(t, "a", 0)
	var syncs atomic.Int32
	member := setup{once: true, adjust: func(c *sarama.Config) { c.Consumer.Group.Rebalance.Retry.Backoff = time.Hour }}
	a := s.join("a", through(member, func(x *faultnet.Exchange) {
		if x.Request.Key() == kmsg.SyncGroup.Int16() && syncs.Add(1) > 1 {
			x.Forward()
			x.Refuse(kerr.RebalanceInProgress.Code)
		}
	}))
	s.must(a.rejoin())
	embeddedtest.Eventually(t, "SyncGroup fails", func() bool { return syncs.Load() > 1 })

	a.interrupt(nil)

	a.expectLog("assign orders-0", "setup", "cleanup", "revoke orders-0")
}

// The member joins generation 2, which gets no assignment. The coordinator then
// dies, and its successor knows only generation 1.
func TestFailedSyncAndANewCoordinatorAreNoLoss(t *testing.T) {
	s := newSeating(t, "a", 0)
	var syncs atomic.Int32
	var replaced atomic.Bool
	a := s.join("a", through(setup{once: true}, func(x *faultnet.Exchange) {
		switch request := x.Request.(type) {
		case *kmsg.SyncGroupRequest:
			if syncs.Add(1) > 1 {
				x.Forward()
				x.Refuse(kerr.RebalanceInProgress.Code)
			}
		case *kmsg.JoinGroupRequest:
			if syncs.Load() > 1 {
				replaced.Store(true)
				x.Close()
			}
		case *kmsg.HeartbeatRequest:
			if replaced.Load() && request.Generation == 1 {
				x.Response = request.ResponseKind()
			} else if replaced.Load() {
				x.Refuse(kerr.IllegalGeneration.Code)
			}
		}
	}))

	s.must(a.rejoin())

	a.expectLog("assign orders-0", "setup", "cleanup", "revoke orders-0")
}

func TestMemberWhoseRevokedClaimHangsLeaves(t *testing.T) {
	asDynamicAndStatic(t, func(t *testing.T, instance string) { newRig(t, 2, 0).holdUpARevocation(instance) })
}

// Without a relay, the handler gets Sarama's whole buffer. It takes a record
// after every second heartbeat, and so outlasts the rebalance timeout three times.
func TestMemberWhoseRevokedClaimIsOnlySlowStays(t *testing.T) {
	s := newSeating(t, "a", 160)
	var beats, leaves atomic.Int32
	slow := setup{unwatched: true, handle: func(session, message) {
		due := beats.Load() + 2
		wait.Until(t.Context(), func() bool { return beats.Load() >= due || leaves.Load() > 0 })
	}}
	slow.adjust = func(c *sarama.Config) { c.Consumer.Group.Rebalance.Timeout = 2 * time.Second }
	a := s.join("a", through(slow, func(x *faultnet.Exchange) {
		switch request := x.Request.(type) {
		case *kmsg.HeartbeatRequest:
			beats.Add(1)
		case *kmsg.LeaveGroupRequest:
			if strings.HasPrefix(request.MemberID, "a-") {
				leaves.Add(1)
			}
		}
	}))
	a.WaitRecords(1)

	s.change("-", a)

	a.waitFor("cleanup")
	if got := leaves.Load(); got > 0 {
		t.Errorf("the member has left %d times, want never", got)
	}
}

func (r *rig) holdUpARevocation(instance string) {
	s := &seating{rig: r}
	s.owners.Store(new("aa"))
	stuck := s.newGate()
	a := s.join("a", setup{
		handle: func(session, message) { stuck.pass() },
		adjust: func(c *sarama.Config) {
			c.Consumer.Group.Rebalance.Timeout = 2 * time.Second
			c.Consumer.Group.InstanceId = instance
		},
	})
	b := s.join("b", setup{})
	embeddedtest.Send(r, r.addrs, r.producerConfig(), &sarama.ProducerMessage{Topic: r.name})
	<-stuck.reached

	s.change("bb", b)

	b.awaitRecord(r.name + "-0@0")
	stuck.open()
	a.waitFor("lost(expired)")
}

func TestSaramasStrategyLearnsTheGenerationOfAFailedSync(t *testing.T) {
	r := newRig(t, 1, 0)
	var syncs atomic.Int32
	var userData atomic.Pointer[[]byte]
	a := r.start("a", through(cooperatively(setup{}), func(x *faultnet.Exchange) {
		if join, ok := x.Request.(*kmsg.JoinGroupRequest); ok && syncs.Load() == 2 {
			var subscription kmsg.ConsumerMemberMetadata
			r.must(subscription.ReadFrom(join.Protocols[0].Metadata))
			userData.Store(&subscription.UserData)
		}
		if x.Request.Key() == kmsg.SyncGroup.Int16() && syncs.Add(1) == 2 {
			x.Refuse(kerr.RebalanceInProgress.Code)
		}
	}))
	r.settle(a)

	r.start("b", cooperatively(setup{}))
	embeddedtest.Eventually(t, "the member joins again", func() bool { return userData.Load() != nil })

	if got := *userData.Load(); !slices.Equal(got, []byte{0, 0, 0, 2}) {
		t.Errorf("the user data is %v, want generation 2", got)
	}
}

// The handler is busy with its first record until the partition is revoked.
// Sarama's buffer fills meanwhile.
func TestRevokedClaimEndsWithoutItsBuffer(t *testing.T) {
	s := newSeating(t, "a", 200)
	handling := s.newGate()
	member := setup{handle: func(session, message) { handling.pass() }}
	a := s.join("a", through(member, func(x *faultnet.Exchange) {
		if beat, ok := x.Request.(*kmsg.HeartbeatRequest); ok && beat.Generation == 2 {
			handling.open()
		}
	}))
	<-handling.reached

	s.change("-", a)

	a.waitFor("revoke")
	if got := len(a.Handled()); got > 3 {
		t.Errorf("the claim has delivered %d records, want at most one and the relay's two", got)
	}
}

// A later Sarama may ask its client at another time, or not at all. The job
// "newest" runs this file's other tests on the latest one.
func TestClaimThatBypassesOnAssignDeliversNothing(t *testing.T) {
	for name, test := range map[string]struct {
		late bool
		want string
	}{
		"Sarama does not ask":        {want: "before OnAssign"},
		"Sarama asks after the mark": {late: true, want: "at offset 5 instead of 2"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSeating(t, "-", 10)
			member := startingAt(2)
			member.once = true
			a := s.join("a", member)

			err := saramawrap.OpenClaimEarly(a.group, claimAt{topic: s.name, offset: 5}, test.late)

			if err == nil || !strings.Contains(err.Error(), "Sarama v1.") || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, want an error with Sarama's version and %q", err, test.want)
			}
			if got := a.Result(); !errors.Is(got, err) || len(a.Handled()) > 0 {
				t.Errorf("Consume = %v after the records %q, want that error and none", got, a.Handled())
			}
		})
	}
}

// A claimAt is a claim of partition 0 that has a record.
type claimAt struct {
	sarama.ConsumerGroupClaim
	topic  string
	offset int64
}

func (c claimAt) Topic() string        { return c.topic }
func (claimAt) Partition() int32       { return 0 }
func (c claimAt) InitialOffset() int64 { return c.offset }

func (c claimAt) Messages() <-chan message {
	messages := make(chan message, 1)
	messages <- &sarama.ConsumerMessage{Topic: c.topic, Offset: c.offset}
	close(messages)
	return messages
}

// The group resumes in the topic, but partition 1 has no commit. It gets a
// record while it has no owner.
func TestRevokedPartitionStoresItsStart(t *testing.T) {
	t.Parallel()
	inEveryKind(t, func(t *testing.T, member setup) {
		s := newSeating(t, "aa", 5)
		s.commit(0, 5, "")
		var opened atomic.Int32
		member.claim = func() error {
			opened.Add(1)
			return nil
		}
		a := s.join("a", member)
		embeddedtest.Eventually(t, "the claims open", func() bool { return opened.Load() == 2 })

		s.change("a-", a)
		s.awaitGeneration(3, a)
		embeddedtest.Produce(t, s.cluster, s.name, 1, 1)
		s.change("aa", a)

		a.expectRecords("orders-1@5")
	})
}

func TestCooperativeGroupReadsAnAddedPartition(t *testing.T) {
	t.Parallel()
	inEveryKind(t, func(t *testing.T, member setup) {
		s := newSeating(t, "a", 0)
		s.commit(0, 0, "")
		a := s.join("a", member)

		s.owners.Store(new("aa"))
		s.must(embeddedtest.Admin(t, s.cluster).CreatePartitions(s.name, 2, nil, false))
		embeddedtest.Produce(t, s.cluster, s.name, 1, 2)
		s.must(a.rejoin())

		a.expectRecords("orders-1@0", "orders-1@1")
	})
}

func TestCooperativeGroupResumesAfterRetention(t *testing.T) {
	t.Parallel()
	inEveryKind(t, func(t *testing.T, member setup) {
		s := newSeating(t, "-", 10)
		s.commit(0, 3, "")
		s.must(s.cluster.Fake().DeleteRecords(s.name, 0, 8))
		a := s.join("a", member)

		s.change("a", a)

		a.expectRecords("orders-0@8", "orders-0@9")
	})
}

// Partitions move at random, and the next change does not wait for the last.
// Each state must see each record once.
func TestSeededMoves(t *testing.T) {
	for seed := range tune.Cases(24) {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			s := newSeating(t, "aaaaaa", 0)
			random := rand.New(rand.NewPCG(uint64(seed), 0))
			var holders [6]atomic.Int32
			var saved [6]atomic.Int64
			member := func() setup {
				states := &callbacks.PartitionState[*int64]{
					Load: func(_ context.Context, a *callbacks.Assignment, p strategy.TopicPartition) (*int64, error) {
						if holders[p.Partition].Add(1) > 1 {
							t.Errorf("%v has two holders, want one", p)
						}
						next := saved[p.Partition].Load()
						return &next, a.SetStart(p, apitest.FromOffset(next))
					},
					Save: func(_ context.Context, _ *callbacks.Revocation, p strategy.TopicPartition, n *int64) error {
						saved[p.Partition].Store(*n)
						holders[p.Partition].Add(-1)
						return nil
					},
				}
				m := setup{handle: func(_ session, m message) {
					next, ok := states.Get(s.at(m.Partition))
					if !ok || *next != m.Offset {
						t.Errorf("partition %d delivers offset %d, want its state's next", m.Partition, m.Offset)
						return
					}
					*next++
				}}
				m.Callbacks = states
				return m
			}
			apps := []*app{s.join("a", member()), s.join("b", member()), s.join("c", member())}

			const steps = 12
			for range steps {
				owners := []byte(*s.owners.Load())
				for p := range owners {
					if random.IntN(3) == 0 {
						owners[p] = "abc-"[random.IntN(4)]
					}
					embeddedtest.Produce(t, s.cluster, s.name, int32(p), 1)
				}
				before := s.cluster.Fake().GroupInfo(s.name).Epoch
				s.change(string(owners), apps[random.IntN(len(apps))])
				embeddedtest.Eventually(t, "a round ends", func() bool {
					return s.cluster.Fake().GroupInfo(s.name).Epoch > before
				})
			}
			s.change("abcabc", apps[0])

			embeddedtest.Eventually(t, "every record is handled", func() bool {
				s.mu.Lock()
				defer s.mu.Unlock()
				return len(s.handled) == steps*s.partitions
			})
			for _, a := range apps {
				if steps := a.steps(); strings.Contains(steps, "cleanup") || strings.Contains(steps, "lost") {
					t.Errorf("%s: got %q, want one session without a loss", a.Name, steps)
				}
			}
		})
	}
}

// The handler fails, which would make the wrapper store the start offset.
func TestCooperativeLiveFeedStoresNoStart(t *testing.T) {
	s := newSeating(t, "a", 5)
	member := withDefaults(false)
	member.once = true
	member.setup = func(session session) error {
		session.ResetOffset(s.name, 0, sarama.OffsetNewest, "")
		return nil
	}
	a := s.join("a", member)

	a.failures <- errStore
	s.must(a.Result())

	s.expectCommits(-1)
}

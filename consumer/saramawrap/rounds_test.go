package saramawrap_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

// The newcomer's own heartbeats are too rare to tell it of the second round.
func TestNewcomerHearsOfTheSecondRoundAtOnce(t *testing.T) {
	for name, leader := range map[string]setup{
		"the wrapper leads": with(cooperativeSticky), "Sarama leads": {open: sarama.NewConsumerGroup},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 2, 0)
			r.settle(r.start("a", cooperatively(leader)))
			s := adjusted(cooperatively(with(cooperativeSticky)), func(c *sarama.Config) {
				c.Consumer.Group.Session.Timeout = 5 * time.Minute
				c.Consumer.Group.Heartbeat.Interval = 4 * time.Minute
			})
			s.unwatched = false

			b := r.start("b", s)

			b.waitFor("setup")
			b.expectSteps("assign setup")
		})
	}
}

// A wait would last for the session timeout.
func TestSpareMemberWaitsForNoRound(t *testing.T) {
	r := newRig(t, 1, 0)
	s := adjusted(cooperatively(with(cooperativeSticky)), func(c *sarama.Config) {
		c.Consumer.Group.Session.Timeout = 5 * time.Minute
	})
	a := r.start("a", s)
	r.settle(a)

	if _, generation := r.settle(a, r.start("b", s)); generation != 2 {
		t.Errorf("the generation = %d, want 2", generation)
	}
}

// Many requests at once need one guest.
func TestRejoinCostsOneRoundWithoutTheGuest(t *testing.T) {
	r := newRig(t, 2, 0)
	seen := newSpy(cooperativeSticky)
	s := cooperatively(with(seen))
	s.unwatched = false
	var told atomic.Int32
	heard := r.newGate()
	a := r.start("a", through(s, func(x *faultnet.Exchange) {
		if x.Request.Key() == kmsg.Heartbeat.Int16() {
			if x.Forward().(*kmsg.HeartbeatResponse).ErrorCode != 0 && told.Add(1) == 2 {
				heard.reach()
			}
		}
	}))
	_, before := r.settle(a)

	for range 20 {
		r.must(a.rejoin())
	}
	<-heard.reached
	r.awaitGeneration(before+1, a)

	a.expectSteps("assign setup")
	if members := r.cluster.Fake().GroupInfo(r.name).Members; len(members) != 1 || len(seen.last.Load().Members) != 1 {
		t.Errorf("the group has the members %v, want no guest there or at the assignor", members)
	}
}

func TestGuestThatCannotLeaveGetsNoPartitions(t *testing.T) {
	r := newRig(t, 2, 0)
	seen := newSpy(cooperativeSticky)
	s := adjusted(cooperatively(with(seen)), func(c *sarama.Config) { c.Metadata.Retry.Max = 0 })
	a := r.start("a", through(s, func(x *faultnet.Exchange) {
		if x.Request.Key() == kmsg.LeaveGroup.Int16() {
			x.Response = &kmsg.LeaveGroupResponse{ErrorCode: kerr.CoordinatorLoadInProgress.Code}
		}
	}))
	_, before := r.settle(a)

	r.must(a.rejoin())
	r.awaitGeneration(before+1, a)

	if members := r.cluster.Fake().GroupInfo(r.name).Members; len(members) != 2 {
		t.Fatalf("the group has the members %v, want the guest too", members)
	}
	if got := seen.last.Load().Members; len(got) != 1 {
		t.Errorf("the assignor got the members %v, want no guest", got)
	}
}

func TestRefusedGuestEndsTheSession(t *testing.T) {
	for name, refused := range map[string]int32{"first join": 1, "second join": 2} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 2, 0)
			var joins atomic.Int32
			a := r.start("a", through(cooperatively(with(cooperativeSticky)), func(x *faultnet.Exchange) {
				join, ok := x.Request.(*kmsg.JoinGroupRequest)
				if ok && !strings.Contains(string(join.Protocols[0].Metadata), r.name) && joins.Add(1) == refused {
					x.Refuse(kerr.GroupMaxSizeReached.Code)
				}
			}))
			_, before := r.settle(a)

			r.must(a.rejoin())

			r.awaitGeneration(before+1, a)
			embeddedtest.Eventually(t, "a new session", func() bool { return a.steps() == "setup cleanup setup" })
		})
	}
}

func TestRejoinDuringARevocationSendsNoGuest(t *testing.T) {
	s := newSeating(t, "a", 0)
	revoking := s.newGate()
	var member setup
	member.Callbacks = callbacks.Funcs{OnRevoke: func(context.Context, *callbacks.Revocation) error {
		revoking.pass()
		return nil
	}}
	var leaves, beats atomic.Int32
	a := s.join("a", through(member, func(x *faultnet.Exchange) {
		switch kmsg.Key(x.Request.Key()) {
		case kmsg.LeaveGroup:
			leaves.Add(1)
		case kmsg.Heartbeat:
			beats.Add(1)
		}
	}))
	s.change("-", a)
	<-revoking.reached

	s.change("a", a)
	before := beats.Load()
	embeddedtest.Eventually(t, "the revocation goes on", func() bool { return beats.Load() > before+5 })
	revoking.open()

	a.expectLog("assign orders-0", "setup", "revoke orders-0", "assign orders-0")
	if got := leaves.Load(); got != 1 {
		t.Errorf("got %d guests, want only that of the first change", got)
	}
}

// The first guest reaches no coordinator that remembers it, as before a failover.
func TestForgottenRoundIsStartedAgain(t *testing.T) {
	r := newRig(t, 1, 0)
	var joins atomic.Int32
	var pretends atomic.Bool
	left := r.newGate()
	s := adjusted(cooperatively(with(cooperativeSticky)), func(c *sarama.Config) {
		c.Consumer.Group.Session.Timeout = shortSession
	})
	a := r.start("a", through(s, func(x *faultnet.Exchange) {
		switch request := x.Request.(type) {
		case *kmsg.JoinGroupRequest:
			if !strings.Contains(string(request.Protocols[0].Metadata), r.name) && joins.Add(1) <= 2 {
				x.Refuse(kerr.MemberIDRequired.Code)
				x.Response.(*kmsg.JoinGroupResponse).MemberID = "forgotten"
				if request.MemberID != "" {
					pretends.Store(true)
					left.pass()
				}
			}
		case *kmsg.HeartbeatRequest:
			if request.Version == 0 && pretends.Swap(false) { // Sarama's own have a later version
				x.Refuse(kerr.RebalanceInProgress.Code)
			}
		case *kmsg.LeaveGroupRequest:
			if request.MemberID == "forgotten" {
				x.Response = request.ResponseKind()
				left.open()
			}
		}
	}))
	_, before := r.settle(a)

	r.must(a.rejoin())

	r.awaitGeneration(before+1, a)
	a.expectSteps("setup")
	if got := joins.Load(); got != 4 {
		t.Errorf("guests have sent %d joins, want two of each of two", got)
	}
}

func isGuest(x *faultnet.Exchange) bool {
	return x.ClientID == protocol.GuestClientID && x.Request.Key() == kmsg.JoinGroup.Int16()
}

func TestGuestIsTriedAgain(t *testing.T) {
	for name, fault := range map[string]func(*faultnet.Exchange){
		"the coordinator has moved": func(x *faultnet.Exchange) { x.Refuse(kerr.NotCoordinator.Code) },
		"the connection is closed":  (*faultnet.Exchange).Close,
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 2, 0)
			var failed atomic.Bool
			a := r.start("a", through(cooperatively(with(cooperativeSticky)), func(x *faultnet.Exchange) {
				if isGuest(x) && !failed.Swap(true) {
					fault(x)
				}
			}))
			_, before := r.settle(a)

			r.must(a.rejoin())

			r.awaitGeneration(before+1, a)
			a.expectSteps("setup")
		})
	}
}

// The member hears of the round only when the test lets it. Meanwhile it gets a
// request at each of its heartbeats.
func TestOneGuestServesAllRequestsOfAGeneration(t *testing.T) {
	r := newRig(t, 2, 0)
	var joins, beats atomic.Int32
	var member atomic.Pointer[app]
	a := r.start("a", through(cooperatively(with(cooperativeSticky)), func(x *faultnet.Exchange) {
		if isGuest(x) {
			joins.Add(1)
		}
		beat, ok := x.Request.(*kmsg.HeartbeatRequest)
		if ok && beat.Version > 0 && member.Load() != nil && beats.Add(1) <= 20 {
			x.Response = beat.ResponseKind()
			r.must(member.Load().rejoin())
		}
	}))
	_, before := r.settle(a)

	member.Store(a)

	r.awaitGeneration(before+1, a)
	if got := joins.Load(); got != 2 {
		t.Errorf("guests have sent %d joins, want the two of one guest", got)
	}
}

func TestStaticMemberThatRestartsBetweenTheRoundsStartsTheSecond(t *testing.T) {
	for name, test := range map[string]struct{ leader, follower setup }{
		"Sarama leads":  {leader: setup{open: sarama.NewConsumerGroup}},
		"an assignor":   {leader: with(cooperativeSticky), follower: with(cooperativeSticky)},
		"an attachment": {leader: with(cooperativeSticky), follower: attached(with(cooperativeSticky))},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 2, 0)
			r.must(r.cluster.Fake().CreateTopic("other", 1, nil))
			r.restartBetweenRounds(test.leader, test.follower)
		})
	}
}

// restartBetweenRounds needs the topic "other", which only the leader reads.
// Member b revokes a partition for c, and stops before it has joined again.
func (r *rig) restartBetweenRounds(leader, follower setup) {
	leader.topic = "other"
	r.start("a", cooperatively(leader)).waitFor("setup")
	restarting := adjusted(cooperatively(follower), func(c *sarama.Config) { c.Consumer.Group.InstanceId = "b" })
	var revoked atomic.Bool
	b := r.start("b", through(restarting, func(x *faultnet.Exchange) { stopAfterRevoking(x, &revoked) }))
	r.settle(b)
	c := r.start("c", cooperatively(follower))
	b.waitFor("error")
	b.stop()

	b = r.start("b", restarting)

	r.settle(b, c)
}

// stopAfterRevoking refuses the join that follows an assignment of one partition.
func stopAfterRevoking(x *faultnet.Exchange, revoked *atomic.Bool) {
	switch kmsg.Key(x.Request.Key()) {
	case kmsg.SyncGroup:
		var assigned kmsg.ConsumerMemberAssignment
		err := assigned.ReadFrom(x.Forward().(*kmsg.SyncGroupResponse).MemberAssignment)
		revoked.Store(err == nil && len(assigned.Topics) == 1 && len(assigned.Topics[0].Partitions) == 1)
	case kmsg.JoinGroup:
		if revoked.Load() {
			x.Refuse(kerr.GroupAuthorizationFailed.Code)
		}
	}
}

// Only the first of the follower's sessions may start a round.
func TestPartitionThatIsUnreadOnPurposeCausesNoLoop(t *testing.T) {
	s := newSeating(t, "ab-", 0)
	a := s.join("a", setup{})
	var guests atomic.Int32
	b := s.join("b", through(static(setup{}, "b"), func(x *faultnet.Exchange) {
		if isGuest(x) && x.Request.(*kmsg.JoinGroupRequest).MemberID == "" {
			guests.Add(1)
		}
	}))
	embeddedtest.Eventually(t, "b has sent a guest", func() bool { return guests.Load() == 1 })

	for sessions := 2; sessions <= 5; sessions++ {
		s.await(assignment{"a": {0}, "b": {1}}, a, b)
		b.interrupt(nil)
		b.Wait("a new session", func() bool { return strings.Count(strings.Join(b.Log, " "), "setup") == sessions })
	}

	if got := guests.Load(); got != 1 {
		t.Errorf("got %d guests, want 1", got)
	}
}

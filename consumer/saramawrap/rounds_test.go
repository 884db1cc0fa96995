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

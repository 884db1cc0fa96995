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

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// withRules returns a member whose rules cannot be edited.
func (r *rig) withRules(text string) setup {
	policy, err := rules.Parse("rules.yaml", []byte("name: rules\n"+text))
	r.must(err)
	return with(policy)
}

// A lateSignal is a library without Wrap, whose rules leave all partitions unread
// until the test lets a signal be measured.
type lateSignal struct {
	*library
	known    atomic.Bool
	measured atomic.Int32 // counts the measurements that have succeeded
	guests   atomic.Int32 // counts the guests that have asked for a member ID
	joined   atomic.Int32 // counts the guests that a leader has found in its group
}

// newLateSignal passes each request to edit, unless that is nil.
func (r *rig) newLateSignal(adjust func(*sarama.Config), edit func(*faultnet.Exchange)) *lateSignal {
	l := &lateSignal{}
	measure := func(context.Context, []strategy.Topic) (map[string][]float64, error) {
		if !l.known.Load() {
			return nil, errStore
		}
		l.measured.Add(1)
		return map[string][]float64{r.name: make([]float64, r.partitions)}, nil
	}
	s := r.withRules("eligible: partition.signals.late == 0")
	s.adjust = adjust
	s.Signals = strategy.Signals{
		Interval: 20 * time.Millisecond, MaxAge: time.Hour,
		Measure: []strategy.Signal{{Name: "late", Partitions: measure}},
	}

	l.library = r.newLibrary(through(s, func(x *faultnet.Exchange) {
		if edit != nil {
			edit(x)
		}
		l.countGuests(x)
	}), false)
	return l
}

func (l *lateSignal) countGuests(x *faultnet.Exchange) {
	join, ok := x.Request.(*kmsg.JoinGroupRequest)
	switch {
	case !ok:
	case x.ClientID != protocol.GuestClientID:
		for _, m := range x.Forward().(*kmsg.JoinGroupResponse).Members {
			if strings.HasPrefix(m.MemberID, protocol.GuestClientID) {
				l.joined.Add(1)
			}
		}
	case join.MemberID == "":
		l.guests.Add(1)
	}
}

// awaitMeasurements waits for enough measurements that a loop would show.
func (l *lateSignal) awaitMeasurements() {
	l.Helper()
	enough := l.measured.Load() + 20
	embeddedtest.Eventually(l, "further measurements", func() bool { return l.measured.Load() >= enough })
}

func TestUnwrappedLeaderReadsOnceTheSignalIsKnown(t *testing.T) {
	t.Parallel()
	for name, adjust := range map[string]func(*sarama.Config){
		"eager":                nil,
		"cooperative":          cooperatively(setup{}).adjust,
		"static":               static(setup{}, "a").adjust,
		"the Go CDK's Version": func(c *sarama.Config) { c.Version = sarama.V0_11_0_0 },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 4, 1)
			l := r.newLateSignal(adjust, nil)
			a := l.start("a", setup{})
			a.waitFor("setup")

			l.known.Store(true)

			r.settle(a)
			l.awaitMeasurements()
			if _, generation := r.settle(a); generation != 2 {
				t.Errorf("the generation = %d, want 2", generation)
			}
			if guests, joined := l.guests.Load(), l.joined.Load(); guests != 1 || joined != 0 {
				t.Errorf("got %d guests and %d in a generation, want 1 and 0", guests, joined)
			}
			a.expectNoErrors()
		})
	}
}

// Both members hear of the round long before the guest has left.
func TestUnwrappedMembersJoinOnlyAfterTheGuestHasLeft(t *testing.T) {
	r := newRig(t, 4, 0)
	leaving := r.newGate()
	l := r.newLateSignal(nil, func(x *faultnet.Exchange) {
		if x.Request.Key() == kmsg.LeaveGroup.Int16() {
			leaving.pass()
		}
	})
	a := l.start("a", setup{})
	a.waitFor("setup")
	b := l.start("b", setup{})
	r.await(assignment{"a": nil, "b": nil}, a, b)

	l.known.Store(true)
	<-leaving.reached
	embeddedtest.Eventually(t, "both sessions end", func() bool {
		return a.session.Load() == nil && b.session.Load() == nil || l.joined.Load() > 0
	})
	l.awaitMeasurements()
	leaving.open()

	r.awaitEqualShares(a, b)
	if got := l.joined.Load(); got != 0 {
		t.Errorf("got %d guests in a generation, want 0", got)
	}
}

func TestRefusedGuestOfAnAttachmentIsSentAgain(t *testing.T) {
	r := newRig(t, 4, 0)
	var joins atomic.Int32
	noRetries := func(c *sarama.Config) { c.Metadata.Retry.Max = 0 }
	l := r.newLateSignal(noRetries, func(x *faultnet.Exchange) {
		if x.ClientID == protocol.GuestClientID && x.Request.Key() == kmsg.JoinGroup.Int16() && joins.Add(1) <= 2 {
			x.Refuse(kerr.NotCoordinator.Code)
		}
	})
	a := l.start("a", setup{})
	a.waitFor("setup")

	l.known.Store(true)

	r.settle(a)
}

// The attachment stays open, and goes on measuring.
func TestLeaderThatHasLeftSendsNoGuest(t *testing.T) {
	r := newRig(t, 4, 0)
	l := r.newLateSignal(nil, nil)
	a := l.start("a", setup{})
	a.waitFor("setup")
	a.stop()

	l.known.Store(true)

	l.awaitMeasurements()
	if got := l.guests.Load(); got != 0 {
		t.Errorf("got %d guests, want 0", got)
	}
}

func TestUnwrappedLeaderAppliesAnEditForUnreadPartitions(t *testing.T) {
	r := newRig(t, 2, 0)
	p := r.newPolicy(goldFirst)
	a := r.newLibrary(p.member("gold"), false).start("a", setup{})
	r.await(assignment{"a": {0}}, a)

	p.write(`member.labels.tier == "gold"`)

	r.settle(a)
}

func TestUnwrappedLeaderSendsNoGuestForPartitionsThatAreUnreadOnPurpose(t *testing.T) {
	r := newRig(t, 3, 0)
	const allowance = "'\nallow_unread: 'partition.number > 0" // the file has quotes around the whole text
	p := r.newPolicy("partition.number == 0" + allowance)
	l := r.newLibrary(p.member("gold"), false)
	r.await(assignment{"a": {0}}, l.start("a", setup{}))

	p.write("partition.number < 2" + allowance)

	l.awaitLog("not wrapped")
}

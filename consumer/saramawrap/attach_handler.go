package saramawrap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/owner"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

var errPanicked = errors.New("the handler panicked")

// An attachedHandler wraps a library's handler, which may serve several members.
type attachedHandler struct {
	attachment *Attachment
	inner      sarama.ConsumerGroupHandler

	mu   sync.Mutex
	idle []idleMember
}

// An idleMember is between two sessions.
type idleMember struct {
	*member
	id string // in its last session
}

// An attachedSession is one session of an attachment's member. Its context also
// ends when an assignor needs a rebalance.
type attachedSession struct {
	sarama.ConsumerGroupSession                             // takes the handler's calls
	own                         sarama.ConsumerGroupSession // Sarama's
	ctx                         context.Context
	end                         context.CancelCauseFunc

	member    *member
	ownership *ownership      // nil unless the session has callbacks
	values    context.Context // for the callbacks; it never ends
	endOwner  func()
	newest    atomic.Pointer[newestStarts] // during the handler's Setup
	visible   bool                         // the handler's Setup was called
	failed    bool                         // Setup has returned an error
}

func (s *attachedSession) Context() context.Context { return s.ctx }

// interrupt ends the session if it can. Only the return of a claim makes Sarama
// end one.
func (s *attachedSession) interrupt() bool {
	if len(partitionlist.FromMap(s.own.Claims())) == 0 {
		return false
	}
	s.end(errReassign)
	return true
}

// Setup calls OnAssign, and then the handler's Setup.
func (h *attachedHandler) Setup(own sarama.ConsumerGroupSession) error {
	a := h.attachment
	a.usage.setUp.reach()
	a.roster.noteMember(own.MemberID(), own.GenerationID(), own.Claims())
	s := h.begin(own)

	// A restarted static leader is not told that it leads, so it must join once
	// more to watch the policy.
	partitions := partitionlist.FromMap(own.Claims())
	if len(partitions) > 0 && a.isStatic() && a.roster.standing().unsure {
		return nil
	}

	starts := a.findNewest(own)
	if len(partitions) > 0 && s.member.callbacks != nil {
		s.ownership = newOwnership(s.member, own, partitions)
		err := s.ownership.begin(s.values)
		if errors.Is(err, errJoinAgain) {
			return nil // a library may give up on an error
		}
		if err != nil {
			s.failed = true
			return err
		}
		s.ConsumerGroupSession = s.ownership.marks
		for p := range s.ownership.starts {
			starts.drop(p)
		}
	}

	s.visible = true
	s.newest.Store(starts)
	err := h.call(s, h.inner.Setup)
	s.newest.Store(nil)
	if err != nil {
		s.failed = true
		return err
	}
	starts.store(own, a.brokers.client.Config())

	if a.roster.standing().requested && !s.interrupt() {
		a.reportDelay(noPartitions)
	}
	return nil
}

// call runs the handler's Setup or Cleanup. After a panic, Sarama does not end
// the session, and the handler's state must not be saved.
func (h *attachedHandler) call(s *attachedSession, f func(sarama.ConsumerGroupSession) error) error {
	returned := false
	defer func() {
		if returned {
			return
		}
		if s.ownership != nil {
			s.ownership.lose(s.values, errPanicked)
		}
		h.finish(s)
	}()

	err := f(s)
	returned = true
	return err
}

// ConsumeClaim ends at once in a session that the handler does not see.
func (h *attachedHandler) ConsumeClaim(own sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	s := h.attachment.find(own)
	if s == nil {
		return fmt.Errorf("saramawrap: member %q has a claim, but its session has had no Setup", own.MemberID())
	}
	if !s.visible || s.ownership != nil && !s.ownership.admit(claim) {
		return nil
	}

	// A handler may wait for nothing but the end of its messages.
	returned := make(chan struct{})
	defer close(returned)
	stop := context.AfterFunc(s.ctx, func() {
		defer h.attachment.reportStuck(s, claim, returned)
		closer, ok := claim.(interface{ AsyncClose() })
		switch {
		case own.Context().Err() != nil: // Sarama closes it
		case ok:
			closer.AsyncClose()
		default:
			h.attachment.log.Warn("closing a claim failed; the session ends when the handler sees its context end",
				"topic", claim.Topic(), "partition", claim.Partition(), "fix", "make Wrap the outermost wrapper")
		}
	})
	defer stop()
	return h.inner.ConsumeClaim(s, claim)
}

// reportStuck logs a claim that holds up an assignor's rebalance. The session
// goes on sending heartbeats, so the coordinator does not remove the member.
func (a *Attachment) reportStuck(s *attachedSession, claim sarama.ConsumerGroupClaim, returned <-chan struct{}) {
	if !errors.Is(context.Cause(s.ctx), errReassign) {
		return
	}

	select {
	case <-returned:
	case <-time.After(a.brokers.client.Config().Consumer.Group.Rebalance.Timeout):
		a.log.Error("a handler holds up a rebalance; the member's other partitions are not read",
			"topic", claim.Topic(), "partition", claim.Partition(), "fix", "let the record pass, or restart the member")
	}
}

// admit reports whether the handler may read a claim. It may not if Sarama has
// replaced an unchecked start by the log's end. The next session checks it.
func (o *ownership) admit(claim sarama.ConsumerGroupClaim) bool {
	p := strategy.TopicPartition{Topic: claim.Topic(), Partition: claim.Partition()}
	if claim.InitialOffset() == sarama.OffsetNewest && o.isUnchecked(p) {
		return false
	}
	o.noteChecked(p)
	return true
}

// Cleanup calls the handler's Cleanup, and then OnRevoke or OnLost. Sarama calls
// it after a failed Setup too.
func (h *attachedHandler) Cleanup(own sarama.ConsumerGroupSession) (err error) {
	s := h.attachment.find(own)
	if s == nil {
		return nil
	}
	if s.visible {
		err = h.call(s, h.inner.Cleanup)
	}

	cause := context.Cause(s.own.Context())
	if s.ownership != nil {
		running, stop := s.member.untilClosed(s.values)
		defer stop()
		if !s.failed && (errors.Is(cause, context.Canceled) || errors.Is(cause, context.DeadlineExceeded)) {
			stop() // the library is shutting down
		}
		s.ownership.end(s.values, running)
	}

	if errors.Is(cause, sarama.ErrRebalanceInProgress) {
		h.attachment.roster.noteRebalance(own.GenerationID())
	}
	h.finish(s)
	return err
}

// begin registers a session.
func (h *attachedHandler) begin(own sarama.ConsumerGroupSession) *attachedSession {
	s := &attachedSession{ConsumerGroupSession: own, own: own, member: h.takeMember(own.MemberID())}
	s.ctx, s.end = context.WithCancelCause(own.Context())
	s.values, s.endOwner = owner.New(context.WithoutCancel(own.Context()))

	a := h.attachment
	a.mu.Lock()
	defer a.mu.Unlock()
	a.sessions = append(a.sessions, s)
	return s
}

// takeMember continues a member, whose id is new after a loss.
func (h *attachedHandler) takeMember(id string) *member {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.idle) == 0 {
		return h.attachment.options.newMember(h.attachment.open, h.attachment.brokers)
	}

	i := max(0, slices.IndexFunc(h.idle, func(m idleMember) bool { return m.id == id }))
	m := h.idle[i].member
	h.idle = slices.Delete(h.idle, i, i+1)
	return m
}

// find returns the running session of own's member, or nil. A wrapper around
// the handler may pass another value for the session in each call.
func (a *Attachment) find(own sarama.ConsumerGroupSession) *attachedSession {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, s := range a.sessions {
		if s.own.MemberID() == own.MemberID() {
			return s
		}
	}
	return nil
}

func (h *attachedHandler) finish(s *attachedSession) {
	s.end(nil)
	s.endOwner()

	a := h.attachment
	a.mu.Lock()
	a.sessions = slices.DeleteFunc(a.sessions, func(other *attachedSession) bool { return other == s })
	a.mu.Unlock()

	h.mu.Lock()
	defer h.mu.Unlock()
	h.idle = append(h.idle, idleMember{member: s.member, id: s.own.MemberID()})
}

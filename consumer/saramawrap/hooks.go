package saramawrap

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// errReassign is the cause of a session's end. Handlers know it as a rebalance.
var errReassign = fmt.Errorf("the assignor asks for a rebalance: %w", sarama.ErrRebalanceInProgress)

// hooks is the handler that Sarama gets for one session.
type hooks struct {
	group   *group
	handler sarama.ConsumerGroupHandler
	ctx     context.Context // of the call of Consume
	end     context.CancelCauseFunc
	running context.Context // ends at a shutdown, but not by end

	accepted  bool                        // the session is one for the application
	waiting   sync.WaitGroup              // for an assignor's request to end the session
	ownership *ownership                  // nil unless the session has callbacks
	session   sarama.ConsumerGroupSession // the handler's; nil until its Setup
	resuming  *resumingSession            // the same, under OffsetNewest; otherwise nil
	panicked  *strategy.PanicError        // of the handler's Setup or Cleanup
}

// Setup calls OnAssign, and then the handler's Setup.
func (h *hooks) Setup(session sarama.ConsumerGroupSession) error {
	own := session
	if err := h.group.offers.accept(session); err != nil {
		return err
	}
	h.accepted = true

	if partitions := partitionlist.FromMap(session.Claims()); len(partitions) > 0 && h.group.callbacks != nil {
		h.ownership = newOwnership(h.group.member, session, partitions)
		if err := h.ownership.begin(h.ctx); err != nil {
			return err
		}
		session = h.ownership.marks
	}

	// A cooperative session's claims change, which a resumingSession cannot follow.
	initial := h.group.brokers.client.Config().Consumer.Offsets.Initial
	if initial == sarama.OffsetNewest && !h.group.offers.cooperative {
		h.resuming = newResumingSession(h.group, session, own)
		if h.ownership != nil {
			h.resuming.noteAssigned(h.ownership.starts)
		}
		h.resuming.rewindAdded()
		session = h.resuming
	}

	h.session = session
	if err := h.call(h.handler.Setup); err != nil {
		return err
	}
	if h.resuming != nil {
		h.resuming.endSetup()
	}

	// Ending a session any sooner would make Consume return an error, or leave out
	// a Setup that the application may be waiting for.
	h.waiting.Go(func() {
		select {
		case <-h.group.offers.rebalance:
			h.end(errReassign)
		case <-session.Context().Done():
		}
	})
	return nil
}

// call runs the handler's Setup or Cleanup. It holds a panic back for Consume
// to repeat. Sarama would never end the session, whose heartbeats and commits
// would go on in a program that recovers.
func (h *hooks) call(f func(sarama.ConsumerGroupSession) error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			h.panicked = &strategy.PanicError{Value: value, Stack: debug.Stack()}
			h.group.log.Error("the handler panicked", "error", h.panicked, "stack", string(h.panicked.Stack))
			err = h.panicked
		}
	}()
	return f(h.session)
}

func (h *hooks) ConsumeClaim(_ sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) (err error) {
	readable := true
	if h.resuming != nil {
		readable, err = h.resuming.checkClaim(claim)
	}
	if h.ownership != nil && err == nil {
		h.ownership.noteChecked(strategy.TopicPartition{Topic: claim.Topic(), Partition: claim.Partition()})
	}
	if !readable {
		return err // this ends the session
	}

	if h.resuming != nil {
		return h.resuming.consume(h.handler, claim)
	}
	return h.handler.ConsumeClaim(h.session, claim)
}

// Cleanup calls the handler's Cleanup, and then OnRevoke or OnLost. Sarama calls it
// after a failed Setup too.
func (h *hooks) Cleanup(session sarama.ConsumerGroupSession) (err error) {
	if h.session != nil && h.panicked == nil {
		err = h.call(h.handler.Cleanup)
	}
	if h.resuming != nil {
		h.resuming.store(everyTopic)
	}

	switch {
	case h.ownership == nil:
	case h.panicked != nil: // the handler's state may be half changed, and must not be saved
		h.ownership.deferUnchecked()
		h.ownership.lose(context.WithoutCancel(h.ctx), h.panicked)
	default:
		h.ownership.end(h.ctx, h.running)
	}

	h.waiting.Wait()
	rebalancing := errors.Is(context.Cause(session.Context()), sarama.ErrRebalanceInProgress)
	if h.accepted && !rebalancing {
		h.group.offers.endedAlone()
	}
	return err
}

package saramawrap

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/partitionlist"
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
}

// Setup calls OnAssign, and then the handler's Setup.
func (h *hooks) Setup(session sarama.ConsumerGroupSession) error {
	if err := h.group.offers.accept(session); err != nil {
		return err
	}
	h.accepted = true

	if partitions := partitionlist.FromMap(session.Claims()); len(partitions) > 0 && h.group.callbacks != nil {
		h.ownership = newOwnership(h.group, session, partitions)
		if err := h.ownership.begin(h.ctx); err != nil {
			return err
		}
		session = h.ownership.marks
	}

	h.session = session
	if err := h.handler.Setup(session); err != nil {
		return err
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

func (h *hooks) ConsumeClaim(_ sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	if h.ownership != nil {
		if readable, err := h.ownership.checkClaim(claim); !readable {
			return err // this ends the session
		}
	}
	return h.handler.ConsumeClaim(h.session, claim)
}

// Cleanup calls the handler's Cleanup, and then OnRevoke or OnLost. Sarama calls it
// after a failed Setup too.
func (h *hooks) Cleanup(session sarama.ConsumerGroupSession) (err error) {
	if h.session != nil {
		err = h.handler.Cleanup(h.session)
	}
	if h.ownership != nil {
		h.ownership.end(h.ctx, h.running)
	}

	h.waiting.Wait()
	rebalancing := errors.Is(context.Cause(session.Context()), sarama.ErrRebalanceInProgress)
	if h.accepted && !rebalancing {
		h.group.offers.endedAlone()
	}
	return err
}

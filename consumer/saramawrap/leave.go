package saramawrap

import (
	"context"
	"errors"
	"time"

	"github.com/IBM/sarama"
)

// leave takes a session's member out of the group, even a static one. Sarama
// leaves only in Close, which would wait for the session, and never for a
// static member.
func (m *member) leave(session sarama.ConsumerGroupSession) {
	ctx, cancel := context.WithTimeout(context.Background(), m.brokers.client.Config().Consumer.Group.Session.Timeout)
	defer cancel()

	_, err := ask(ctx, m.brokers, func(coordinator *sarama.Broker) (*sarama.LeaveGroupResponse, error) {
		request := &sarama.LeaveGroupRequest{GroupId: m.brokers.group, MemberId: session.MemberID()}
		response, err := coordinator.LeaveGroup(request)
		if err == nil && response.Err != sarama.ErrNoError {
			err = response.Err
		}
		return response, err
	})

	// An unknown member is out of the group already.
	if err != nil && !errors.Is(err, sarama.ErrUnknownMemberId) {
		m.log.Error("leaving the group failed; the member keeps its assignment", "error", err)
	}
}

// leaveIfStuck leaves the group if the wrapper has ended a session, and the
// handler has not finished within the rebalance timeout. No rebalance has
// begun, so the coordinator would keep the member for as long as Sarama's
// heartbeats go on. Call stop after the handler's Cleanup. It waits for the
// request, so that OnRevoke does not begin while the member is leaving.
func (m *member) leaveIfStuck(ctx context.Context, session sarama.ConsumerGroupSession) (stop func()) {
	finished, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		select {
		case <-finished:
			return
		case <-ctx.Done():
		}

		// If the wrapper has not ended the session, keep Sarama's behaviour.
		if cause := context.Cause(ctx); !errors.Is(cause, errReassign) && !errors.Is(cause, errSkipped) {
			return
		}

		select {
		case <-finished:
		case <-time.After(m.brokers.client.Config().Consumer.Group.Rebalance.Timeout):
			m.log.Error("a handler holds up a rebalance; leaving the group", "member", session.MemberID())
			m.leave(session)
		}
	}()

	return func() {
		close(finished)
		<-done
	}
}

package saramawrap

import (
	"context"
	"errors"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
)

// This file starts the rebalances of an attachment without Wrap, which cannot
// end a session. A guest starts them instead; see [member.sendGuest]. The guest
// needs the ID of a member, which only the leader's plan reveals.

// serveUnwrapped sends a guest for each request for a rebalance, until Close.
func (a *Attachment) serveUnwrapped() {
	for {
		select {
		case <-a.open.Done():
			return
		case <-a.unserved:
		}
		if err := a.invite(); err != nil && a.open.Err() == nil {
			a.log.Warn("starting a rebalance failed; the change applies at the next rebalance", "error", err)
		}
	}
}

// invite sends a guest, with retries. The guest has a client of its own, so that
// it can still leave after Close.
func (a *Attachment) invite() error {
	m := a.options.newMember(a.open, a.offered, nil)

	// Below this Version, which some libraries set by default, the guest would
	// learn its ID only after the round, too late to leave.
	config := new(*m.brokers.client.Config())
	if !config.Version.IsAtLeast(sarama.V2_2_0_0) {
		config.Version = sarama.V2_2_0_0
	}
	client, err := newClient(m.brokers.seeds, config)
	if err != nil {
		return err
	}
	defer client.Close()
	m.brokers.client = client

	_, err = ask(context.Background(), m.brokers, func(coordinator *sarama.Broker) (any, error) {
		a.guest.Lock()
		defer a.guest.Unlock()
		leader, now := a.leader.Load(), a.roster.state()
		if leader == nil || !now.requested { // a join serves the request
			return nil, nil
		}

		// The library may have closed the leader. Its assignor's requests would
		// then rebalance the other members for ever.
		if err := m.brokers.heartbeat(coordinator, *leader); err != nil {
			return nil, err
		}
		return nil, m.sendGuest(a.open, *leader, a.strategies(), now.reason)
	})
	if errors.Is(err, sarama.ErrRebalanceInProgress) {
		return nil
	}
	return err
}

// awaitGuest precedes each join. It waits until no guest is in the group, and
// admits none before the next assignment. So no round can end with a guest in it.
func (a *Attachment) awaitGuest() {
	a.guest.Lock()
	defer a.guest.Unlock()
	a.leader.Store(nil)
}

// lead follows an assignment that this process has computed. A request may have
// come while a follower of this process repeated its join.
func (a *Attachment) lead(leader callbacks.Event) {
	a.leader.Store(&leader)
	if a.roster.state().requested && !a.usage.wrapped.isReached() {
		a.unserved.Notify()
	}
}

package saramawrap

import (
	"context"
	"errors"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
)

// This file starts the rebalances of an attachment without Wrap, which cannot
// end a session. A guest starts them instead; see [member.sendGuest]. That needs
// the ID of a member, which only the leader's plan reveals.

// invite sends a guest, with retries, and logs a failure. The guest has a client
// of its own, so that it can still leave after Close.
func (a *Attachment) invite(leader callbacks.Event, reason string) {
	m := a.options.newMember(a.open, a.offered, nil)
	send := func(coordinator *sarama.Broker) (any, error) {
		a.guest.Lock()
		defer a.guest.Unlock()
		if a.leader.Load() == nil { // a member is joining already
			return nil, nil
		}

		// The library may have closed the leader. Its assignor's requests would
		// then rebalance the other members for ever.
		if err := m.brokers.heartbeat(coordinator, leader); err != nil {
			return nil, err
		}
		return nil, m.sendGuest(a.open, leader, a.strategies(), reason)
	}

	// Some libraries set an older Version, with which the guest would learn its
	// ID only after the round, too late to leave.
	config := *m.brokers.client.Config()
	if !config.Version.IsAtLeast(sarama.V2_2_0_0) {
		config.Version = sarama.V2_2_0_0
	}
	client, err := newClient(m.brokers.seeds, &config)
	if err == nil {
		defer func() { _ = client.Close() }() // it fails only for a closed client
		m.brokers.client = client
		_, err = ask(context.Background(), m.brokers, send)
	}

	if err != nil && !errors.Is(err, sarama.ErrRebalanceInProgress) && a.open.Err() == nil {
		a.log.Warn("starting a rebalance failed; the change applies at the next rebalance", "error", err)
	}
}

// awaitGuest precedes each join. It admits no guest before the next assignment,
// and waits for the present one to leave. So no round ends with a guest in it.
func (a *Attachment) awaitGuest() {
	a.leader.Store(nil)
	a.guest.Lock()
	defer a.guest.Unlock()
}

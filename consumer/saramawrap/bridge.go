package saramawrap

import (
	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
)

// A bridge offers one of the configured Sarama strategies beside the assignors;
// see [Options.Bridge]. It keeps that strategy's user data apart. Sarama would
// send the data of the last assignment, even an assignor's. Its sticky strategy
// cannot decode that, so a group that returns to it would get no assignment.
type bridge struct {
	sarama.BalanceStrategy
	static    []byte // Consumer.Group.Member.UserData
	assignors *assignors
}

// SupportedProtocols forwards an optional method, which embedding would hide
// from Sarama.
func (b bridge) SupportedProtocols() (list []sarama.RebalanceProtocol) {
	for _, p := range []sarama.RebalanceProtocol{sarama.RebalanceProtocolCooperative, sarama.RebalanceProtocolEager} {
		if balance.Supports(b.BalanceStrategy, p) {
			list = append(list, p)
		}
	}
	return list
}

// ownData returns the user data that the strategy itself provides, if any.
// Sarama prefers it to that of the last assignment, and that to the static
// data. The bridges keep this order.
func (b bridge) ownData(topics []string) (data []byte, ok bool) {
	provider, ok := b.BalanceStrategy.(sarama.SubscriptionUserDataBalanceStrategy)
	if !ok {
		return nil, false
	}

	data, err := provider.SubscriptionUserData(topics)
	if err != nil {
		sarama.Logger.Printf("strategy %q has no user data; sending the static data: %v\n", b.Name(), err)
	}
	return data, err == nil
}

// notify passes an assignment to the strategy, and tells the assignors that
// none of them is in effect.
func (b bridge) notify(a *sarama.ConsumerGroupMemberAssignment, generation int32) {
	b.assignors.assigned(nil, a, false)
	if notified, ok := b.BalanceStrategy.(sarama.OnAssignmentBalanceStrategy); ok {
		notified.OnAssignment(a, generation)
	}
}

// A memberBridge is the bridge of one member.
type memberBridge struct {
	bridge
	offers   *offers
	received []byte // from the strategy's last assignment
}

func (b *memberBridge) SubscriptionUserData(topics []string) ([]byte, error) {
	if data, ok := b.ownData(topics); ok {
		return data, nil
	}
	if b.received != nil {
		return b.received, nil
	}
	return b.static, nil
}

func (b *memberBridge) OnAssignment(a *sarama.ConsumerGroupMemberAssignment, generation int32) {
	b.received = a.UserData
	b.offers.synced(generation)
	b.notify(a, generation)
}

// A sharedBridge is the bridge of all members of an attachment.
type sharedBridge struct {
	bridge
	attachment *Attachment
}

// SubscriptionUserData precedes each join. Sarama does not say which member is
// joining, so it looks for the last assignment by the topics. If several
// members match, it leaves the choice to Sarama; see [errEcho].
func (b sharedBridge) SubscriptionUserData(topics []string) ([]byte, error) {
	if data, ok := b.ownData(topics); ok {
		return data, nil
	}

	switch last := b.attachment.roster.last(b.Name(), topics); {
	case len(last) == 0 || last[0].userData == nil:
		return b.static, nil
	case len(last) == 1:
		return last[0].userData, nil
	}
	return nil, errEcho
}

func (b sharedBridge) OnAssignment(a *sarama.ConsumerGroupMemberAssignment, generation int32) {
	b.attachment.synced(newReceipt(b.Name(), a, generation))
	b.notify(a, generation)
}

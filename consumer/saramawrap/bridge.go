package saramawrap

import (
	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
)

// A bridge keeps a configured strategy's user data apart. Sarama would send it
// the data of an assignor's assignment. Its sticky strategy cannot decode that,
// so a group that returns to it would get no assignment.
type bridge struct {
	sarama.BalanceStrategy
	static []byte // Consumer.Group.Member.UserData
	beside *assignors
}

func (b bridge) SupportedProtocols() (list []sarama.RebalanceProtocol) {
	for _, p := range []sarama.RebalanceProtocol{sarama.RebalanceProtocolCooperative, sarama.RebalanceProtocolEager} {
		if balance.Supports(b.BalanceStrategy, p) {
			list = append(list, p)
		}
	}
	return list
}

// ownData returns the user data that the strategy itself provides, if any.
// Sarama prefers it to that of the last assignment, and that to the static.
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

func (b bridge) notify(a *sarama.ConsumerGroupMemberAssignment, generation int32) {
	b.beside.assigned(nil, a, false)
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

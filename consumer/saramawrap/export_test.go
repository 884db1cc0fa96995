package saramawrap

import (
	"context"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/wait"
)

// SetFailover changes how long a wrapped group waits for a new coordinator.
func SetFailover(wrapped sarama.ConsumerGroup, d time.Duration) { wrapped.(*group).failover = d }

// StartRelay returns the claim that a member with signals gives its handler.
func StartRelay(ctx context.Context, claim sarama.ConsumerGroupClaim) sarama.ConsumerGroupClaim {
	return startRelay(ctx, claim, nil)
}

// OpenClaimEarly gives a running session a claim, as a Sarama would that calls
// its client too late or never. It returns the error that ends the session.
func OpenClaimEarly(wrapped sarama.ConsumerGroup, claim sarama.ConsumerGroupClaim, asksLate bool) error {
	var m *moves
	wait.Until(context.Background(), func() bool {
		m = wrapped.(*group).offers.moves.Load()
		return m != nil
	})
	m.synced(map[string][]int32{claim.Topic(): {claim.Partition()}}, 1)
	if asksLate {
		m.hooks.session.raw = claiming{m.hooks.session.raw, claim}
		m.admit(partitionOf(claim))
	}

	_ = m.hooks.ConsumeClaim(nil, claim)
	if failure := m.hooks.failure.Load(); failure != nil {
		return *failure
	}
	return nil
}

// A claiming session has one claim.
type claiming struct {
	sarama.ConsumerGroupSession
	claim sarama.ConsumerGroupClaim
}

func (s claiming) Claims() map[string][]int32 {
	return map[string][]int32{s.claim.Topic(): {s.claim.Partition()}}
}

// CoordinatorOf returns a running group's own connection to its coordinator.
func CoordinatorOf(wrapped sarama.ConsumerGroup) *sarama.Broker {
	b := wrapped.(*group).brokers
	coordinator, _ := b.client.Coordinator(b.group)
	return coordinator
}

package saramawrap

import (
	"context"
	"time"

	"github.com/IBM/sarama"
)

// SetFailover changes how long a wrapped group waits for a new coordinator.
func SetFailover(wrapped sarama.ConsumerGroup, d time.Duration) { wrapped.(*group).failover = d }

// StartRelay returns the claim that a member with signals gives its handler.
func StartRelay(ctx context.Context, claim sarama.ConsumerGroupClaim) sarama.ConsumerGroupClaim {
	return startRelay(ctx, claim)
}

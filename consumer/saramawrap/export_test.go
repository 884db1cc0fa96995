package saramawrap

import (
	"time"

	"github.com/IBM/sarama"
)

// SetFailover changes how long a wrapped group waits for a new coordinator.
func SetFailover(wrapped sarama.ConsumerGroup, d time.Duration) { wrapped.(*group).failover = d }

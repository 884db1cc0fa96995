package saramawrap

import (
	"context"
	"errors"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// defaultFailover is how long a member waits for a new coordinator. Kafka replaces
// a killed broker after about 9 s, and keeps the members of its groups.
const defaultFailover = 15 * time.Second

// A proof says until when the member surely owns its partitions.
type proof struct {
	deadline time.Time
	expiry   time.Time // of the member's session, if no more heartbeats arrive
}

// confirm returns a proof of ownership, or why the member may have lost its
// partitions. ctx is that of Consume, and running ends at a shutdown.
func (o *ownership) confirm(ctx, running context.Context) (proof, error) {
	cause := context.Cause(o.session.Context())
	cancelled := errors.Is(cause, context.Cause(ctx)) // the caller's cause can be any error
	if !cancelled && lossReason(cause) != callbacks.LossFailed {
		return proof{}, cause // the coordinator has said so
	}

	// Sarama keeps only the first cause. The member may have been removed since, as
	// after a slow claim or a frozen process, so ask the coordinator.
	asked, waited, err := o.askCoordinator(running)
	var p proof
	switch {
	case err == nil:
		p.deadline = asked.Add(o.timeout())
	case errors.Is(err, sarama.ErrRebalanceInProgress):
		// The heartbeat that brought the news may have waited behind a fetch.
		endedAt := <-o.endedAt
		p.deadline = endedAt.Add(max(o.timeout()-o.config.Consumer.MaxWaitTime, o.timeout()/2))
	default:
		return proof{}, err
	}

	// Sarama gives up its heartbeats if the coordinator is unavailable.
	p.expiry = asked.Add(o.config.Consumer.Group.Session.Timeout)
	beating := !waited && (cancelled || isOrderly(cause))
	if !beating && p.expiry.Before(p.deadline) {
		p.deadline = p.expiry
	}
	return p, nil
}

// askCoordinator returns the response to a heartbeat, and when that was sent. It
// waits for a failover unless the member is shutting down.
func (o *ownership) askCoordinator(running context.Context) (asked time.Time, waited bool, err error) {
	ctx, cancel := context.WithTimeout(running, o.failover)
	defer cancel()

	first := strategy.TopicPartition{Topic: o.partitions[0].Topic, Partition: o.partitions[0].Partitions[0]}
	attempts := 0
	err = o.persist(ctx, "confirming ownership", isUnavailable, func(ctx context.Context) (err error) {
		attempts++
		asked, err = o.brokers.confirm(ctx, o.event(), first)
		return err
	})
	return asked, attempts > 1, err
}

// isOrderly reports whether Sarama ends a session with this cause while its
// heartbeats go on. Close and a failed Setup give context.Canceled.
func isOrderly(cause error) bool {
	return errors.Is(cause, context.Canceled) || errors.Is(cause, sarama.ErrRebalanceInProgress) ||
		errors.Is(cause, sarama.ErrSessionPartitionCountChanged) ||
		errors.Is(cause, sarama.ErrSessionConsumeClaimExited)
}

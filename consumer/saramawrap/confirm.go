package saramawrap

import (
	"context"
	"errors"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// defaultFailover is how long a member waits for a new coordinator. Kafka
// replaces a killed broker after about 9 s, and keeps the members of its
// groups.
const defaultFailover = 15 * time.Second

// A confirmation says until when the member surely owns its partitions.
type confirmation struct {
	deadline time.Time // for OnRevoke; the group may go on without the member afterwards
	expiry   time.Time // of the membership, if no more heartbeats arrive
}

// confirm finds out whether the member still owns its partitions after its
// session has ended. An error says why it may have lost them. ctx is that of
// Consume, and running ends at a shutdown.
func (o *ownership) confirm(ctx, running context.Context) (confirmation, error) {
	// If the coordinator has ended the session with a loss, there is no need to
	// ask. But the caller may cancel with any cause, even one of those errors.
	cause := context.Cause(o.session.Context())
	cancelled := errors.Is(cause, context.Cause(ctx))
	if !cancelled && lossReason(cause) != callbacks.LossFailed {
		return confirmation{}, cause
	}

	// Sarama keeps only the first cause. The member may have been removed
	// since, as after a slow claim or a frozen process, so ask the coordinator.
	asked, waited, err := o.askCoordinator(running)
	var confirmed confirmation
	switch {
	case err == nil:
		// No rebalance had begun, so the whole timeout is left.
		confirmed.deadline = asked.Add(o.timeout())
	case errors.Is(err, sarama.ErrRebalanceInProgress):
		// The rebalance's time has been running since the session ended, at
		// least. The heartbeat that reported it may also have waited behind a
		// fetch on the same connection, for up to MaxWaitTime.
		endedAt := <-o.endedAt
		confirmed.deadline = endedAt.Add(max(o.timeout()-o.config.Consumer.MaxWaitTime, o.timeout()/2))
	default:
		return confirmation{}, err
	}

	// Sarama gives up its heartbeats if the coordinator is unavailable. Unless
	// they surely go on, OnRevoke gets no more than the session timeout.
	confirmed.expiry = asked.Add(o.config.Consumer.Group.Session.Timeout)
	heartbeatsGoOn := !waited && (cancelled || isOrderly(cause))
	if !heartbeatsGoOn && confirmed.expiry.Before(confirmed.deadline) {
		confirmed.deadline = confirmed.expiry
	}
	return confirmed, nil
}

// askCoordinator returns the error of a heartbeat, and when that was sent.
// While the coordinator is unavailable, it retries for the time of a failover,
// unless the member is shutting down. waited reports that it has retried.
func (o *ownership) askCoordinator(running context.Context) (asked time.Time, waited bool, err error) {
	ctx, cancel := context.WithTimeout(running, o.failover)
	defer cancel()

	first := strategy.TopicPartition{Topic: o.partitions[0].Topic, Partition: o.partitions[0].Partitions[0]}
	attempts := 0
	err = o.retryWhile(ctx, "confirming ownership", isUnavailable, func(ctx context.Context) (err error) {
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

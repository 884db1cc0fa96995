package saramawrap

import (
	"context"
	"errors"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/wait"
)

var errNoHeartbeat = errors.New("no heartbeat has succeeded for the session timeout")

// keepAlive sends heartbeats while ctx lasts, to keep the member in the group
// during OnRevoke. Sarama's heartbeats may have stopped since its session
// ended, and it does not say so.
//
// keepAlive calls lose once another member may own the partitions. That is at
// the expiry, which each successful heartbeat defers, or when the coordinator
// reports a loss. After any other failure, it tries again.
func (o *ownership) keepAlive(ctx context.Context, expiry time.Time, lose context.CancelCauseFunc) {
	settings := &o.config.Consumer.Group

	// A timer of its own fires even while a heartbeat hangs.
	expiring := time.AfterFunc(time.Until(expiry), func() { lose(errNoHeartbeat) })
	defer expiring.Stop()

	for wait.Sleep(ctx, settings.Heartbeat.Interval) {
		asked, err := ask(ctx, o.brokers, func(coordinator *sarama.Broker) (time.Time, error) {
			asked := time.Now()
			return asked, o.brokers.heartbeat(coordinator, o.event())
		})
		switch {
		case err == nil, errors.Is(err, sarama.ErrRebalanceInProgress):
			// The coordinator renews the session during a rebalance too. Count
			// from the sending, as the response may have been delayed.
			expiring.Reset(time.Until(asked.Add(settings.Session.Timeout)))
		case lossReason(err) != callbacks.LossFailed:
			lose(err)
		}
	}
}

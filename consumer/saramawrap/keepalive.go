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

// keepAlive sends heartbeats while ctx lasts. Sarama's may have stopped since
// its session ended, and it does not say so. keepAlive calls lose once another
// member may own the partitions: at the expiry, unless a heartbeat defers it.
func (o *ownership) keepAlive(ctx context.Context, expiry time.Time, lose context.CancelCauseFunc) {
	settings := &o.config.Consumer.Group
	expiring := time.AfterFunc(time.Until(expiry), func() { lose(errNoHeartbeat) })
	defer expiring.Stop()

	for wait.Sleep(ctx, settings.Heartbeat.Interval) {
		asked, err := ask(ctx, o.brokers, func(coordinator *sarama.Broker) (time.Time, error) {
			asked := time.Now()
			return asked, o.brokers.heartbeat(coordinator, o.event())
		})
		switch {
		case err == nil, errors.Is(err, sarama.ErrRebalanceInProgress):
			expiring.Reset(time.Until(asked.Add(settings.Session.Timeout)))
		case lossReason(err) != callbacks.LossFailed:
			lose(err)
		}
	}
}

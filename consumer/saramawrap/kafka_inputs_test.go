//go:build kafka

package saramawrap_test

import (
	"context"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/strategy"
)

// noticeTheBrokersAssignor lets a member with KIP-848 join, and leave again. Kafka
// converts only a group without user data, as that of plain cooperative-sticky.
func (r *kafkaRig) noticeTheBrokersAssignor() {
	s, member := r.measured(cooperatively(with(cooperativeSticky)))
	a := r.start("a", s)
	r.settle(a)
	member.await("assignor_replaced 0")

	c, err := consumer.New(consumer.Config{
		Brokers: r.addrs, Group: r.name, Topics: []string{r.name}, GroupProtocol: consumer.GroupProtocolConsumer,
	})
	r.must(err)
	other := membertest.New(r.T, "other")
	other.Go(func(ctx context.Context) error {
		return c.Run(ctx, func(context.Context, *consumer.Message) error { return nil })
	})
	member.await("assignor_replaced 1")

	r.must(c.Close())
	r.must(other.Result())
	r.must(a.rejoin()) // the broker converts the group back without a rebalance
	member.await("assignor_replaced 0")
}

// measureLagAndRate relies on the rig's members not committing within a session.
func (r *kafkaRig) measureLagAndRate() {
	seen := newSpy(cooperativeSticky)
	s := with(strategy.WithSignals(seen, strategy.SignalLag, strategy.SignalRate))
	s.Signals.Interval = 200 * time.Millisecond
	r.settle(r.start("a", adjusted(s, func(c *sarama.Config) { c.Consumer.IsolationLevel = sarama.ReadCommitted })))

	embeddedtest.Eventually(r, "every partition has a lag and a rate", func() bool {
		signals := seen.last.Load().Topics[0].Signals
		values := slices.Concat(signals[strategy.SignalLag], signals[strategy.SignalRate])
		return len(values) == 2*r.partitions && slices.Min(values) > 0
	})
}

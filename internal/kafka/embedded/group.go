package embedded

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"
)

// heartbeat is the members' heartbeat interval. Groups become stable within a
// few intervals.
const heartbeat = 50 * time.Millisecond

// A Group is a consumer group to start. Its members join it as static members
// NAME-1, NAME-2 and so on.
type Group struct {
	Name     string
	Strategy func() sarama.BalanceStrategy // creates each member's assignor
	Members  int
	Topics   []string
	// Lag[n] is the group's lag on partition n of each topic. If the list is
	// shorter than the partition count, it repeats. An empty list means no lag.
	Lag []int64
}

// join starts a group's members and waits until all partitions are assigned and
// committed. The members run until their context ends. They process nothing,
// and only commit the offsets that give the configured lag.
func (c *Cluster) join(ctx, membersCtx context.Context, group Group) error {
	// A member that fails ends the wait below, with its error as the cause.
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)

	partitions := 0
	for _, topic := range group.Topics {
		all, err := c.client.Partitions(topic)
		if err != nil {
			return fmt.Errorf("group %s: %w", group.Name, err)
		}
		partitions += len(all)
	}

	for i := range group.Members {
		m := &member{cluster: c, group: group, name: fmt.Sprintf("%s-%d", group.Name, i+1)}
		if err := m.open(); err != nil {
			return fmt.Errorf("group %s: %w", group.Name, err)
		}
		c.members.Go(func() {
			err := m.run(membersCtx)
			fail(err)
		})
	}

	_, err := c.fake.WaitGroupInfo(ctx, group.Name, func(info *kfake.GroupInfo) bool {
		if info == nil {
			return false
		}
		commits := 0
		for _, topic := range info.Commits {
			commits += len(topic)
		}
		return info.State == "Stable" && len(info.Members) == group.Members &&
			info.NumAssigned() == partitions && commits == partitions
	})
	if err != nil {
		return fmt.Errorf("group %s: %w", group.Name, context.Cause(ctx))
	}
	return nil
}

// A member is one consumer of a sample group.
type member struct {
	cluster  *Cluster
	group    Group
	name     string
	consumer sarama.ConsumerGroup
}

func (m *member) open() error {
	conf := m.cluster.Config(m.name)
	conf.Net.ReadTimeout += conf.Consumer.Group.Rebalance.Timeout // a join waits for the other members
	conf.Consumer.Group.InstanceId = m.name
	conf.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{m.group.Strategy()}
	conf.Consumer.Group.Heartbeat.Interval = heartbeat
	conf.Consumer.Group.Rebalance.Retry.Backoff = heartbeat
	conf.Consumer.MaxWaitTime = heartbeat // a long poll would delay group requests on the same connection
	conf.Consumer.Offsets.AutoCommit.Enable = false
	conf.Consumer.Offsets.Initial = sarama.OffsetOldest

	var err error
	m.consumer, err = sarama.NewConsumerGroup(m.cluster.Addrs(), m.group.Name, conf)
	return err
}

// run keeps the member in the group until ctx ends.
func (m *member) run(ctx context.Context) error {
	defer func() { _ = m.consumer.Close() }() // ignore the error, as the cluster is shutting down too
	for ctx.Err() == nil {
		if err := m.consumer.Consume(ctx, m.group.Topics, m); err != nil && ctx.Err() == nil &&
			!errors.Is(err, sarama.ErrRebalanceInProgress) {
			return fmt.Errorf("%s: %w", m.name, err)
		}
	}
	return nil
}

// Setup is called when the member has been assigned partitions.
func (m *member) Setup(sarama.ConsumerGroupSession) error { return nil }

// Cleanup is called when the member's session ends.
func (m *member) Cleanup(sarama.ConsumerGroupSession) error { return nil }

// ConsumeClaim commits the offset that gives the configured lag, then blocks
// for as long as the member owns the partition.
func (m *member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	end := claim.HighWaterMarkOffset()
	if lags := m.group.Lag; len(lags) > 0 {
		end -= min(end, lags[int(claim.Partition())%len(lags)])
	}
	session.MarkOffset(claim.Topic(), claim.Partition(), end, "")

	retry := time.NewTimer(heartbeat)
	defer retry.Stop()
	session.Commit()
	for wait := heartbeat; ; {
		select {
		case <-session.Context().Done():
			return nil
		case _, ok := <-claim.Messages():
			if !ok { // the partition goes to another member
				return nil
			}
		case <-retry.C:
			session.Commit() // Commit can fail silently, as in a rebalance. Repeating it after a success does nothing.
			wait *= 2
			retry.Reset(wait)
		}
	}
}

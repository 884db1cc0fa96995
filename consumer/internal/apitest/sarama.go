package apitest

import (
	"cmp"
	"context"
	"errors"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/strategy"
)

// NewSaramaGroup returns a group of package saramagroup whose member has the
// settings of cfg, apart from Failure. It changes cfg.Sarama to match cfg.Start.
func NewSaramaGroup(cfg consumer.Config) (saramagroup.Group, error) {
	conf := cfg.Sarama
	conf.Consumer.Offsets.Initial = sarama.OffsetOldest
	if cfg.Start.From == callbacks.FromLatest {
		conf.Consumer.Offsets.Initial = sarama.OffsetNewest
	}

	// A refresh in the background could wait for a mutex of Sarama's client,
	// which stops virtual time.
	conf.Metadata.Full = false
	conf.Metadata.RefreshFrequency = 0

	configure := func(c *consumer.Config) {
		translated := c.Sarama
		*c = cfg
		c.Sarama = translated
		c.Brokers = nil
		c.Topics = nil
		c.Failure = consumer.FailurePolicy{}
	}
	options := saramagroup.Options{HandOver: true, GroupProtocol: cfg.GroupProtocol, Configure: configure}
	group, err := options.NewConsumerGroup(cfg.Brokers, cfg.Group, conf)
	if err != nil {
		return nil, err
	}
	return group.(saramagroup.Group), nil
}

// Consume is the loop of a Sarama program. It closes the group when ctx ends or
// a session fails.
func Consume(ctx context.Context, group sarama.ConsumerGroup, topics []string, h sarama.ConsumerGroupHandler) error {
	var err error
	for err == nil && ctx.Err() == nil {
		err = group.Consume(ctx, topics, h)
	}
	if errors.Is(err, sarama.ErrClosedConsumerGroup) {
		return nil // a second Close would wait for a mutex
	}
	if errors.Is(err, context.Canceled) {
		err = nil
	}
	return errors.Join(err, group.Close())
}

// A SaramaApp is a Sarama program on package saramagroup. It records its calls,
// and marks every record.
type SaramaApp struct {
	saramagroup.Group
	*membertest.Member
}

// StartSarama runs a SaramaApp until the test ends.
func StartSarama(t *testing.T, name string, cfg consumer.Config) *SaramaApp {
	t.Helper()
	cfg.Sarama = cmp.Or(cfg.Sarama, embeddedtest.ConfigFor(cfg.Brokers))
	m := membertest.New(t, name)
	group, err := NewSaramaGroup(m.Watch(cfg))
	if err != nil {
		t.Fatal(err)
	}

	a := &SaramaApp{Group: group, Member: m}
	a.Start(func(ctx context.Context) error { return Consume(ctx, group, cfg.Topics, a) })
	return a
}

// Setup notes how many partitions the session claims.
func (a *SaramaApp) Setup(s sarama.ConsumerGroupSession) error {
	a.Notef("setup %d", strategy.Count(partitionlist.FromMap(s.Claims())))
	return nil
}

// Cleanup implements [sarama.ConsumerGroupHandler].
func (*SaramaApp) Cleanup(sarama.ConsumerGroupSession) error { return nil }

// ConsumeClaim notes the claim's initial offset and its records.
func (a *SaramaApp) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	a.Notef("claim %s-%d from %d", c.Topic(), c.Partition(), c.InitialOffset())
	for r := range c.Messages() {
		s.MarkMessage(r, "")
		a.NoteRecord(r.Topic, r.Partition, r.Offset)
	}
	return nil
}

// A ClaimFunc is a Sarama handler that calls a function for each record.
type ClaimFunc func(context.Context) error

// Setup implements [sarama.ConsumerGroupHandler].
func (ClaimFunc) Setup(sarama.ConsumerGroupSession) error { return nil }

// Cleanup implements [sarama.ConsumerGroupHandler].
func (ClaimFunc) Cleanup(sarama.ConsumerGroupSession) error { return nil }

// ConsumeClaim implements [sarama.ConsumerGroupHandler].
func (f ClaimFunc) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		// Ignore the session's cancellation, which every revocation causes.
		if err := f(context.WithoutCancel(s.Context())); err != nil {
			return err
		}
		s.MarkMessage(m, "")
	}
	return nil
}

// SubscriptionUserData returns the user data that a Sarama strategy would send.
func SubscriptionUserData(t *testing.T, s sarama.BalanceStrategy, topics ...string) []byte {
	t.Helper()
	data, err := s.(sarama.SubscriptionUserDataBalanceStrategy).SubscriptionUserData(topics)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

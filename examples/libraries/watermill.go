package libraries

import (
	"errors"

	"github.com/IBM/sarama"
	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"

	"github.com/assignkit/assignkit/consumer/saramawrap"
)

// NewSubscriber replaces kafka.NewSubscriber. Call stop in place of its Close.
func NewSubscriber(
	options saramawrap.Options, config kafka.SubscriberConfig, logger watermill.LoggerAdapter,
) (subscriber *kafka.Subscriber, stop func() error, err error) {
	if config.OverwriteSaramaConfig == nil {
		config.OverwriteSaramaConfig = kafka.DefaultSaramaSubscriberConfig()
	}
	attachment, err := options.Attach(config.Brokers, config.ConsumerGroup, config.OverwriteSaramaConfig)
	if err != nil {
		return nil, nil, err
	}

	if config.Tracer == nil && config.OTELEnabled { //nolint:staticcheck // deprecated, but still honoured
		config.Tracer = kafka.NewOTELSaramaTracer()
	}
	config.Tracer = tracer{SaramaTracer: config.Tracer, attachment: attachment}
	subscriber, err = kafka.NewSubscriber(config, logger)
	if err != nil {
		return nil, nil, errors.Join(err, attachment.Close())
	}
	return subscriber, func() error { return errors.Join(subscriber.Close(), attachment.Close()) }, nil
}

// A tracer is Watermill's hook for its handler. In a group, a subscriber calls
// no other method of it.
type tracer struct {
	kafka.SaramaTracer // the service's own, or nil
	attachment         *saramawrap.Attachment
}

func (t tracer) WrapConsumerGroupHandler(handler sarama.ConsumerGroupHandler) sarama.ConsumerGroupHandler {
	if t.SaramaTracer != nil {
		handler = t.SaramaTracer.WrapConsumerGroupHandler(handler)
	}
	return t.attachment.Wrap(handler)
}

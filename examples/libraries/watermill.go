package libraries

import (
	"errors"
	"sync"

	"github.com/IBM/sarama"
	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/assignkit/assignkit/consumer/saramawrap"
)

// NewSubscriber replaces kafka.NewSubscriber. Call stop in place of its Close,
// and add the gate's Middleware to the router's handlers.
func NewSubscriber(
	options saramawrap.Options, gate *Gate, config kafka.SubscriberConfig, logger watermill.LoggerAdapter,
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
	config.Tracer = tracer{SaramaTracer: config.Tracer, attachment: attachment, gate: gate}
	subscriber, err = kafka.NewSubscriber(config, logger)
	if err != nil {
		return nil, nil, errors.Join(err, attachment.Close())
	}
	return subscriber, func() error { return errors.Join(attachment.Close(), subscriber.Close()) }, nil
}

// A tracer lets us wrap Watermill's handler. It needs only one method, because
// a subscriber in a group calls none of the others.
type tracer struct {
	kafka.SaramaTracer // the service's own, or nil
	attachment         *saramawrap.Attachment
	gate               *Gate
}

func (t tracer) WrapConsumerGroupHandler(handler sarama.ConsumerGroupHandler) sarama.ConsumerGroupHandler {
	if t.SaramaTracer != nil {
		handler = t.SaramaTracer.WrapConsumerGroupHandler(handler)
	}
	return t.attachment.Wrap(gated{handler, t.gate})
}

// A Gate keeps handlers from running after their session. At Close, Watermill
// ends a session without waiting for them.
type Gate struct{ running sync.RWMutex }

// Middleware makes OnRevoke wait for a handler.
func (g *Gate) Middleware(next message.HandlerFunc) message.HandlerFunc {
	return func(m *message.Message) ([]*message.Message, error) {
		g.running.RLock()
		defer g.running.RUnlock()
		if err := m.Context().Err(); err != nil {
			return nil, err // the next owner gets the message
		}
		return next(m)
	}
}

type gated struct {
	sarama.ConsumerGroupHandler
	gate *Gate
}

func (h gated) Cleanup(session sarama.ConsumerGroupSession) error {
	h.gate.running.Lock()
	defer h.gate.running.Unlock()
	return h.ConsumerGroupHandler.Cleanup(session)
}

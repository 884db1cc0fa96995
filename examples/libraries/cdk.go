package libraries

import (
	"context"
	"errors"

	"github.com/IBM/sarama"
	"gocloud.dev/pubsub"
	"gocloud.dev/pubsub/kafkapubsub"

	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/strategy"
)

// OpenSubscription replaces kafkapubsub.OpenSubscription. Call stop in place of
// its Shutdown.
func OpenSubscription(
	assignor strategy.Assignor, brokers []string, config *sarama.Config, group string, topics []string,
) (subscription *pubsub.Subscription, stop func(context.Context) error, err error) {
	options := saramawrap.Options{Assignors: []strategy.Assignor{assignor}}
	attachment, err := options.Attach(brokers, group, config)
	if err != nil {
		return nil, nil, err
	}

	subscription, err = kafkapubsub.OpenSubscription(brokers, config, group, topics, nil)
	if err != nil {
		return nil, nil, errors.Join(err, attachment.Close())
	}
	stop = func(ctx context.Context) error { return errors.Join(subscription.Shutdown(ctx), attachment.Close()) }
	return subscription, stop, nil
}

// Package dropin lets saramagroup switch a consumer to Sarama's rules, which
// the public API of package consumer does not offer.
package dropin

// Mark takes a *consumer.Config, and makes it follow Sarama in two ways:
//
//   - It accepts every broker list and Version that Sarama's consumer group
//     accepts, and ApiVersionsRequest may be off.
//   - Its requests follow transport.Pin.LikeSarama.
//
// Package consumer sets Mark when it is initialised.
var Mark func(config any)

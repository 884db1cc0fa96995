package dropin

import "github.com/IBM/sarama"

// Mark takes a *consumer.Config, and switches it to Sarama's rules, which the
// public API of package consumer does not offer:
//
//   - It accepts every broker list and Version that Sarama's consumer group
//     accepts, and ApiVersionsRequest may be off.
//   - Its parts get switches such as transport.Pin.LenientVersions and
//     membership.Config.SingleAttempt, which member.go of package consumer sets.
//
// Package consumer sets Mark when it is initialised.
var Mark func(config any)

// Provided passes a member's sessions to consumer.SaramaHandler, in place of a
// handler.
type Provided struct {
	sarama.ConsumerGroupHandler // always nil; embedded only to satisfy the interface
	Sessions                    *Sessions
}

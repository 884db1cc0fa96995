package saramawrap

import (
	"context"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
)

// A relayedClaim closes its channel as soon as the session ends. Sarama's claim
// first delivers its buffer, which is full in a backlog. A handler that only
// ranges over the channel could then outlast the rebalance timeout. A lag rule
// would answer the resulting backlog with one rebalance after another.
type relayedClaim struct {
	sarama.ConsumerGroupClaim
	// messages has no buffer. Taking records back from a buffer would race with
	// the handler, which could then mark a record after a gap.
	messages chan *sarama.ConsumerMessage
}

func (c relayedClaim) Messages() <-chan *sarama.ConsumerMessage { return c.messages }

// handle runs the handler's ConsumeClaim. A relay costs time for each record,
// so the handler gets Sarama's own claim unless an assignor uses signals.
func (all *assignors) handle(
	handler sarama.ConsumerGroupHandler, session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim,
) error {
	if !slices.ContainsFunc(all.list, func(s *balance.Strategy) bool { return len(s.Host.Signals(nil)) > 0 }) {
		return handler.ConsumeClaim(session, claim)
	}

	// A cooperative session outlasts its claims, so the handler's return must
	// stop the relay too.
	ctx, cancel := context.WithCancel(session.Context())
	defer cancel()
	relayed := relayedClaim{claim, make(chan *sarama.ConsumerMessage)}
	go func() {
		defer close(relayed.messages)
		for m := range claim.Messages() {
			// If both cases were ready, the select would choose at random.
			if ctx.Err() != nil {
				return
			}
			select {
			case relayed.messages <- m:
			case <-ctx.Done():
				return
			}
		}
	}()
	return handler.ConsumeClaim(session, relayed)
}

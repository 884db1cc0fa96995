package saramawrap

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
)

// When a session ends, Sarama's claim first delivers its buffer, which is full
// in a backlog. A slow handler that only ranges over the channel then outlasts
// the rebalance timeout, and a lag rule asks for one rebalance after another. A
// revoked claim does the same, and its handler has no context to watch.
//
// Records cannot be taken back from a channel, because the handler could
// receive a later one meanwhile, and mark it. Nor can the channel do without a
// buffer, from which handlers collect their batches. So a relay has a channel
// of its own, and keeps only about twice as many records in it as the handler
// takes at a time.

const (
	// relayTick is how soon a relay looks again at a handler that is behind.
	relayTick = 10 * time.Millisecond
	// leastRelayed keeps a record ready for the handler between two looks.
	leastRelayed = 2
)

// handle runs the handler's ConsumeClaim. ctx ends with the claim. A relay costs
// time for each record, so the handler gets Sarama's own claim unless an assignor
// uses signals, or a cooperative group has callbacks.
func (all *assignors) handle(
	ctx context.Context, handler sarama.ConsumerGroupHandler, session sarama.ConsumerGroupSession,
	claim sarama.ConsumerGroupClaim,
) error {
	usesSignals := func(s *balance.Strategy) bool { return len(s.Host.Signals(nil)) > 0 }
	if !all.relays && !slices.ContainsFunc(all.list, usesSignals) {
		return handler.ConsumeClaim(session, claim)
	}

	// The handler may return by itself, which must stop the relay too.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return handler.ConsumeClaim(session, startRelay(ctx, claim))
}

// A relay is a claim that passes on the records of Sarama's claim, until ctx
// ends.
type relay struct {
	sarama.ConsumerGroupClaim
	ctx      context.Context
	messages chan *sarama.ConsumerMessage
	closing  func() chan *sarama.ConsumerMessage // returns one channel, which closes soon after the first call

	// Only the relay's goroutine uses these fields.
	limit int // of the records in messages
	timer *time.Timer
}

func startRelay(ctx context.Context, claim sarama.ConsumerGroupClaim) *relay {
	r := &relay{
		ConsumerGroupClaim: claim, ctx: ctx, limit: leastRelayed, timer: time.NewTimer(relayTick),
		messages: make(chan *sarama.ConsumerMessage, max(leastRelayed, cap(claim.Messages()))),
		closing: sync.OnceValue(func() chan *sarama.ConsumerMessage {
			closing := make(chan *sarama.ConsumerMessage)
			time.AfterFunc(5*relayTick, func() { close(closing) })
			return closing
		}),
	}
	go func() {
		defer close(r.messages)
		for m := range claim.Messages() {
			if !r.pass(m) {
				return
			}
		}
	}()
	return r
}

// Messages returns the claim's channel. After a session's last record, it returns
// one that closes a little later. A select that does not test for a closed channel
// then finds the session's end, and not a nil record.
func (r *relay) Messages() <-chan *sarama.ConsumerMessage {
	if r.ctx.Err() == nil || len(r.messages) > 0 || errors.Is(context.Cause(r.ctx), errRevoked) {
		return r.messages
	}
	return r.closing()
}

// pass sends a record once there is room, and adapts the limit while it waits.
// It reports false if ctx ends first. It looks less often the longer it waits,
// because hundreds of slow claims would otherwise keep a processor busy.
func (r *relay) pass(m *sarama.ConsumerMessage) bool {
	for tick := relayTick; r.ctx.Err() == nil; {
		waiting := len(r.messages)
		if waiting < r.limit {
			r.messages <- m
			return true
		}

		// A fast handler must not wait for the next tick.
		var full chan<- *sarama.ConsumerMessage
		if r.limit == cap(r.messages) {
			full = r.messages
		}
		r.timer.Reset(tick)
		select {
		case full <- m:
			return true
		case <-r.timer.C:
		}

		// A handler that has taken nothing may be slow, or busy with a batch.
		// Stop sending blindly, so that its next take shows which.
		r.limit = min(r.limit, cap(r.messages)-1)
		tick = min(tick*3/2, 10*relayTick)
		if taken := waiting - len(r.messages); taken > 0 {
			r.limit = min(max(2*taken, r.limit/2), cap(r.messages))
			tick = relayTick // in a longer one, several single takes would pass for a batch
		}
	}
	return false
}

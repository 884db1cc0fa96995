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
// of its own, and keeps about twice as many records in it as the handler takes
// in one tick, or in one batch. If those would fill the channel, the relay does
// no pacing at all, and blocks on the channel as Sarama does.

const (
	// relayTick is how soon a relay looks again at a handler that is behind.
	// A longer tick would need more records in the channel, which a handler must
	// work off even if it has just become slow.
	relayTick = 10 * time.Millisecond
	// leastRelayed keeps a record ready for the handler between two looks.
	leastRelayed = 2
)

// handle runs the handler's ConsumeClaim. ctx ends with the claim. Unless resumed
// is nil, the handler gets no record until that channel is closed. A relay costs
// time for each record, so the handler gets Sarama's own claim unless it is
// paused, an assignor uses signals, or a cooperative group has callbacks.
func (m *member) handle(
	ctx context.Context, handler sarama.ConsumerGroupHandler, session sarama.ConsumerGroupSession,
	claim sarama.ConsumerGroupClaim, resumed <-chan struct{},
) error {
	messages := claim.Messages()
	usesSignals := func(s *balance.Strategy) bool { return len(s.Host.Signals(nil)) > 0 }
	if resumed != nil || m.offered.relays || slices.ContainsFunc(m.offered.list, usesSignals) {
		// The handler may return by itself, which must stop the relay too.
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		r := startRelay(ctx, claim, resumed)
		claim, messages = r, r.messages
	}

	m.reading.Store(messages, true)
	defer m.reading.Delete(messages)
	return handler.ConsumeClaim(session, claim)
}

// workLeft returns how many claims the handler is reading, plus the records that
// wait in their channels. Once the session has ended, that falls with progress.
func (m *member) workLeft() (n int) {
	for messages := range m.reading.Range {
		n += 1 + len(messages.(<-chan *sarama.ConsumerMessage))
	}
	return n
}

// A relay is a claim that passes on the records of Sarama's claim, until ctx
// ends.
type relay struct {
	sarama.ConsumerGroupClaim
	ctx      context.Context
	messages chan *sarama.ConsumerMessage
	closing  func() chan *sarama.ConsumerMessage // returns one channel, which closes soon after the first call

	// Only the relay's goroutine uses these fields.
	limit      int           // of the records in messages
	taken      int           // by the handler, since the last count
	waited     time.Duration // for the handler, since the last count
	lastWaited time.Duration // between the last two counts
}

func startRelay(ctx context.Context, claim sarama.ConsumerGroupClaim, resumed <-chan struct{}) *relay {
	r := &relay{
		ConsumerGroupClaim: claim, ctx: ctx, limit: leastRelayed,
		messages: make(chan *sarama.ConsumerMessage, max(leastRelayed, cap(claim.Messages()))),
		closing: sync.OnceValue(func() chan *sarama.ConsumerMessage {
			closing := make(chan *sarama.ConsumerMessage)
			time.AfterFunc(5*relayTick, func() { close(closing) })
			return closing
		}),
	}
	go func() {
		defer close(r.messages)
		if resumed != nil {
			select {
			case <-resumed:
			case <-ctx.Done():
			}
		}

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

// pass sends a record once there is room. It reports false if ctx ends first.
func (r *relay) pass(m *sarama.ConsumerMessage) bool {
	// A channel cannot signal that it has fallen below the limit, so the relay
	// looks. It looks less often if it waits long twice in a row, because
	// hundreds of slow claims would otherwise keep a processor busy. After one
	// long write, the handler may soon need more than the channel has.
	for r.ctx.Err() == nil {
		waiting, unpaced := len(r.messages), r.limit >= cap(r.messages)
		if unpaced {
			r.taken++ // each record takes the place of another
		}

		switch {
		case waiting < min(r.limit, cap(r.messages)):
			r.messages <- m
			return true
		case unpaced:
			return r.block(m)
		}

		tick := min(max(relayTick, min(r.waited, r.lastWaited)/10), 10*relayTick)
		time.Sleep(tick)
		r.taken += waiting - len(r.messages)
		r.adapt(tick)
	}
	return false
}

// block sends a record into the full channel.
func (r *relay) block(m *sarama.ConsumerMessage) bool {
	began := time.Now()
	select {
	case r.messages <- m:
		r.adapt(time.Since(began))
		return true
	case <-r.ctx.Done():
		return false
	}
}

// adapt follows each wait, and sets the limit once the waits add up to a tick.
// It also needs a record to be taken, so that a long write does not make the
// next batch smaller. The limit falls slowly, and from above the channel's
// capacity, so that a few small batches do not hold up the next large one.
func (r *relay) adapt(waited time.Duration) {
	r.waited += waited
	if r.waited >= relayTick && r.taken > 0 {
		r.limit = min(max(2*r.taken, r.limit*15/16), 2*cap(r.messages))
		r.lastWaited = r.waited
		r.taken, r.waited = 0, 0
	}
}

package dropin

import (
	"context"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/wait"
)

// A claim's channel must suit two kinds of handlers when the claim ends. A
// range loop returns only once the channel is empty and closed, so a slow loop
// must not get the whole buffer. A select without ok reads nil from a closed
// channel, so it must find the session's context ended first.
const (
	// drainTime is how long a handler may read on before the remaining records
	// are taken back. It also limits the wait for the last record's mark.
	drainTime = 100 * time.Millisecond
	// quietTime is how long nobody may receive before records are taken back.
	quietTime = 5 * time.Millisecond

	// A select gets these times to see the ended context before the channel is
	// closed.
	afterLastMark = time.Millisecond
	afterTakeBack = 250 * time.Millisecond
	afterMessages = 50 * time.Millisecond
)

// Messages returns the claim's channel. Once the claim has ended and has no
// records left, it returns a channel that is not closed just yet.
func (c *claim) Messages() <-chan *sarama.ConsumerMessage {
	if c.ctx.Err() != nil && c.buffer.empty() {
		return c.lingering()
	}
	return c.buffer.messages
}

func closingSoon() <-chan *sarama.ConsumerMessage {
	messages := make(chan *sarama.ConsumerMessage)
	time.AfterFunc(afterMessages, func() { close(messages) })
	return messages
}

// stopSending waits until the claim has ended, and no send is under way.
func (c *claim) stopSending() {
	<-c.ctx.Done()
	c.session.parent.applyPause(c.feed)
	c.feed.sending.Lock()
	defer c.feed.sending.Unlock()
	c.slowAfter.Store(new(time.Now().Add(drainTime)))
}

// closeMessages closes the channel once the handler has finished the records in
// it, or when ctx ends.
func (c *claim) closeMessages(ctx context.Context) {
	defer c.buffer.close()
	wait.Until(ctx, c.buffer.empty)
	if c.buffer.removed.Load() > 0 {
		wait.Sleep(ctx, afterTakeBack)
		return
	}

	marking, cancel := context.WithTimeout(ctx, drainTime)
	defer cancel()
	wait.Until(marking, func() bool { return c.buffer.covers(c.feed.marked().Offset, c.buffer.received()) })
	wait.Sleep(ctx, afterLastMark)
}

// takeBackIfSlow empties the buffer of a claim that ended a while ago. Call it
// only from MarkOffset, when the handler has marked all that it has received.
// At any other time the handler could receive during the removal, and skip
// records.
func (c *claim) takeBackIfSlow() {
	slowAfter := c.slowAfter.Load()
	if slowAfter == nil || time.Now().Before(*slowAfter) {
		return
	}

	waiting := len(c.buffer.messages)
	first := c.slowAfter.CompareAndSwap(slowAfter, nil)
	if waiting == 0 || !first {
		return
	}
	time.Sleep(quietTime) // another goroutine of the handler may be receiving
	c.buffer.takeBack(waiting)
}

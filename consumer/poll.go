package consumer

import (
	"context"
	"fmt"
)

// Poll returns records that are there, no more than most in all, for an application that has a loop of its own. It does not wait for more than one
// to come: it returns as soon as there is any, or when ctx ends. With a ctx that has ended it returns at once.
//
// The records are grouped by partition: a batch for each, in the order of offsets. Who has waited longest comes first, and where there are more
// than most, partitions share it evenly. An error comes without records:
//
//   - ctx's cause if it has ended and nothing was there. It ends this call and nothing else.
//   - [ErrNotRunning], with what ended the consumer if that was a failure. Nothing of it runs any more, and nothing more will come.
//   - [ErrPolling] if another Poll is under way; [ErrRan] if the consumer's records are Run's.
//
// # Who runs
//
// The first Poll joins the group, and does not wait for that longer than for anything else. From then on the consumer works on goroutines of its
// own, until it fails or [Consumer.Close] or [Consumer.Stop] is called, one of which has to be; no context of Poll ends it, only values of the first one's are
// seen by callbacks. Heartbeats, rebalances, callbacks and automatic commits do not wait for the next Poll.
//
// # What was returned is in hand
//
// The records that a Poll has returned are in the application's hand until it polls again, by which it says that they are processed. Or it says so by
// [Consumer.Processed], as before Close; or that they are not, by [Consumer.GiveBack]. With [CommitAuto] that is what is committed; with
// [CommitManual] the application commits as it likes. [FailurePolicy] is about handlers: it has no say here.
//
// A partition of which records are in hand is revoked when they no longer are, as OnRevoke runs after the last record. That is waited for as for a
// handler: for RevokeTimeout at most, which [PollerSlow] tells; then the partition is lost. A loop that does not poll for StuckAfter, although
// something is in hand or waits for it, is told as [HandlerStuck], and makes the member not ready.
//
// # How it ends
//
// Close waits for what is in hand, as for a handler. So who polls says of it what there is to say, and closes:
//
//	defer c.Close()
//	defer c.GiveBack() // what an error or a panic has left in hand
//	for {
//		batches, err := c.Poll(ctx, 500)
//		if err != nil {
//			return err
//		}
//		...
//	}
//
// Another goroutine that wants the end calls Stop. Poll then goes on to return what the member still has to process, until its partitions are with
// others, and [ErrNotRunning] after that.
func (c *Consumer) Poll(ctx context.Context, most int) ([]*Batch, error) {
	if most < 1 {
		return nil, fmt.Errorf("consumer: Poll of %d records; the least is 1", most)
	}
	p, err := c.polling(ctx)
	if err != nil {
		return nil, err
	}
	return p.poll(ctx, most)
}

// Processed says of the records that Poll has returned last that they are processed, as the next Poll would. If nothing is in hand, or a Poll is
// under way, nothing happens.
func (c *Consumer) Processed() { c.release(true) }

// GiveBack says of the records that Poll has returned last that they are not processed and will not be, not now: the next Poll returns them again,
// or whoever has their partitions by then gets them. If nothing is in hand, or a Poll is under way, nothing happens.
func (c *Consumer) GiveBack() { c.release(false) }

func (c *Consumer) release(processed bool) {
	c.mu.Lock()
	p := c.poller
	c.mu.Unlock()
	if p != nil {
		p.release(processed)
	}
}

// polling returns the poller, and has the consumer run if it does not yet.
func (c *Consumer) polling(ctx context.Context) (*poller, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.poller != nil:
		return c.poller, nil
	case c.ran:
		return nil, ErrRan
	case c.closing:
		return nil, ErrNotRunning
	}
	c.poller = newPoller(c)
	run := c.startLocked(context.WithoutCancel(ctx), &c.cfg, c.poller)
	go func() { _ = run() }() // Poll and Close return the error
	return c.poller, nil
}

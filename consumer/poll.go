package consumer

import (
	"context"
	"fmt"
)

// Poll returns the next records, for an application with its own loop. The
// second argument is the maximum number of records. Poll returns as soon as any
// record is available, or when ctx ends.
//
// The result has one batch per partition, with its records in offset order. The
// partition that has waited longest comes first. If the available records
// exceed the limit, the partitions share the limit evenly. Poll never returns
// both records and an error. The errors are:
//
//   - The cause of ctx, if ctx is done and no record is available. The consumer
//     keeps running.
//   - [ErrNotRunning], if the consumer has stopped permanently. If a failure
//     stopped it, the error includes that failure.
//   - [ErrPolling] during another Poll, and [ErrRan] if Run was called.
//
// # Background work
//
// The first Poll starts the consumer, which joins the group and runs on its own
// goroutines. You must call [Consumer.Close] or [Consumer.Stop] when you are
// done. Otherwise the consumer runs until it fails; cancelling a Poll's context
// does not stop it. Callbacks see the context values of the first Poll only.
// Heartbeats, rebalances, callbacks and automatic commits do not wait for the
// next Poll.
//
// # Held records
//
// You hold the returned records until the next Poll, and they then count as
// processed. [Consumer.Processed] has the same effect without polling.
// [Consumer.GiveBack] declares that they are not processed. [CommitAuto]
// commits processed records. [FailurePolicy] does not apply.
//
// A revocation waits until you no longer hold the partition's records, for at
// most RevokeTimeout. After that the consumer reports [PollerSlow] and the
// partition is lost. If records are held or waiting and you do not poll within
// StuckAfter, the consumer reports [HandlerStuck] and is not ready.
//
// # Shutdown
//
// Close waits for held records, so release them first:
//
//	defer c.Close()
//	defer c.GiveBack() // records that an error or a panic has left unprocessed
//	for {
//		batches, err := c.Poll(ctx, 500)
//		if err != nil {
//			return err
//		}
//		...
//	}
//
// To shut down from another goroutine, call Stop. Poll keeps returning records
// until other members have the partitions, and then returns [ErrNotRunning].
func (c *Consumer) Poll(ctx context.Context, most int) ([]*Batch, error) {
	if most < 1 {
		return nil, fmt.Errorf("consumer: Poll of %d records; the minimum is 1", most)
	}

	p, err := c.polling(ctx)
	if err != nil {
		return nil, err
	}
	return p.poll(ctx, most)
}

// Processed declares that the records of the last Poll are processed, as the
// next Poll would. It does nothing if no records are held or a Poll is running.
func (c *Consumer) Processed() { c.release(true) }

// GiveBack declares that the records of the last Poll are not processed. The
// next Poll returns them again. If their partition moves first, its next owner
// gets them. GiveBack does nothing if no records are held or a Poll is running.
func (c *Consumer) GiveBack() { c.release(false) }

func (c *Consumer) release(processed bool) {
	c.mu.Lock()
	p := c.poller
	c.mu.Unlock()

	if p != nil {
		p.release(processed)
	}
}

// polling returns the poller, and starts the consumer if necessary.
func (c *Consumer) polling(ctx context.Context) (*poller, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	switch {
	case c.poller != nil:
		return c.poller, nil
	case c.cfg.Workers > 0:
		return nil, errWorkersNeedRun
	case c.cfg.ReuseMessages:
		return nil, errReuseNeedsRun
	case c.ran:
		return nil, ErrRan
	case c.closing:
		return nil, ErrNotRunning
	}

	// The consumer outlives this Poll, so it takes only the values of ctx.
	c.poller = newPoller(c)
	run := c.startLocked(context.WithoutCancel(ctx), &c.cfg, c.poller)
	go func() { _ = run() }() // Poll and Close return the error
	return c.poller, nil
}

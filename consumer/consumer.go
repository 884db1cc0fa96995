package consumer

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/assignkit/assignkit/strategy"
)

// A Consumer is one member of a group. It is made by [New] and runs once: by Run, RunBatches or [Consumer.Poll]. Its methods are safe for concurrent use.
type Consumer struct {
	cfg Config

	mu      sync.Mutex
	member  *member // while it runs
	poller  *poller // of one that runs for Poll
	closing bool
	ran     bool
	ended   chan struct{} // closed when Run has returned
	endErr  error         // of Run
}

// New checks the configuration, all of it, and connects to nothing yet.
func New(cfg Config) (*Consumer, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	return &Consumer{cfg: cfg, ended: make(chan struct{})}, nil
}

// Run joins the group and has records processed by h until ctx ends, [Consumer.Close] is called, or something happens that trying again
// does not mend. In the first two cases it returns nil, unless something was lost on the way out: an error of the last commits, or
// [ErrUnclean]. When it returns, no handler or callback runs, but those that [ErrUnclean] is about.
//
// It does not return because brokers cannot be reached, once one of them was: it goes on when they are back. If none answers in the first ten
// seconds, Run returns why; a dial that is under way then may use all of Net.DialTimeout.
func (c *Consumer) Run(ctx context.Context, h Handler) error {
	if h == nil {
		return errors.New("consumer: Run needs a handler")
	}
	return c.run(ctx, &c.cfg, recordsTo(h))
}

// RunBatches is Run with a handler of batches.
func (c *Consumer) RunBatches(ctx context.Context, h BatchHandler) error {
	if h == nil {
		return errors.New("consumer: RunBatches needs a handler")
	}
	return c.run(ctx, &c.cfg, batchesTo(h))
}

func (c *Consumer) run(ctx context.Context, cfg *Config, d delivery) error {
	c.mu.Lock()
	switch {
	case c.ran:
		c.mu.Unlock()
		return ErrRan
	case c.closing:
		c.ran = true
		close(c.ended)
		c.mu.Unlock()
		return nil
	}
	run := c.startLocked(ctx, cfg, d)
	c.mu.Unlock()
	return run()
}

// startLocked makes the consumer a running one. The caller must call run.
func (c *Consumer) startLocked(ctx context.Context, cfg *Config, d delivery) (run func() error) {
	m, err := newMember(ctx, c, cfg, d)
	c.ran, c.member = true, m
	return func() error {
		if err == nil {
			err = m.run(ctx)
		}
		c.mu.Lock()
		c.member, c.endErr = nil, err
		c.mu.Unlock()
		close(c.ended)
		return err
	}
}

// Stop ends Run, or Poll, as [Consumer.Close] does, and does not wait for it.
func (c *Consumer) Stop() {
	c.mu.Lock()
	c.closing = true
	m := c.member
	c.mu.Unlock()
	if m != nil {
		m.loop.Stop()
	}
}

// Close ends Run in good order: handlers finish the record that they are in, what was processed is committed, OnRevoke runs for everything
// that is owned, the group is left. It waits until Run has returned, and returns the same error; CloseTimeout bounds that. Called by
// a handler or a callback of this consumer, it does not wait, as they have to return first, and returns nil. Who polls says first what has
// become of the records in hand, see [Consumer.Poll]; they are waited for otherwise.
func (c *Consumer) Close() error {
	c.Stop()
	c.mu.Lock()
	ran := c.ran
	c.mu.Unlock()
	if !ran || calledBack() {
		return nil
	}
	<-c.ended
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.endErr
}

// running returns the member, or ErrNotRunning.
func (c *Consumer) running() (*member, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.member == nil {
		return nil, ErrNotRunning
	}
	return c.member, nil
}

// Owned returns the partitions that the member owns, as its callbacks were told: sorted, nil if there are none.
func (c *Consumer) Owned() []strategy.TopicPartitions {
	m, err := c.running()
	if err != nil {
		return nil
	}
	return m.table.Owned()
}

// endedBy is [ErrNotRunning], with what ended Run.
func (c *Consumer) endedBy() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.endErr != nil {
		return fmt.Errorf("%w: %w", ErrNotRunning, c.endErr)
	}
	return ErrNotRunning
}

// Rejoin asks the group for a rebalance, as an input of an assignor has changed, say. The reason is told to the brokers, who log it.
func (c *Consumer) Rejoin(reason string) error {
	m, err := c.running()
	if err != nil {
		return err
	}
	m.loop.Rejoin(reason)
	return nil
}

package consumer

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/assignkit/assignkit/consumer/internal/extension"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/strategy"
)

// A Consumer is one member of a group. Make it with [New], and run it once: with
// Run, RunBatches or [Consumer.Poll]. Its methods are safe for concurrent use.
type Consumer struct {
	cfg          Config
	sessionsSlot // set for package saramagroup

	mu        sync.Mutex
	member    *member // set while the consumer runs
	poller    *poller // set if Poll started the consumer
	changes   changes
	allPaused bool // outlives a member
	closing   bool
	closeOn   context.Context // the context passed to CloseOn, or nil
	ran       bool
	ended     chan struct{} // closed when Run has returned
	endErr    error         // Run's result
}

// A sessionsSlot lets package saramagroup run a consumer.
type sessionsSlot = extension.RunSlot

// New validates the configuration and reports all errors in it. It does not
// connect yet.
func New(cfg Config) (*Consumer, error) {
	c := &Consumer{cfg: cfg, ended: make(chan struct{})}
	c.cfg.extension = extension.OptionsIn(cfg.extensionSlot)
	if c.cfg.extension.DropIn {
		c.cfg.dropIn = saramaRules
		c.sessionsSlot = extension.NewRunSlot(c.runDropIn)
	}

	if err := c.cfg.validate(); err != nil {
		return nil, err
	}
	return c, nil
}

// Run joins the group and passes records to h. It returns when ctx ends,
// [Consumer.Close] is called, or a permanent error occurs. In the first two
// cases it returns nil, unless a step of shutdown failed; see Close. After Run
// has returned, no handler or callback is running, unless the error wraps
// [ErrUnclean].
//
// The end of ctx skips the hand-over, and logs a warning if one was possible.
// Stop the consumer with Close or [Consumer.CloseOn] instead.
//
// If no broker responds in the first ten seconds, Run returns an error that
// says why. A connection attempt that is in progress can delay that error by up
// to Net.DialTimeout. Once a broker has responded, Run keeps retrying through
// any outage.
func (c *Consumer) Run(ctx context.Context, h Handler) error {
	if h == nil {
		return errors.New("consumer: Run needs a handler")
	}

	if c.cfg.Workers > 0 {
		return c.run(ctx, &c.cfg, workersTo(h, &c.cfg))
	}
	return c.run(ctx, &c.cfg, recordsTo(h))
}

// RunBatches is like [Consumer.Run], but passes records to h in batches.
func (c *Consumer) RunBatches(ctx context.Context, h BatchHandler) error {
	if h == nil {
		return errors.New("consumer: RunBatches needs a handler")
	}
	return c.run(ctx, &c.cfg, batchesTo(h))
}

// run runs the consumer until it ends. cfg is c.cfg, or a copy that is adapted
// to the delivery.
func (c *Consumer) run(ctx context.Context, cfg *Config, deliver delivery) error {
	if cfg.Workers > 0 && !deliver.properties().parallel {
		return errWorkersNeedRun
	}
	if cfg.ReuseMessages && !deliver.properties().reuses {
		return errReuseNeedsRun
	}

	c.mu.Lock()
	switch {
	case c.ran:
		c.mu.Unlock()
		return ErrRan
	case c.closing:
		// Stop was called before Run, so there is nothing to start.
		c.ran = true
		close(c.ended)
		c.mu.Unlock()
		return nil
	}
	run := c.startLocked(ctx, cfg, deliver)
	c.mu.Unlock()

	return run()
}

// startLocked marks the consumer as running. The caller must call the returned
// function.
func (c *Consumer) startLocked(ctx context.Context, cfg *Config, deliver delivery) (run func() error) {
	// With package transact, the member must use the producer's cluster.
	var from origin
	if results := cfg.extension.Results; results != nil {
		from.cluster = results.ClusterID()
	}

	first, err := newMember(ctx, c, cfg, deliver, from)
	c.ran = true
	c.member = first

	return func() error {
		if err == nil {
			first.logBuffer()
			first.warnIfEager()
			err = c.runMembers(ctx, first)
		}

		// Store the result first: Shutdown and Poll read it once c.ended is
		// closed.
		c.mu.Lock()
		c.member = nil
		c.endErr = err
		c.mu.Unlock()
		close(c.ended)
		return err
	}
}

// Stop begins the same shutdown as [Consumer.Close], and does not wait for it.
func (c *Consumer) Stop() {
	c.mu.Lock()
	c.closing = true
	current := c.member
	c.mu.Unlock()

	// Package transact connects its producer before there is a member.
	if current != nil {
		current.loop.Stop()
	} else if results := c.cfg.extension.Results; results != nil {
		results.StopConnecting()
	}
}

// Close shuts the consumer down. Handlers finish their current record, processed
// offsets are committed, OnRevoke runs for all partitions, and the member leaves
// the group. Close waits for Run to return, for at most CloseTimeout, and returns
// Run's error.
//
// That error joins every failure during shutdown: a [*callbacks.CommitError]
// for the partitions whose last commit was not stored, the first
// [*HandlerError], the errors of callbacks, and a failure to leave the group.
// It wraps [ErrUnclean] if a step ran out of time. A handler that returns
// because its context has ended does not count as a failure.
//
// Inside a handler or callback of any consumer, reader or table, Close returns
// nil without waiting. [Consumer.Shutdown] always waits. If you use
// [Consumer.Poll], first call Processed or GiveBack; otherwise Close waits for
// the records that you hold.
//
// With [CommitManual], the error includes a failure of your last commit if its
// result arrives during shutdown.
//
// Each step has a share of CloseTimeout; see docs/consume/run-a-consumer.md. In
// addition:
//
//   - The hand-over includes up to one heartbeat interval, in which the other
//     members notice the rebalance.
//   - Even after the longest hand-over, handlers have a sixth of CloseTimeout.
//     With a Revision, they have an eighteenth.
//   - If several callbacks remove the partitions, each but the last gets half
//     of the time that is left.
//   - If all brokers become unreachable during the hand-over, the member tries
//     them for a sixth of CloseTimeout. It then calls OnRevoke without a last
//     commit, or OnLost if its short session has ended.
//
// A step that ends early leaves its time to the later ones.
func (c *Consumer) Close() error {
	if calledBack() {
		c.Stop()
		return nil
	}
	return c.Shutdown(context.Background())
}

// Shutdown is like [Consumer.Close], but waits wherever it is called. If ctx
// ends first, it returns ctx's error, and the shutdown goes on. The consumer's
// own handlers and callbacks must call Stop, or they wait for themselves.
func (c *Consumer) Shutdown(ctx context.Context) error {
	c.Stop()

	c.mu.Lock()
	ran := c.ran
	c.mu.Unlock()
	if !ran {
		return nil
	}

	if err := shutdown.Await(ctx, c.ended); err != nil {
		return err
	}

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

// Owned returns the partitions that the member owns, as reported to its
// callbacks. The list is sorted, and nil if there are none.
func (c *Consumer) Owned() []strategy.TopicPartitions {
	m, err := c.running()
	if err != nil {
		return nil
	}
	return m.table.Owned()
}

// endedBy returns [ErrNotRunning], together with the error that ended Run.
func (c *Consumer) endedBy() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.endErr != nil {
		return fmt.Errorf("%w: %w", ErrNotRunning, c.endErr)
	}
	return ErrNotRunning
}

// Rejoin triggers a rebalance, for example after an input of the assignor has
// changed. The assignor's result then replaces any moves that are under way. The
// broker logs the reason. With [GroupProtocolConsumer] it fails with
// [ErrBrokerAssigns].
func (c *Consumer) Rejoin(reason string) error {
	m, err := c.running()
	if err != nil {
		return err
	}
	if c.cfg.brokerAssigns() {
		return brokerAssignsError("Rejoin")
	}

	m.loop.Rejoin(reason)
	return nil
}

// CloseOn shuts the consumer down gracefully when ctx ends, as [Consumer.Stop]
// does. Its arguments are the results of [os/signal.NotifyContext]:
//
//	ctx = c.CloseOn(signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM))
//	err := c.Run(ctx, handle)
//
// The returned context has the values of ctx, but is never cancelled. Pass it
// to Run, RunBatches, [SaramaGroup.Run] or every Poll. Records are then handled
// until other members take the partitions over. Passing ctx itself would
// interrupt the handlers and skip the hand-over.
//
// CloseOn calls stop as soon as ctx ends, so that a second signal ends the
// process at once. It also calls stop when the consumer ends for another
// reason. Pass nil if ctx must outlive the consumer. Call CloseOn once, before
// you run the consumer.
func (c *Consumer) CloseOn(ctx context.Context, stop context.CancelFunc) context.Context {
	c.mu.Lock()
	c.closeOn = ctx
	c.mu.Unlock()

	return shutdown.On(ctx, stop, c.Stop, c.ended)
}

// isClosing reports whether shutdown was requested. It also checks the context
// passed to CloseOn, because a handler may see that context end before Stop is
// called.
func (c *Consumer) isClosing() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closing || c.closeOn != nil && c.closeOn.Err() != nil
}

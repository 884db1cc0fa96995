package consumer

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/loop"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/session"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/supervisor"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// A SaramaGroup runs a handler that was written for a sarama.ConsumerGroup.
// Create one with [SaramaHandler].
type SaramaGroup struct {
	handler sarama.ConsumerGroupHandler
	// between is the function passed to BetweenSessions. It is a pointer so
	// that SaramaGroup stays comparable.
	between    *func()
	lateClaims bool
}

// SaramaHandler runs a handler that was written for a sarama.ConsumerGroup on a
// [Consumer]:
//
//	c, err := consumer.New(consumer.Config{Brokers: brokers, Group: "billing", Topics: []string{"orders"}})
//	err = consumer.SaramaHandler(handler).Run(ctx, c)
//
// Run continues through all rebalances, so it needs no loop around it. If your
// loop does something between two calls of Consume, pass that code to
// [SaramaGroup.BetweenSessions]. To keep the loop and Sarama's exact behaviour,
// use package consumer/saramagroup instead.
//
// # Sessions
//
// Sessions work as in Sarama, and even a member without partitions has a
// session. In an eager group, each rebalance ends the session and begins a new
// one. In a cooperative group, the session continues while partitions are added
// and removed. Its Claims and GenerationID change accordingly.
//
// Setup runs before the first claim of a session. Call MarkOffset or
// ResetOffset in Setup to set where a claim starts. Setup has no deadline. Its
// context ends with the session, and when shutdown begins during Setup. Cleanup
// runs when all calls of ConsumeClaim have returned, before the partitions are
// revoked and the last marked offsets are committed. Config.Callbacks are
// called as well, before Setup and after Cleanup.
//
// A Setup that calls Claims may load state for each partition, which would be
// missing for one that is added later. So its session ends when the member
// gains a partition, and the next session has them all. Each resumes at its
// mark, or else at its commit, or else where it began. The session goes on if
// Config.Callbacks has an OnAssign, which can load the state instead, or after
// [SaramaGroup.AllowLateClaims].
//
// Each partition's ConsumeClaim runs on its own goroutine, until the partition
// is revoked or lost or Run ends. The Messages channel is then closed, and the
// context of the claim's session ends. ConsumeClaim must return within
// [Config.RevokeTimeout], or its marked offsets are ignored. Cleanup waits for
// ConsumeClaim to return, and so does this member's next claim of the
// partition.
//
// The Messages channel is unbuffered. InitialOffset is where the partition
// starts: the offset that OnAssign set, the committed offset, or
// [Config.Start]. As with Sarama, it may be sarama.OffsetOldest or
// OffsetNewest. A start position given as a timestamp also appears as
// OffsetOldest.
//
// # Commits
//
// Only marked offsets are committed: every CommitInterval, before a revocation,
// and by the session's Commit, which waits for the response. With
// [CommitManual], or if Sarama's AutoCommit is turned off, only Commit commits
// them.
//
// ResetOffset lowers the marked offset, even below the committed offset. A log
// truncation lowers it too. Offsets that are marked for an unclaimed partition,
// or in a session that has ended, are ignored. Revocation.Positions is empty,
// because only the marked offsets show which records were processed.
//
// # Failures
//
// If ConsumeClaim returns while the member still owns its partition, the call
// counts as failed. The error is the returned error, a [*strategy.PanicError]
// after a panic, or otherwise sarama.ErrSessionConsumeClaimExited.
// [Config.Failure] decides what happens next. Each retry calls ConsumeClaim
// again, starting at the marked offset. Marking a new offset resets the retry
// count. After the last retry, Run ends with a [*HandlerError]. To retry
// forever like Sarama, set Retries to -1. DeadLetter and ThenSkip are refused,
// because the failed record is unknown. ConsumeClaim may return [Permanent] and
// [NotBefore] errors.
//
// If Setup returns an error, Cleanup runs, and the error is then treated like
// an error from OnAssign. See [Config.RetryAssign]. If Setup took more than a
// second, a retry repeats only Setup. An error from Cleanup is reported, and
// during shutdown also returned by Run.
func SaramaHandler(h sarama.ConsumerGroupHandler) *SaramaGroup { return &SaramaGroup{handler: h} }

// BetweenSessions returns a group that calls f after one session's Cleanup and
// before the next one's Setup. The handler in Sarama's consumer group example
// needs this hook:
//
//	group := consumer.SaramaHandler(h).BetweenSessions(func() { h.ready = make(chan bool) })
func (g *SaramaGroup) BetweenSessions(f func()) *SaramaGroup {
	own := *g
	own.between = nil
	if f != nil {
		own.between = &f
	}
	return &own
}

// AllowLateClaims returns a group whose cooperative session goes on when it
// gains a partition, although Setup has called Claims. Use it if the handler can
// process partitions that Setup has not seen.
func (g *SaramaGroup) AllowLateClaims() *SaramaGroup {
	own := *g
	own.lateClaims = true
	return &own
}

// Run is like [Consumer.Run], but uses the Sarama handler. You may call it for
// several consumers. The calls may be concurrent if the handler is safe for
// concurrent use.
func (g *SaramaGroup) Run(ctx context.Context, c *Consumer) error {
	switch {
	case g.handler == nil:
		return errors.New("consumer: SaramaHandler needs a handler")
	case c == nil:
		return errors.New("consumer: SaramaHandler needs a consumer; make one with New")
	case c.cfg.Failure.DeadLetter != nil || c.cfg.Failure.Then == ThenSkip:
		return errors.New("consumer: Failure.DeadLetter and ThenSkip do not work with SaramaHandler; " +
			"handle failed records in ConsumeClaim")
	}

	cfg := c.cfg

	// If the application chose Sarama's range strategy, that choice cannot be
	// distinguished from Sarama's default.
	if cfg.Sarama != nil && cfg.defaultAssignors {
		cfg.Logger.Warn("the strategy range of Config.Sarama is not used; the member offers cooperative-sticky",
			"fix", "set Config.Assignors, or use package saramagroup")
	}

	sessions := supervisor.New(supervisor.Options{
		Handler: g.handler, Between: *cmp.Or(g.between, new(func())),
		Restart: !g.lateClaims && !hasOnAssign(cfg.Callbacks) && !isEager(cfg.Assignors),
	})

	// The sessions commit the marked offsets, so the member must not commit
	// what it has delivered.
	cfg.Commits = CommitManual
	cfg.Callbacks = sessions.Callbacks(cfg.Callbacks)
	return c.run(ctx, &cfg, saramaDelivery{sessions, c.cfg.Commits == CommitAuto})
}

// hasOnAssign reports whether the application handles OnAssign. It assumes so
// for any type other than [callbacks.Funcs].
func hasOnAssign(cb callbacks.Callbacks) bool {
	switch funcs := cb.(type) {
	case callbacks.Funcs:
		return funcs.OnAssign != nil
	case *callbacks.Funcs:
		return funcs.OnAssign != nil
	}
	return true
}

// sessionParts returns the parts of the member that sessions use.
func (m *member) sessionParts(autoCommit bool) session.Member {
	cfg := m.cfg
	return session.Member{
		Loop: m.loop, Table: m.table, Committer: m.committer, Shutdown: m.shutdown, Problems: &m.problems, Log: m.log,
		Eager: isEager(cfg.Assignors), AutoCommit: autoCommit, Start: cfg.Start, BrokerAssigns: cfg.brokerAssigns(),
		CommitInterval: cfg.CommitInterval, RevokeTimeout: cfg.RevokeTimeout, SlowCall: m.slowCallback(),
		Starts: m.starts,
		Enter:  enterCode, CommitContext: m.assignments.CommitContext, Returned: m.watchdog.Returned,
		Stuck: func(p strategy.TopicPartition, offset int64, after time.Duration) {
			m.observe(HandlerStuck{Err: &StuckError{Partition: p, Offset: offset, For: after}, Lost: true})
		},
	}
}

// assignedNothing reports whether a session should begin without partitions.
// Setup waits for partitions that are being handed over.
func assignedNothing(e *loop.Rebalance) bool { return len(e.Assigned) == 0 && !e.Expecting }

// A saramaDelivery passes a member's records to the sessions of
// [SaramaHandler].
type saramaDelivery struct {
	*supervisor.Supervisor
	autoCommit bool // marked offsets are committed automatically
}

func (d saramaDelivery) properties() deliveryProperties {
	return deliveryProperties{marks: true, renew: d.renew}
}

func (d saramaDelivery) renew(cb callbacks.Callbacks) (delivery, callbacks.Callbacks) {
	next := saramaDelivery{d.Renew(), d.autoCommit}
	return next, next.Callbacks(cb)
}

// isInUse requires a running session, because none begins during shutdown.
func (d saramaDelivery) isInUse() bool { return d.InSession() }

func (d saramaDelivery) bind(m *member) {
	d.Bind(supervisor.Member{
		Member: m.sessionParts(d.autoCommit), RetryAssign: m.cfg.RetryAssign, CloseTimeout: m.cfg.CloseTimeout,
		FailingTime: failingTime, RunContext: m.runContext, Fail: m.fail, Retry: m.retryClaim,
		FailedLate: m.claimFailedLate, Handled: m.recordHandled.set,
	})
}

// retryClaim applies the failure policy to a failed ConsumeClaim call, and
// waits until the retry is due. It returns false if Run or ctx ends first.
func (m *member) retryClaim(ctx context.Context, key any, failure supervisor.Failure, tries *int) bool {
	if errors.Is(failure.Err, context.Canceled) || errors.Is(failure.Err, sarama.ErrSessionConsumeClaimExited) {
		// ConsumeClaim may have seen another context end just before the
		// claim's context does. Wait briefly before treating the error as a
		// failure.
		if !wait.Sleep(ctx, cancelSpread) || m.closing() {
			return false
		}
	}

	m.recordFailed.set()
	m.starts.Resumes(failure.Partition.Topic) // the record must come again after a restart too
	err := &HandlerError{Partition: failure.Partition, Offset: failure.Offset, Err: failure.Err}
	delay, again := m.retryOrStop(key, err, tries)
	if worker := m.table.Worker(failure.Partition); worker != nil {
		// The load meter needs only the kind of error, so ignore the retry
		// limit.
		next, _ := m.cfg.Failure.next(failure.Err, 1, -1)
		measureFailure(worker.Account, next, delay)
	}

	if !again {
		return false
	}
	return wait.Sleep(ctx, delay)
}

// claimFailedLate logs the error of a ConsumeClaim whose claim has ended.
// During shutdown, Run also returns the error, unless the failure policy would
// have retried it.
func (m *member) claimFailedLate(failure supervisor.Failure) {
	_, postponed := errors.AsType[*NotBeforeError](failure.Err)
	if failure.Err == nil || postponed || errors.Is(failure.Err, context.Canceled) {
		return
	}

	m.log.Warn("ConsumeClaim returned an error after its revocation",
		"partition", name(failure.Partition), "error", failure.Err)

	next, _ := m.cfg.Failure.next(failure.Err, 1, m.cfg.Failure.Retries)
	if next != stepRetry && m.shutdown.Handlers.Err() == nil && m.runContext.Err() == nil {
		m.shutdown.Report(&HandlerError{Partition: failure.Partition, Offset: failure.Offset, Err: failure.Err})
	}
}

func (d saramaDelivery) dispatcher(s *sink, w *partition.Worker) partition.Dispatcher {
	return d.Dispatcher(w, s.watch, func(b *fetch.Batch) []supervisor.Record {
		messages := s.messages(b)
		records := make([]supervisor.Record, len(messages))
		for i := range messages {
			records[i] = supervisor.Record{Offset: messages[i].offset, Message: messages[i].Sarama()}
		}
		return records
	})
}

func (d saramaDelivery) rebalanceBegan() { d.Rebalancing() }

func (d saramaDelivery) rebalanceEnded(e *loop.Rebalance) {
	if assignedNothing(e) {
		d.AssignedNothing(e.MemberID, e.Generation)
	}
}

func (saramaDelivery) late(e HandlerCancelled) Event { return e }

func (d saramaDelivery) end(*member) error { return d.End() }

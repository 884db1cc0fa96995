package consumer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/assignment"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/strategy"
)

// A SaramaGroup runs a handler that was written for a sarama.ConsumerGroup. It is made by [SaramaHandler].
type SaramaGroup struct {
	handler sarama.ConsumerGroupHandler
	between *func() // a pointer keeps the type comparable
}

// SaramaHandler runs a handler that was written for a sarama.ConsumerGroup on a
// [Consumer]:
//
//	c, err := consumer.New(consumer.Config{Brokers: brokers, Group: "billing", Topics: []string{"orders"}})
//	err = consumer.SaramaHandler(handler).Run(ctx, c)
//
// Run continues through all rebalances, so it needs no loop around it. If your
// loop does something between two calls of Consume, pass that code to
// [SaramaGroup.BetweenSessions].
//
// # Sessions
//
// Sessions work as in Sarama, and even a member without partitions has a
// session. In an eager group, each rebalance ends the session and begins a new
// one. In a cooperative group, the session continues while partitions are added
// and removed. Its Claims and GenerationID change accordingly.
//
// Setup runs before the first claim of a session. Call MarkOffset or
// ResetOffset in Setup to set where a claim starts. For partitions that a
// cooperative session gains later, use OnAssign. Cleanup runs when all calls of
// ConsumeClaim have returned, before the partitions are revoked and the last
// marks are committed. Config.Callbacks are called as well, before Setup and
// after Cleanup. The context of Setup's session ends with the session.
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
// OffsetNewest. A start by time also appears as OffsetOldest.
//
// # Commits
//
// Only marked offsets are committed: every CommitInterval, before a revocation,
// and by the session's Commit, which waits for the response. With
// [CommitManual], or if Sarama's AutoCommit is turned off, only Commit commits
// them.
//
// ResetOffset moves a mark back, even below the committed offset. So does a
// truncation of the log. Marks of unclaimed partitions and of ended sessions are
// ignored. Revocation.Positions is empty, as only marks say what was processed.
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
// an error from OnAssign. See [Config.RetryAssign]. An error from Cleanup is
// reported, and during shutdown also returned by Run.
func SaramaHandler(h sarama.ConsumerGroupHandler) *SaramaGroup { return &SaramaGroup{handler: h} }

// BetweenSessions returns a group that calls f after one session's Cleanup and
// before the next one's Setup. The handler of Sarama's example needs it:
//
//	group := consumer.SaramaHandler(h).BetweenSessions(func() { h.ready = make(chan bool) })
func (g *SaramaGroup) BetweenSessions(f func()) *SaramaGroup {
	if f == nil {
		return SaramaHandler(g.handler)
	}
	return &SaramaGroup{handler: g.handler, between: &f}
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
	r := &saramaRun{
		handler: g.handler, consumer: c, cfg: &cfg, auto: cfg.Commits == CommitAuto,
		claims: map[strategy.TopicPartition]*saramaClaim{}, abandoned: map[strategy.TopicPartition]*saramaClaim{},
		marks:   map[strategy.TopicPartition]*saramaMark{},
		between: g.between, eager: isEager(cfg.Assignors), idle: newQueue(), turn: make(turnLock, 1),
	}
	defer r.idle.close(c.ended)
	cfg.Commits = CommitManual
	cfg.Callbacks = callbacks.Chain(startsKept{cfg.Callbacks, r}, r)
	if r.auto {
		committing, stop := context.WithCancel(context.WithoutCancel(ctx))
		var committer sync.WaitGroup
		committer.Go(func() { r.commitAtIntervals(committing) })
		defer committer.Wait()
		defer stop()
	}
	return c.run(ctx, &cfg, r)
}

// A saramaRun is one Run: callbacks that begin and end sessions and claims.
type saramaRun struct {
	handler  sarama.ConsumerGroupHandler
	consumer *Consumer
	cfg      *Config
	auto     bool // marks are committed at intervals, and before partitions go
	between  *func()
	eager    bool
	idle     *queue // for sessions without partitions

	turn   turnLock                                    // held by who begins or ends sessions and claims
	starts map[strategy.TopicPartition]callbacks.Start // that the application has set for what is being assigned
	begun  bool                                        // there has been a session

	mu        sync.Mutex
	session   *saramaSession // nil between sessions
	claims    map[strategy.TopicPartition]*saramaClaim
	abandoned map[strategy.TopicPartition]*saramaClaim // given up, and not returned; the last one of a partition
	marks     map[strategy.TopicPartition]*saramaMark  // of what is claimed
}

// A turnLock is a mutex that may be held while time passes. A goroutine that
// waits for a sync.Mutex would stop the clock of a test on virtual time.
type turnLock chan struct{}

func (l turnLock) Lock()   { l <- struct{}{} }
func (l turnLock) Unlock() { <-l }

var _ callbacks.Callbacks = (*saramaRun)(nil)

// startsKept are the application's callbacks. The starts that they set are kept for the claims that begin then: who is behind them in a chain
// does not see them.
type startsKept struct {
	callbacks.Callbacks
	run *saramaRun
}

func (k startsKept) Assigned(ctx context.Context, a *callbacks.Assignment) error {
	own := &callbacks.Assignment{
		Event: a.Event, Added: a.Added, Committed: a.Committed, Refused: a.Refused, TopicIDs: a.TopicIDs,
	}
	err := k.Callbacks.Assigned(ctx, own)
	starts := own.End()
	err = errors.Join(err, a.OnReset(own.Resets()))
	for p, s := range starts {
		err = errors.Join(err, a.SetStart(p, s))
	}
	k.run.turn.Lock()
	defer k.run.turn.Unlock()
	k.run.starts = starts
	return err
}

// Revoked follows the last commit of marks, during which partitions may be lost.
func (k startsKept) Revoked(ctx context.Context, r *callbacks.Revocation) error {
	if m, err := k.run.consumer.running(); err == nil && assignment.WasLost(ctx) {
		return assignment.LoseInstead(ctx, k.Callbacks, r, m.loop.LossReason())
	}
	return k.Callbacks.Revoked(ctx, r)
}

// Assigned begins a session if there is none, and the claims of what was added.
func (r *saramaRun) Assigned(ctx context.Context, a *callbacks.Assignment) error {
	r.awaitIdle(ctx)
	r.turn.Lock()
	defer r.turn.Unlock()
	m, err := r.consumer.running()
	if err != nil {
		return err
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	starts := r.prepareMarks(m, a)
	s := r.session
	if s == nil {
		if s, err = r.begin(m, a.Current, identity{a.Member, a.Generation}); err != nil {
			return err
		}
	}
	s.claim(a.Current)
	s.ending = false
	for p := range callbacks.Each(a.Added) {
		err = errors.Join(err, r.start(s, p, starts[p], a))
	}
	return errors.Join(err, a.OnReset(r.rewound))
}

// prepareMarks gives each added partition a mark at its start, which Setup may
// move. It returns the starts.
func (r *saramaRun) prepareMarks(m *member, a *callbacks.Assignment) map[strategy.TopicPartition]callbacks.Start {
	starts := map[strategy.TopicPartition]callbacks.Start{}
	for p := range callbacks.Each(a.Added) {
		committed, ok := a.Committed[p]
		from := m.table.ChooseStart(p, r.starts[p], committed.Offset, ok)
		mark := &saramaMark{offset: none}
		if starts[p] = from.Start; from.From == callbacks.FromOffset {
			mark.offset = from.Offset // so that marks before it count for nothing
		}
		if from.Resumed {
			mark.metadata = committed.Metadata
		}
		r.mu.Lock()
		r.marks[p] = mark
		r.mu.Unlock()
	}
	return starts
}

func (r *saramaRun) begin(m *member, claims []strategy.TopicPartitions, id identity) (*saramaSession, error) {
	s := newSaramaSession(r, m, id)
	s.claim(claims)
	r.set(s)
	err := enterCode(func() error {
		if r.begun && r.between != nil {
			(*r.between)()
		}
		r.begun = true
		return r.handler.Setup(s)
	})
	if err == nil {
		return s, nil
	}
	err = errors.Join(fmt.Errorf("consumer: Setup: %w", err), r.endSession(s))
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.marks)
	return nil, err
}

// set makes a session the current one.
func (r *saramaRun) set(s *saramaSession) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.session = s
}

func (r *saramaRun) endSession(s *saramaSession) error {
	s.identity() // for the last time
	s.cancel()
	err := enterCode(func() error { return r.handler.Cleanup(s) })
	r.set(nil)
	if err != nil {
		return fmt.Errorf("consumer: Cleanup: %w", err)
	}
	return nil
}

// start begins a claim, at its mark if Setup has moved that.
func (r *saramaRun) start(
	s *saramaSession, p strategy.TopicPartition, from callbacks.Start, a *callbacks.Assignment,
) (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if m := r.marks[p]; m.marked {
		if from = (callbacks.Start{From: callbacks.FromOffset, Offset: m.offset}); m.offset < 0 {
			from = r.cfg.Start // as Sarama goes by Offsets.Initial
		}
		err = a.SetStart(p, from)
	}
	c := newSaramaClaim(s, p, initial(from), r.abandoned[p])
	r.claims[p] = c
	s.member.shutdown.Workers.Go(c.serve)
	return err
}

// initial is a start in Sarama's terms.
func initial(s callbacks.Start) int64 {
	switch s.From {
	case callbacks.FromOffset:
		return s.Offset
	case callbacks.FromLatest:
		return sarama.OffsetNewest
	case callbacks.FromCommitted, callbacks.FromEarliest, callbacks.FromTimestamp:
	}
	return sarama.OffsetOldest
}

// Revoked ends claims, and the session unless that outlasts the rebalance, and commits what is marked.
func (r *saramaRun) Revoked(ctx context.Context, rev *callbacks.Revocation) error {
	r.turn.Lock()
	defer r.turn.Unlock()
	leaving := r.leaving(rev.Removed)
	if len(leaving) == 0 {
		return nil
	}
	m := leaving[0].session.member
	if (r.eager || m.shutdown.HasBegun()) && len(rev.Current) == 0 {
		leaving[0].session.revocation.Store(&ctx)
	}
	bound := assignment.DrainTimeout(ctx, r.cfg.RevokeTimeout)
	for _, c := range r.await(ctx, leaving, bound, m.shutdown.Hurry) {
		r.giveUp(c)
		m.observe(HandlerStuck{Err: &StuckError{Partition: c.at, Offset: c.taken.Load(), For: bound}, Lost: true})
	}
	err := r.finish(leaving, rev.Current, r.eager || m.shutdown.HasBegun())
	if r.auto {
		committing, done := m.assignments.CommitContext(ctx)
		r.commit(committing, m, leaving)
		done()
	}
	cause := ErrNotOwned
	if ctx.Err() != nil && !assignment.WasLost(ctx) {
		cause = ErrUnclean
	}
	r.forget(leaving, cause)
	return err
}

// Lost ends claims, and the session if they were its last ones.
func (r *saramaRun) Lost(ctx context.Context, l *callbacks.Loss) error {
	r.turn.Lock()
	defer r.turn.Unlock()
	leaving := r.leaving(l.Removed)
	if len(leaving) == 0 {
		return nil
	}
	bound := shutdown.Grace
	if l.Reason == callbacks.LossUndrained {
		bound = 0 // it was over
	}
	for _, c := range r.await(ctx, leaving, bound, nil) {
		r.giveUp(c)
	}
	cause := assignment.LossError(l.Reason)
	if l.Reason == callbacks.LossDeleted {
		cause = nil // there is nothing to commit for
	}
	r.forget(leaving, cause)
	return r.finish(leaving, l.Current, true)
}

// leaving takes out the claims of partitions that go, and ends them. Without a claim are those whose Setup has failed.
func (r *saramaRun) leaving(removed []strategy.TopicPartitions) []*saramaClaim {
	r.mu.Lock()
	defer r.mu.Unlock()
	var list []*saramaClaim
	for p := range callbacks.Each(removed) {
		if c := r.claims[p]; c != nil {
			delete(r.claims, p)
			list = append(list, c)
		}
	}
	return list
}

// await ends claims and returns those that have not returned when the bound is over, or hurry or ctx are.
func (r *saramaRun) await(ctx context.Context, claims []*saramaClaim, bound time.Duration, hurry <-chan struct{}) (late []*saramaClaim) {
	for _, c := range claims {
		c.end()
	}
	over, cancel := context.WithTimeout(ctx, bound)
	defer cancel()
	for _, c := range claims {
		select {
		case <-c.returned:
			continue
		default:
		}
		select {
		case <-c.returned:
			continue
		case <-over.Done():
		case <-hurry:
		}
		late = append(late, c)
	}
	return late
}

// giveUp notes a claim that does not return.
func (r *saramaRun) giveUp(c *saramaClaim) {
	r.mu.Lock()
	r.abandoned[c.at] = c
	r.mu.Unlock()
	c.session.member.shutdown.Workers.Go(func() {
		<-c.returned
		r.turn.Lock()
		defer r.turn.Unlock()
		r.mu.Lock()
		if r.abandoned[c.at] == c {
			delete(r.abandoned, c.at)
		}
		r.mu.Unlock()
		m := c.session.member
		m.observe(HandlerReturned{Partition: c.at})
		if err := r.endIfOver(c.session); err != nil {
			m.log.Error("ending a session after its late claim failed", "error", err)
			m.shutdown.Report(err)
		}
	})
}

// finish updates the session of claims that have ended. If last is set and it
// has no others, it ends.
func (r *saramaRun) finish(ended []*saramaClaim, current []strategy.TopicPartitions, last bool) error {
	s := ended[0].session
	if len(current) > 0 || !last {
		s.claim(current) // otherwise Cleanup sees what there was
	}
	s.ending = last
	return r.endIfOver(s)
}

func (r *saramaRun) endIfOver(s *saramaSession) error {
	r.mu.Lock()
	over := s.ending && r.session == s && len(r.claims) == 0 && len(r.abandoned) == 0
	r.mu.Unlock()
	if !over {
		return nil
	}
	return r.endSession(s)
}

func (r *saramaRun) dispatcher(s *sink, w *partition.Worker) partition.Dispatcher {
	return saramaDispatcher{s, r, w}
}

func (*saramaRun) late(e HandlerCancelled) Event { return e }

// A saramaDispatcher feeds a partition's claim. One Dispatch lasts as long as the
// claim, and takes further batches from the worker itself.
type saramaDispatcher struct {
	*sink
	run    *saramaRun
	worker *partition.Worker
}

func (d saramaDispatcher) claim() *saramaClaim {
	d.run.mu.Lock()
	defer d.run.mu.Unlock()
	return d.run.claims[d.At]
}

func (d saramaDispatcher) Dispatch(b *fetch.Batch) bool {
	if c := d.claim(); c != nil {
		c.pump(d, b)
	}
	return false
}

func (d saramaDispatcher) Idle() {
	if d.watch != nil {
		if c := d.claim(); c != nil {
			c.timer.idling()
		}
	}
}

package dropin

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// A groupSession is a sarama.ConsumerGroupSession.
type groupSession struct {
	parent  *Sessions
	handler sarama.ConsumerGroupHandler
	topics  []string

	ctx    context.Context
	cancel context.CancelCauseFunc
	id     atomic.Pointer[Identity]

	// feeds holds the claimed partitions. The map is replaced, never changed,
	// so that marking an offset takes no lock that all claims share.
	feeds    atomic.Pointer[map[strategy.TopicPartition]*feed]
	claiming sync.WaitGroup

	broken  chan struct{} // closed after panicErr is set
	overdue chan struct{} // closed when the member no longer waits for the session
	done    chan struct{} // closed after Cleanup and the final commit

	timedOut    atomic.Bool // a claim that outlasted its revocation has ended the session
	skipCleanup atomic.Bool
	cleanedUp   atomic.Bool // only the final commit is left

	// parent.mu guards these fields.
	open    bool // Setup has succeeded
	hurried bool // a rebalance has begun since the session ended
	// postponed makes the calls of OnRevoke that wait for stuck claims.
	postponed []func()

	setupErr, cleanupErr, panicErr error
}

func (s *Sessions) newSessionLocked(ctx context.Context, topics []string, h sarama.ConsumerGroupHandler) *groupSession {
	session := &groupSession{
		parent: s, handler: h, topics: topics,
		broken: make(chan struct{}), overdue: make(chan struct{}), done: make(chan struct{}),
	}
	session.ctx, session.cancel = context.WithCancelCause(ctx)
	session.id.Store(new(s.id))
	session.identity() // the member may have a later generation already
	return session
}

// end cancels the session's context. Its identity no longer changes.
func (s *groupSession) end(cause error) {
	s.identity()
	s.cancel(cause)
}

// ended reports whether the session's context has ended.
func (s *groupSession) ended() bool { return s.ctx.Err() != nil }

// claimLocked brings the session's partitions in line with the member's. After
// Setup, it also starts the claims that are missing.
func (s *groupSession) claimLocked() {
	feeds := map[strategy.TopicPartition]*feed{}
	var added []*feed
	for p, f := range s.parent.feeds {
		if !s.wants(f) {
			continue
		}
		feeds[p] = f
		if f.session != s && !f.leaving {
			f.session = s
			f.claim = nil
			f.allowMarks(s)
		}
		if s.open && f.claim == nil && !f.leaving {
			added = append(added, f)
		}
	}

	s.feeds.Store(&feeds)
	for _, f := range added {
		f.claim = s.newClaim(f)
		s.claiming.Go(f.claim.run)
	}
}

func (s *groupSession) claimed() []*feed { return slices.Collect(maps.Values(*s.feeds.Load())) }

// run calls Setup, ConsumeClaim for each partition, and Cleanup. It then
// commits the marked offsets.
func (s *groupSession) run() {
	parent := s.parent
	defer s.finish()

	s.setupErr = s.call("Setup", s.handler.Setup)
	if s.setupErr == nil {
		s.startClaims()
		<-s.Context().Done()
	}

	s.end(nil)
	parent.mu.Lock() // no claim starts after this
	running := wait.Done(&s.claiming)
	parent.mu.Unlock()
	<-running

	// These calls follow Cleanup, and precede the next member's OnAssign.
	defer s.callPostponed()

	if s.skipCleanup.Load() {
		return
	}

	s.cleanupErr = s.call("Cleanup", s.handler.Cleanup)
	s.cleanedUp.Store(true)
	if s.cleanupErr != nil {
		parent.Report(s.cleanupErr)
	}

	if parent.member.AutoCommit {
		ctx, cancel := context.WithTimeout(parent.member.Shutdown.Callbacks, parent.finalCommitTime())
		defer cancel()
		parent.commitFinally(ctx, s.claimed())
	}
	s.storeStarts(parent.member.Shutdown.Callbacks, func(*feed) bool { return true })
}

func (s *groupSession) callPostponed() {
	s.parent.mu.Lock()
	calls := s.postponed
	s.parent.mu.Unlock()

	for _, call := range calls {
		call()
	}
}

func (s *groupSession) startClaims() {
	s.parent.mu.Lock()
	defer s.parent.mu.Unlock()
	s.open = true
	if !s.ended() {
		s.claimLocked()
	}
}

// call runs Setup or Cleanup. After a panic, it undoes the call's marks.
func (s *groupSession) call(name string, f func(sarama.ConsumerGroupSession) error) error {
	before := map[*feed]markedOffset{}
	for _, f := range s.claimed() {
		before[f] = f.marked()
	}

	err := s.parent.member.call(name, func() error { return f(s) })
	if isPanic(err) {
		for f, mark := range before {
			f.restore(mark)
		}
		s.notePanic(err)
	}
	return err
}

func isPanic(err error) bool {
	_, panicked := errors.AsType[*strategy.PanicError](err)
	return panicked || errors.Is(err, guard.ErrExited)
}

// notePanic makes Consume return a panic, which would crash a Sarama program.
func (s *groupSession) notePanic(err error) {
	if p, ok := errors.AsType[*strategy.PanicError](err); ok {
		s.parent.member.Log.Error("the handler panicked", "error", err, "stack", string(p.Stack))
	}

	s.parent.mu.Lock()
	defer s.parent.mu.Unlock()
	if s.panicErr == nil {
		s.panicErr = err
		close(s.broken)
	}
}

// finish removes the session.
func (s *groupSession) finish() {
	parent := s.parent
	parent.mu.Lock()
	defer parent.mu.Unlock()
	s.end(nil)
	for _, f := range s.claimed() {
		f.dropMarks()
	}
	parent.session = nil
	close(s.done)
}

func (s *groupSession) feed(topic string, partition int32) *feed {
	return (*s.feeds.Load())[strategy.TopicPartition{Topic: topic, Partition: partition}]
}

func (s *groupSession) Context() context.Context { return s.ctx }

func (s *groupSession) Claims() map[string][]int32 {
	claims := map[string][]int32{}
	for _, p := range slices.SortedFunc(maps.Keys(*s.feeds.Load()), strategy.TopicPartition.Compare) {
		claims[p.Topic] = append(claims[p.Topic], p.Partition)
	}
	return claims
}

func (s *groupSession) MarkMessage(m *sarama.ConsumerMessage, metadata string) {
	s.MarkOffset(m.Topic, m.Partition, m.Offset+1, metadata)
}

func (s *groupSession) MarkOffset(topic string, partition int32, offset int64, metadata string) {
	if f := s.feed(topic, partition); f != nil {
		f.firstMark.Do(func() { s.beforeFirstMark(f) })
		f.raise(s, offset, metadata)
	}
}

func (s *groupSession) ResetOffset(topic string, partition int32, offset int64, metadata string) {
	if f := s.feed(topic, partition); f != nil {
		f.lower(s, offset, metadata)
	}
}

// Commit commits the marked offsets, and waits for the response.
func (s *groupSession) Commit() {
	if wait.Closed(s.done) {
		return
	}
	m := &s.parent.member
	ctx, done := m.CommitContext(m.Shutdown.Callbacks)
	defer done()
	s.parent.commitOnRequest(ctx, s.claimed())
}

package session

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/strategy"
)

// A session is a sarama.ConsumerGroupSession.
type session struct {
	parent  *Run
	handler sarama.ConsumerGroupHandler
	setup   chan error // reports Setup's result to OnAssign; nil if no OnAssign is waiting

	ctx    context.Context
	cancel context.CancelCauseFunc
	// The context s.over is cancelled when Cleanup should run. With
	// Options.Handler set, that may happen after s.ctx has ended. Cleanup then
	// runs during the revocation, so that the revocation can report Cleanup's
	// error.
	over    context.Context
	setOver context.CancelFunc
	done    chan struct{} // closed after Cleanup

	id     atomic.Pointer[identity]
	claims atomic.Pointer[[]strategy.TopicPartition]
	// revocation is the context of the revocation that ends the session, or nil.
	revocation atomic.Pointer[context.Context]
	claiming   sync.WaitGroup

	// parent.mu guards these fields.
	open     bool // Setup has succeeded
	ending   bool // the session ends once it has no claims
	awaited  bool // a rebalance callback is waiting for Cleanup to return
	running  int  // number of claims that are still running
	panicErr error

	// Only the session's goroutine uses these fields until s.done is closed.
	interrupted bool // ctx ended during Setup
	cleanupErr  error
}

// An identity is the member's id and generation, as a session reports them.
type identity struct {
	member     string
	generation int32
}

// newSession creates a session. The caller must hold r.mu.
func newSession(ctx context.Context, r *Run, h sarama.ConsumerGroupHandler) *session {
	s := &session{parent: r, handler: h, setup: r.setup, done: make(chan struct{})}
	s.ctx, s.cancel = context.WithCancelCause(ctx)
	if ctx = s.ctx; r.supervised() {
		ctx = r.member.Shutdown.Callbacks
	}
	s.over, s.setOver = context.WithCancel(ctx)
	s.id.Store(new(r.id))
	s.identity()
	return s
}

func (s *session) end(cause error) {
	s.identity()
	s.cancel(cause)
	s.setOver()
}

// identity returns the session's member id and generation. In a cooperative
// group, both follow the member's current values until the session ends.
func (s *session) identity() *identity {
	m := &s.parent.member
	if id, generation := m.Loop.Identity(); !m.Eager && s.ctx.Err() == nil && generation != strategy.NoGeneration {
		s.id.Store(&identity{id, generation})
	}
	return s.id.Load()
}

func (s *session) listClaimsLocked() {
	var list []strategy.TopicPartition
	for p, f := range s.parent.feeds {
		if f.session == s && !f.leaving {
			list = append(list, p)
		}
	}
	slices.SortFunc(list, strategy.TopicPartition.Compare)
	s.claims.Store(&list)
}

func (s *session) Claims() map[string][]int32 {
	claims := map[string][]int32{}
	for _, p := range *s.claims.Load() {
		claims[p.Topic] = append(claims[p.Topic], p.Partition)
	}
	return claims
}

func (s *session) MemberID() string         { return s.identity().member }
func (s *session) GenerationID() int32      { return s.identity().generation }
func (s *session) Context() context.Context { return s.ctx }

// Commit commits the marked offsets, and waits for the response. In Cleanup and
// during shutdown, it limits the wait so that OnRevoke still has time to run.
func (s *session) Commit() {
	m := &s.parent.member
	ctx := m.Shutdown.Callbacks
	if revocation := s.revocation.Load(); revocation != nil {
		ctx = *revocation
	}
	ctx, done := m.Assignments.CommitContext(ctx)
	defer done()
	s.parent.commit(ctx, nil)
}

func (s *session) MarkOffset(topic string, partition int32, offset int64, metadata string) {
	s.parent.mark(s, strategy.TopicPartition{Topic: topic, Partition: partition}, offset, metadata)
}

func (s *session) ResetOffset(topic string, partition int32, offset int64, metadata string) {
	s.parent.reset(s, strategy.TopicPartition{Topic: topic, Partition: partition}, offset, metadata)
}

func (s *session) MarkMessage(m *sarama.ConsumerMessage, metadata string) {
	s.MarkOffset(m.Topic, m.Partition, m.Offset+1, metadata)
}

// A claimSession is the session that ConsumeClaim receives if Options.Handler
// is set. Its context ends with the claim. It ignores offsets that are marked
// for the claim's partition after the member has given the partition up.
type claimSession struct {
	*session
	claim *claim
}

func (s claimSession) Context() context.Context { return s.claim.ctx }

func (s claimSession) mayMark(topic string, partition int32) bool {
	f := s.claim.feed
	return !f.gone.Load() || f.at != strategy.TopicPartition{Topic: topic, Partition: partition}
}

func (s claimSession) MarkOffset(topic string, partition int32, offset int64, metadata string) {
	if s.mayMark(topic, partition) {
		s.session.MarkOffset(topic, partition, offset, metadata)
	}
}

func (s claimSession) ResetOffset(topic string, partition int32, offset int64, metadata string) {
	if s.mayMark(topic, partition) {
		s.session.ResetOffset(topic, partition, offset, metadata)
	}
}

func (s claimSession) MarkMessage(m *sarama.ConsumerMessage, metadata string) {
	s.MarkOffset(m.Topic, m.Partition, m.Offset+1, metadata)
}

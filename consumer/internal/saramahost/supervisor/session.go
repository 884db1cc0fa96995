package supervisor

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/saramahost/session"
	"github.com/assignkit/assignkit/strategy"
)

// A groupSession is a sarama.ConsumerGroupSession.
type groupSession struct {
	*session.View
	parent *Supervisor
	setup  chan error // reports Setup's result to OnAssign; nil if no OnAssign is waiting

	// The context s.over is cancelled when Cleanup should run. That may happen
	// after the session's context has ended. Cleanup then runs during the
	// revocation, so that the revocation can report Cleanup's error.
	over    context.Context
	setOver context.CancelFunc
	done    chan struct{} // closed after Cleanup

	// revocation is the context of the revocation that ends the session, or
	// nil.
	revocation atomic.Pointer[context.Context]
	claiming   sync.WaitGroup

	// parent.mu guards these fields.
	open    bool // Setup has succeeded
	ending  bool // the session ends once it has no claims
	awaited bool // a rebalance callback is waiting for Cleanup to return
	running int  // number of claims that are still running
	// setupSawClaims is true if Claims was called before Setup had returned.
	setupSawClaims bool

	// Only the session's goroutine uses these fields until s.done is closed.
	interrupted bool // the context ended during Setup
	cleanupErr  error
}

func (s *Supervisor) newSessionLocked() *groupSession {
	m := &s.member
	created := &groupSession{
		View: session.NewView(m.Shutdown.Handlers, &m.Member, s.id), parent: s, setup: s.setup,
		done: make(chan struct{}),
	}
	created.over, created.setOver = context.WithCancel(m.Shutdown.Callbacks)
	return created
}

func (s *groupSession) end(cause error) {
	s.End(cause)
	s.setOver()
}

func (s *groupSession) listClaimsLocked() {
	var list []strategy.TopicPartition
	for p, f := range s.parent.feeds {
		if f.session == s && !f.leaving {
			list = append(list, p)
		}
	}
	s.SetClaims(list)
}

// Claims returns the claimed partitions of each topic.
func (s *groupSession) Claims() map[string][]int32 {
	s.parent.mu.Lock()
	defer s.parent.mu.Unlock()
	s.setupSawClaims = s.setupSawClaims || !s.open
	return s.View.Claims()
}

// Commit commits the marked offsets, and waits for the response. In Cleanup and
// during shutdown, it limits the wait so that OnRevoke still has time to run.
func (s *groupSession) Commit() {
	m := &s.parent.member
	ctx := m.Shutdown.Callbacks
	if revocation := s.revocation.Load(); revocation != nil {
		ctx = *revocation
	}
	ctx, done := m.CommitContext(ctx)
	defer done()
	s.parent.commitAll(ctx)
}

func (s *groupSession) MarkOffset(topic string, partition int32, offset int64, metadata string) {
	s.parent.mark(s, strategy.TopicPartition{Topic: topic, Partition: partition}, offset, metadata)
}

func (s *groupSession) ResetOffset(topic string, partition int32, offset int64, metadata string) {
	s.parent.reset(s, strategy.TopicPartition{Topic: topic, Partition: partition}, offset, metadata)
}

func (s *groupSession) MarkMessage(m *sarama.ConsumerMessage, metadata string) {
	s.MarkOffset(m.Topic, m.Partition, m.Offset+1, metadata)
}

// A claimSession is the session that ConsumeClaim receives. Its context ends
// with the claim. It ignores offsets that are marked for the claim's partition
// after the member has given the partition up.
type claimSession struct {
	*groupSession
	claim *claim
}

func (s claimSession) Context() context.Context { return s.claim.ctx }

func (s claimSession) mayMark(topic string, partition int32) bool {
	f := s.claim.feed
	return !f.gone.Load() || f.At != strategy.TopicPartition{Topic: topic, Partition: partition}
}

func (s claimSession) MarkOffset(topic string, partition int32, offset int64, metadata string) {
	if s.mayMark(topic, partition) {
		s.groupSession.MarkOffset(topic, partition, offset, metadata)
	}
}

func (s claimSession) ResetOffset(topic string, partition int32, offset int64, metadata string) {
	if s.mayMark(topic, partition) {
		s.groupSession.ResetOffset(topic, partition, offset, metadata)
	}
}

func (s claimSession) MarkMessage(m *sarama.ConsumerMessage, metadata string) {
	s.MarkOffset(m.Topic, m.Partition, m.Offset+1, metadata)
}

package consumer

import (
	"context"
	"errors"
	"maps"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/strategy"
)

// A saramaSession is what Setup and Cleanup are given.
type saramaSession struct {
	run    *saramaRun
	member *member
	ctx    context.Context // ends with the session, before Cleanup
	cancel context.CancelFunc
	claims atomic.Pointer[[]strategy.TopicPartitions]
	id     atomic.Pointer[identity]
	ending bool // it ends once it has no claims; guarded by run.turn
	// revocation is the context of the revocation that ends the session, or nil.
	revocation atomic.Pointer[context.Context]
}

// An identity is the member's id and generation, as a session reports them.
type identity struct {
	member     string
	generation int32
}

var _ sarama.ConsumerGroupSession = (*saramaSession)(nil)

func newSaramaSession(r *saramaRun, m *member, id identity) *saramaSession {
	s := &saramaSession{run: r, member: m}
	s.ctx, s.cancel = context.WithCancel(m.shutdown.Handlers)
	s.id.Store(&id)
	return s
}

// identity follows the member's through a cooperative session, and stays as it
// was after that.
func (s *saramaSession) identity() *identity {
	if now := s.member.loop.Status(); !s.run.eager && s.ctx.Err() == nil && now.Generation != strategy.NoGeneration {
		s.id.Store(&identity{now.MemberID, now.Generation})
	}
	return s.id.Load()
}

// claim says what is claimed from now on.
func (s *saramaSession) claim(list []strategy.TopicPartitions) { s.claims.Store(&list) }

func (s *saramaSession) Claims() map[string][]int32 {
	claims := map[string][]int32{}
	for p := range callbacks.Each(*s.claims.Load()) {
		claims[p.Topic] = append(claims[p.Topic], p.Partition)
	}
	return claims
}

func (s *saramaSession) MemberID() string    { return s.identity().member }
func (s *saramaSession) GenerationID() int32 { return s.identity().generation }

func (s *saramaSession) Context() context.Context { return s.ctx }

// Commit commits what is marked, and waits for the response. In Cleanup and
// during shutdown, it leaves time for OnRevoke.
func (s *saramaSession) Commit() {
	ctx := s.member.shutdown.Callbacks
	if revocation := s.revocation.Load(); revocation != nil {
		ctx = *revocation
	}
	ctx, done := s.member.assignments.CommitContext(ctx)
	defer done()
	s.run.commit(ctx, s.member, nil)
}

func (s *saramaSession) MarkOffset(topic string, partition int32, offset int64, metadata string) {
	s.run.mark(s, strategy.TopicPartition{Topic: topic, Partition: partition}, offset, metadata)
}

func (s *saramaSession) ResetOffset(topic string, partition int32, offset int64, metadata string) {
	s.run.reset(s, strategy.TopicPartition{Topic: topic, Partition: partition}, offset, metadata)
}

func (s *saramaSession) MarkMessage(m *sarama.ConsumerMessage, metadata string) {
	s.MarkOffset(m.Topic, m.Partition, m.Offset+1, metadata)
}

// A claimSession is what ConsumeClaim is given: it ends with the claim, and no longer marks its partition
// when that has gone.
type claimSession struct {
	*saramaSession
	held *saramaClaim
}

func (s claimSession) Context() context.Context { return s.held.ctx }

func (s claimSession) mayMark(topic string, partition int32) bool {
	return !s.held.gone.Load() || s.held.at != strategy.TopicPartition{Topic: topic, Partition: partition}
}

func (s claimSession) MarkOffset(topic string, partition int32, offset int64, metadata string) {
	if s.mayMark(topic, partition) {
		s.saramaSession.MarkOffset(topic, partition, offset, metadata)
	}
}

func (s claimSession) ResetOffset(topic string, partition int32, offset int64, metadata string) {
	if s.mayMark(topic, partition) {
		s.saramaSession.ResetOffset(topic, partition, offset, metadata)
	}
}

func (s claimSession) MarkMessage(m *sarama.ConsumerMessage, metadata string) {
	s.MarkOffset(m.Topic, m.Partition, m.Offset+1, metadata)
}

// A saramaMark is where a partition is to go on.
type saramaMark struct {
	offset   int64 // none if there is none
	metadata string
	marked   bool // since the partition was claimed
	dirty    bool // and not committed

	offered *atomic.Int64 // the claim's, once the log was truncated; else nil
}

// rewound takes a partition's mark back, after its log was truncated. It is
// called on the worker's goroutine.
func (r *saramaRun) rewound(_ context.Context, reset callbacks.Reset) error {
	p, next := reset.Partition, reset.Next
	r.mu.Lock()
	defer r.mu.Unlock()
	c, m := r.claims[p], r.marks[p]
	if c == nil || m == nil {
		return nil
	}
	c.first = min(c.first, next)
	c.offered.Store(next - 1)
	m.offered = &c.offered
	if m.offset > next {
		m.offset, m.marked, m.dirty = next, true, true
	}
	return nil
}

func (r *saramaRun) mark(s *saramaSession, p strategy.TopicPartition, offset int64, metadata string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	// A mark beyond what was offered is of a record from before a truncation.
	if m := r.marks[p]; m != nil && r.session == s && offset > m.offset &&
		(m.offered == nil || offset <= m.offered.Load()+1) {
		m.offset, m.metadata, m.marked, m.dirty = offset, metadata, true, true
		c := r.claims[p]
		s.member.problems.Clear(c) // a ConsumeClaim that has failed is past that
		if c != nil {
			c.timer.marked(offset)
		}
	}
}

// reset takes a mark back. As after a seek, the next commit may go back, and
// one that is on its way is refused.
func (r *saramaRun) reset(s *saramaSession, p strategy.TopicPartition, offset int64, metadata string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.marks[p]
	if m == nil || r.session != s || offset > m.offset {
		return
	}
	m.offset, m.metadata, m.marked, m.dirty = offset, metadata, true, offset >= 0
	if offset < 0 && (r.claims[p] != nil || s.ctx.Err() != nil) {
		s.member.log.Warn("ResetOffset to a negative offset is not committed; call it in Setup", "partition", name(p))
	}
	s.member.table.Rewind(p)
}

// marked returns a partition's mark, if it was marked since it was claimed.
func (r *saramaRun) marked(p strategy.TopicPartition) (int64, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if m := r.marks[p]; m != nil && m.marked && m.offset >= 0 {
		return m.offset, true
	}
	return none, false
}

// due takes what is to be committed of some claims, or of all if there are none.
// It also returns how often those partitions have been reset.
func (r *saramaRun) due(table *partition.Table, of []*saramaClaim) (commit.Offsets, partition.Epochs) {
	r.mu.Lock()
	defer r.mu.Unlock()
	offsets := map[strategy.TopicPartition]callbacks.Offset{}
	add := func(p strategy.TopicPartition, m *saramaMark) {
		if m != nil && m.dirty {
			offsets[p] = callbacks.Offset{Offset: m.offset, Metadata: m.metadata}
		}
	}
	if of == nil {
		for p, m := range r.marks {
			add(p, m)
		}
	}
	for _, c := range of {
		add(c.at, r.marks[c.at])
	}
	return offsets, table.Epochs(offsets)
}

// settle notes how a commit has ended.
func (r *saramaRun) settle(offsets map[strategy.TopicPartition]callbacks.Offset, err error) {
	partial, _ := errors.AsType[*callbacks.CommitError](err)
	if err != nil && partial == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for p, o := range offsets {
		if partial != nil && partial.Failed[p] != nil {
			continue
		}
		if m := r.marks[p]; m != nil && m.offset == o.Offset && m.metadata == o.Metadata {
			m.dirty = false
		}
	}
}

// forget drops the marks of claims that have ended. Unless cause is nil, it says
// why some are not committed.
func (r *saramaRun) forget(claims []*saramaClaim, cause error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range claims {
		c.gone.Store(true)
		r.noteUnsent(c.session.member, c.at, cause)
		delete(r.marks, c.at)
	}
}

// noteUnsent makes shutdown fail if a partition's mark is still due. It needs
// r.mu held.
func (r *saramaRun) noteUnsent(m *member, p strategy.TopicPartition, cause error) {
	if mark := r.marks[p]; r.auto && cause != nil && mark != nil && mark.dirty {
		m.committer.Unsent(p, callbacks.Offset{Offset: mark.offset, Metadata: mark.metadata}, cause)
	}
}

// commit commits the marks of some claims, or with nil of all. It reports what
// fails.
func (r *saramaRun) commit(ctx context.Context, m *member, of []*saramaClaim) {
	offsets, epochs := r.due(m.table, of)
	if len(offsets) == 0 {
		return
	}
	err := m.committer.CommitInEpochs(ctx, offsets, epochs)
	r.settle(offsets, err)
	if partial, ok := errors.AsType[*callbacks.CommitError](err); ok {
		failed := maps.Clone(partial.Failed)
		maps.DeleteFunc(failed, func(_ strategy.TopicPartition, err error) bool { return errors.Is(err, ErrSought) })
		m.committer.ReportFailures(failed)
	} else if err != nil && ctx.Err() == nil {
		m.log.Error("marks were not committed", "error", err)
	}
}

func (r *saramaRun) commitAtIntervals(ctx context.Context) {
	ticker := time.NewTicker(r.cfg.CommitInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if m, err := r.consumer.running(); err == nil {
			r.commit(ctx, m, nil)
		}
	}
}

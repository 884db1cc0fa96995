// Package dropin runs the sessions of saramagroup on a group member. As in
// Sarama, the application starts each session by calling Consume, and a session
// ends when one of its claims returns.
//
// The member's rebalance callbacks add and remove partitions, end the session,
// and wait for it. A member whose session does not finish leaves the group.
//
// The comments of this package use these terms:
//
//   - A claim is one call of ConsumeClaim, which reads one partition.
//   - A feed is the state of a partition for as long as the member owns it,
//     which can be several sessions.
//   - A mark is the offset that the handler has set with MarkMessage,
//     MarkOffset or ResetOffset. The session commits it.
//   - A start offset is the offset at which a claim begins to read. To store it
//     is to commit it; package resume says when that happens.
//
// These invariants hold:
//
//   - There is at most one session. Its Cleanup runs after its claims have
//     ended.
//   - Only the session that claims a partition can change its marked offset,
//     except that a log truncation lowers it.
//   - A claim's start offset is resolved after Setup and before ConsumeClaim.
//   - A claim receives its records in order and without gaps.
//   - A partition is paused unless ConsumeClaim reads it.
//
// Locks are taken in this order: Sessions.mu, feed.sending, the feed's own
// lock, and the partition table's mutex.
package dropin

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/resume"
	"github.com/assignkit/assignkit/internal/loglimit"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

const none = partition.NoOffset

// Options configure [Sessions].
type Options struct {
	Config  *sarama.Config // must not change
	Restart bool           // end the session whenever the member's partitions change
	// Send puts an error on Sarama's Errors channel without blocking, and
	// reports whether it did.
	Send func(error) bool
	// GetOffset is like the method of sarama.Client, but ends with ctx.
	GetOffset func(ctx context.Context, p strategy.TopicPartition, which int64) (int64, error)
	// Group is the same for all members of a sarama.ConsumerGroup.
	Group *Group
}

// A Group holds the state that outlasts a member. The zero value is ready to
// use.
type Group struct {
	// Refusal is an error of OnAssign that no retry can mend, or nil.
	Refusal atomic.Pointer[error]
	// Growth has the topics that Consume has found missing. The member itself
	// sees partitions appear.
	Growth resume.Growth

	paused    sync.Map      // the set of partitions that the application has paused
	abandoned *groupSession // only the caller of Consume uses it
}

// Sessions runs the sessions of one member.
type Sessions struct {
	opts     Options
	member   Member // set by Bind
	changed  wait.Signal
	refusals refusals  // nil until Consume first waits for the member
	early    []outcome // of the requests until then
	logLimit loglimit.Limit
	evidence resume.Evidence

	quit, began, restarted atomic.Bool
	fatal                  atomic.Pointer[error] // the refusal that ends the member
	latest                 atomic.Pointer[error] // the result of the latest request to the coordinator
	commitsFailing         atomic.Bool           // the latest commit has failed
	commitFailed           atomic.Bool           // any commit has failed

	adding atomic.Pointer[[]strategy.TopicPartitions] // those of a running OnAssign, or nil

	mu      sync.Mutex
	bound   bool
	ready   bool          // a session may begin
	idle    bool          // the last rebalance has assigned nothing
	id      Identity      // for the next session
	session *groupSession // nil between sessions
	feeds   map[strategy.TopicPartition]*feed
	// assignedFor holds the topics of the last rebalance. After a change of
	// topics, the next session waits until they match, or until resubscribeBy.
	assignedFor   []string
	resubscribeBy time.Time
	replanned     Identity // an id that must change first, likewise
	joining       *joining // set while Consume waits to call Setup
	// carried holds where partitions without a commit stopped at the last eager
	// revocation.
	carried map[strategy.TopicPartition]carry
}

// New returns [Sessions] that are not yet bound to a group member.
func New(opts Options) *Sessions {
	return &Sessions{
		opts: opts, changed: wait.NewSignal(), feeds: map[strategy.TopicPartition]*feed{},
		carried: map[strategy.TopicPartition]carry{},
	}
}

// Bind attaches s to a member. Call it once, before the member runs.
func (s *Sessions) Bind(m Member) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.member = m
	s.bound = true
	s.evidence.AutoCommit = m.AutoCommit
	if m.AutoCommit {
		m.Shutdown.Workers.Go(s.commitAtIntervals)
	}
}

// Member returns the member, or nil before Bind.
func (s *Sessions) Member() *Member {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.bound {
		return nil
	}
	return &s.member
}

// Quit makes the member leave its group. It does not wait.
func (s *Sessions) Quit(reason string) {
	s.quit.Store(true)
	if m := s.Member(); m != nil {
		m.Quit(reason)
	}
}

// HasQuit reports whether the member was told to leave its group.
func (s *Sessions) HasQuit() bool { return s.quit.Load() }

// HasBegun reports whether the member has had a session.
func (s *Sessions) HasBegun() bool { return s.began.Load() }

// Restarted reports whether a rebalance has ended the last session.
func (s *Sessions) Restarted() bool { return s.restarted.Load() }

// MemberID returns the id with which the member got its last assignment.
func (s *Sessions) MemberID() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.id.MemberID
}

// InSession reports whether a session has passed its Setup and has not ended.
func (s *Sessions) InSession() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.session != nil && s.session.open && !s.session.ended()
}

// End ends the last session, once the member has left its group.
func (s *Sessions) End() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.session != nil {
		s.session.end(s.cause())
	}
}

// Report sends an error to the Errors channel, or else logs it.
func (s *Sessions) Report(err error) {
	sent := s.opts.Send(err)
	if sent {
		return
	}
	omitted, ok := s.logLimit.Allow()
	if ok {
		s.member.Log.Warn("a session had an error", append([]any{"error", err}, omitted...)...)
	}
}

// Pause pauses the matching partitions. Like Sarama, it ignores partitions
// without a running claim. A partition stays paused across sessions, even if it
// is revoked and assigned again.
func (s *Sessions) Pause(matches func(strategy.TopicPartition) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for p, f := range s.feeds {
		if f.claim != nil && !wait.Closed(f.claim.finished) && matches(p) {
			s.opts.Group.paused.Store(p, true)
			s.applyPauseLocked(f)
		}
	}
}

// PauseAdded pauses those of the partitions for which OnAssign is running.
func (s *Sessions) PauseAdded(partitions map[string][]int32) {
	if adding := s.adding.Load(); adding != nil {
		for p := range callbacks.Each(*adding) {
			if slices.Contains(partitions[p.Topic], p.Partition) {
				s.opts.Group.paused.Store(p, true)
			}
		}
	}
}

// Resume resumes the matching partitions.
func (s *Sessions) Resume(matches func(strategy.TopicPartition) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key := range s.opts.Group.paused.Range {
		p := key.(strategy.TopicPartition)
		if !matches(p) {
			continue
		}
		s.opts.Group.paused.Delete(p)
		if f := s.feeds[p]; f != nil {
			s.applyPauseLocked(f)
		}
	}
}

func (s *Sessions) applyPause(f *feed) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.applyPauseLocked(f)
}

// applyPauseLocked lets the worker deliver only while a claim wants records.
// The worker then acts on no offset that Setup may still replace.
func (s *Sessions) applyPauseLocked(f *feed) {
	if s.feeds[f.at] != f {
		return
	}
	_, paused := s.opts.Group.paused.Load(f.at)
	c := f.reader.Load()
	unread := c == nil || c.ctx.Err() != nil
	// Pause fails only if the member no longer owns the partition.
	_ = s.member.Table.Pause([]strategy.TopicPartition{f.at}, paused || unread)
}

// Paused reports whether the application has paused the partition. Its worker
// also pauses between claims.
func (d *Dispatcher) Paused() bool {
	_, paused := d.sessions.opts.Group.paused.Load(d.worker.At)
	return paused
}

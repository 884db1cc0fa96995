// Package session runs a sarama.ConsumerGroupHandler on a group member. Both
// consumer.SaramaHandler and package saramagroup use it.
//
// A feed holds a partition's state, including its mark (the marked offset),
// while the member owns the partition. A session lasts from Setup to Cleanup,
// and has a claim on each feed. Sessions run on their own goroutine, so no
// callback's deadline limits Setup. The member's callbacks add and remove
// feeds, end sessions, and wait for them.
//
// These invariants hold:
//
//   - There is at most one session, and Cleanup follows all its claims.
//   - Only the session that claims a feed can move its mark.
//   - Each call of ConsumeClaim starts at the mark, so a record that was taken
//     and not marked is delivered again.
//
// Locks are taken in this order: Run.mu, feed.handing, the partition table's.
package session

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/assignment"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/readiness"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

const none = partition.NoOffset

// Options configure a [Run].
type Options struct {
	// If Handler is set, the run is supervised: it starts one session after
	// another, and retries failed claims. If Handler is nil, [Run.Consume] runs
	// each session, as in Sarama.
	Handler sarama.ConsumerGroupHandler
	Between func() // runs between the Handler's sessions; may be nil
	// WarnLate logs once that a partition has arrived after Setup.
	WarnLate bool

	// These options apply only to Run.Consume.
	Restart bool        // each change of ownership ends the session
	Report  func(error) // receives the errors that Sarama would send to its Errors channel
	Pauses  *Pauses
}

// Provided passes a Run to consumer.SaramaHandler, in place of a handler.
type Provided struct {
	sarama.ConsumerGroupHandler // nil
	Run                         *Run
}

// A Loop is the part of the member's event loop that a [Run] uses.
type Loop interface {
	Identity() (memberID string, generation int32)
	LossReason() callbacks.LossReason
	GiveUp()
	// SessionCause returns the cause that Sarama gives a session that ends now.
	SessionCause() error
}

// A Member holds the parts of a group member that a [Run] uses.
type Member struct {
	Loop        Loop
	Table       *partition.Table
	Committer   *commit.Committer
	Assignments *assignment.Manager
	Shutdown    *shutdown.State
	Problems    *readiness.Problems
	Log         *slog.Logger

	Eager       bool // each rebalance revokes all partitions
	AutoCommit  bool
	RetryAssign bool
	Start       callbacks.Start

	CommitInterval, RevokeTimeout, CloseTimeout time.Duration
	// SlowCall is how long Setup or Cleanup may run before the member is not ready.
	SlowCall time.Duration
	// FailingTime is how long a retried claim must run to count as recovered.
	FailingTime time.Duration

	RunContext context.Context
	Enter      func(func() error) error // calls the application's code
	Fail       func(error)              // ends Run

	// Retry applies the failure policy to a claim, and waits. It reports whether to
	// call ConsumeClaim again. Key identifies the claim's readiness problem.
	Retry func(ctx context.Context, key any, f Failure, tries *int) bool
	// FailedLate receives the result of a ConsumeClaim that returned after its
	// claim was cancelled.
	FailedLate func(Failure)
	Stuck      func(p strategy.TopicPartition, offset int64, after time.Duration)
	Returned   func(strategy.TopicPartition) // called when a stuck ConsumeClaim returns
}

// A Failure is an error of ConsumeClaim, with the last record that it took.
type Failure struct {
	Partition strategy.TopicPartition
	Offset    int64
	Err       error
}

// A Run holds the sessions of one member.
type Run struct {
	opts    Options
	member  Member // set by Bind, which runs before ready becomes true
	changed wait.Signal
	warning sync.Once

	mu        sync.Mutex
	ready     bool     // a session may begin
	id        identity // identity of the next session
	session   *session // nil between sessions
	feeds     map[strategy.TopicPartition]*feed
	abandoned map[strategy.TopicPartition]*claim // each partition's last claim that was given up
	setup     chan error                         // set while OnAssign waits for the next Setup
}

// New returns a run without a member.
func New(opts Options) *Run {
	return &Run{
		opts: opts, changed: wait.NewSignal(),
		feeds: map[strategy.TopicPartition]*feed{}, abandoned: map[strategy.TopicPartition]*claim{},
	}
}

// Bind starts the run's goroutines. Call it once, before the member runs. They end
// when the member's shutdown state is released.
func (r *Run) Bind(m Member) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.member = m; m.AutoCommit {
		m.Shutdown.Workers.Go(r.commitAtIntervals)
	}
	if r.supervised() {
		m.Shutdown.Workers.Go(r.supervise)
	}
}

// supervised reports whether the run calls its handler by itself.
func (r *Run) supervised() bool { return r.opts.Handler != nil }

// GiveUp ends a shutdown that only waits for an unreachable coordinator.
func (r *Run) GiveUp() {
	r.mu.Lock()
	loop := r.member.Loop
	r.mu.Unlock()
	if loop != nil {
		loop.GiveUp()
	}
}

// InGroup reports whether the member has a generation. Call it only once a session
// has begun, or from the member's callbacks.
func (r *Run) InGroup() bool {
	_, generation := r.member.Loop.Identity()
	return generation != strategy.NoGeneration
}

// End ends the last session, once the member has left its group.
func (r *Run) End() error {
	r.mu.Lock()
	for _, f := range r.feeds {
		r.noteUnsentLocked(f, shutdown.ErrUnclean)
	}
	s := r.session
	// The member reports callbacks, claims and a Setup that have not returned.
	idle := r.supervised() && s != nil && s.open && len(r.feeds) == 0 && s.running == 0
	r.mu.Unlock()
	if s != nil {
		s.end(r.member.Loop.SessionCause())
	}
	if !idle {
		return nil
	}
	ctx, cancel := context.WithTimeout(r.member.Shutdown.Callbacks, r.member.CloseTimeout)
	defer cancel()
	select {
	case <-s.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("consumer: Cleanup has not returned (%w)", shutdown.ErrUnclean)
	}
}

// InSession reports whether a session has passed its Setup and has not ended.
func (r *Run) InSession() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.session != nil && r.session.open && r.session.ctx.Err() == nil
}

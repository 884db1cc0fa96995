// Package session runs a sarama.ConsumerGroupHandler on a group member. Both
// consumer.SaramaHandler and package saramagroup use it.
//
// A [feed] holds a partition's state, including its marked offset, while the
// member owns the partition. A session lasts from Setup to Cleanup, and calls
// ConsumeClaim for each owned partition. Sessions run on their own goroutine,
// so no callback's deadline limits Setup. The member's rebalance callbacks add
// and remove partitions, end sessions, and wait for the sessions to finish.
//
// These invariants hold:
//
//   - There is at most one session. Its Cleanup runs after its claims have ended.
//   - Only the session that claims a partition can change its marked offset.
//   - Each call of ConsumeClaim starts at the marked offset, so a record that
//     was received but not marked is delivered again.
//
// Locks are taken in this order: Run.mu, feed.handing, and the partition
// table's mutex.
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
	// If Handler is set, the [Run] starts one session after another by itself,
	// and retries failed ConsumeClaim calls. If Handler is nil, the application
	// starts each session with [Run.Consume], as in Sarama.
	Handler sarama.ConsumerGroupHandler
	Between func() // runs between the Handler's sessions; may be nil
	// WarnLate enables a one-time warning when a partition is assigned after
	// Setup.
	WarnLate bool

	// These options apply only to Run.Consume.
	Restart bool        // end the session whenever the member's partitions change
	Report  func(error) // receives the errors that Sarama would send to its Errors channel
	Pauses  *Pauses
}

// Provided passes a Run to consumer.SaramaHandler, in place of a handler.
type Provided struct {
	sarama.ConsumerGroupHandler // always nil; embedded only to satisfy the interface
	Run                         *Run
}

// A Loop is the part of the member's event loop that a [Run] uses.
type Loop interface {
	Identity() (memberID string, generation int32)
	LossReason() callbacks.LossReason
	GiveUp()
	// SessionCause returns the error with which Sarama would cancel a session's
	// context in the member's current state.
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
	// SlowCall is how long Setup or Cleanup may run before the readiness check
	// fails.
	SlowCall time.Duration
	// FailingTime is how long a retried ConsumeClaim call must run to count as
	// recovered.
	FailingTime time.Duration

	RunContext context.Context
	Enter      func(func() error) error // calls the application's code
	Fail       func(error)              // makes the consumer's Run return an error

	// Retry applies the failure policy to a failed ConsumeClaim, and waits for
	// the backoff. It reports whether to call ConsumeClaim again. The key
	// identifies the failure in the readiness check.
	Retry func(ctx context.Context, key any, f Failure, tries *int) bool
	// FailedLate receives the result of a ConsumeClaim that returned after its
	// claim was cancelled.
	FailedLate func(Failure)
	Stuck      func(p strategy.TopicPartition, offset int64, after time.Duration)
	Returned   func(strategy.TopicPartition) // called when a stuck ConsumeClaim returns
}

// A Failure holds an error from ConsumeClaim, and identifies the last record
// that the call received.
type Failure struct {
	Partition strategy.TopicPartition
	Offset    int64
	Err       error
}

// A Run holds the sessions of one member.
type Run struct {
	opts    Options
	member  Member // set by Bind, before any session can begin
	changed wait.Signal
	warning sync.Once

	mu        sync.Mutex
	began     bool     // the handler has had a session
	ready     bool     // a session may begin
	id        identity // member id and generation for the next session
	session   *session // nil between sessions
	feeds     map[strategy.TopicPartition]*feed
	abandoned map[strategy.TopicPartition]*claim // each partition's last claim that did not return in time
	// receives the next Setup's result; set only while OnAssign waits for it
	setup chan error
}

// New returns a [Run] that is not yet bound to a group member.
func New(opts Options) *Run {
	return &Run{
		opts: opts, changed: wait.NewSignal(),
		feeds: map[strategy.TopicPartition]*feed{}, abandoned: map[strategy.TopicPartition]*claim{},
	}
}

// Bind attaches r to a member and starts r's goroutines. Call it once, before
// the member runs. The goroutines end when the member has shut down.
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

// supervised reports whether r starts sessions itself, instead of waiting for
// calls of Consume.
func (r *Run) supervised() bool { return r.opts.Handler != nil }

// Renewable reports whether [Run.Renew] may be called.
func (r *Run) Renewable() bool { return r.supervised() }

// Renew returns a Run that continues the handler's sessions on another member.
func (r *Run) Renew() *Run {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := New(r.opts)
	next.began = r.began
	return next
}

// GiveUp ends shutdown early if the member is only waiting for an unreachable
// coordinator.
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
	// Wait for Cleanup only if the session is idle. The member already reports
	// any callback, ConsumeClaim or Setup that has not returned.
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

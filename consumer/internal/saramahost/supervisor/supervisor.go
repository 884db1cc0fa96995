// Package supervisor runs a sarama.ConsumerGroupHandler for
// consumer.SaramaHandler. It starts one session after another by itself, and
// retries failed calls of ConsumeClaim.
//
// Sessions run on their own goroutine, so no callback's deadline limits Setup.
// The member's rebalance callbacks add and remove partitions, end sessions, and
// wait for the sessions to finish.
//
// These invariants hold:
//
//   - There is at most one session. Its Cleanup runs after its claims have
//     ended.
//   - Only the session that claims a partition can change its marked offset,
//     except that a log truncation lowers it.
//   - Each call of ConsumeClaim starts at the marked offset, so a record that
//     was received but not marked is delivered again.
//
// Locks are taken in this order: Supervisor.mu, feed.handing, the feed's own
// lock, and the partition table's mutex.
package supervisor

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/session"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

const none = partition.NoOffset

// Options configure a [Supervisor].
type Options struct {
	Handler sarama.ConsumerGroupHandler
	Between func() // runs between two sessions; may be nil
	// Restart ends a session that gains a partition, if its Setup has asked for
	// the partitions.
	Restart bool
}

// A Member holds the parts of a group member that a [Supervisor] uses.
type Member struct {
	session.Member

	RetryAssign  bool
	CloseTimeout time.Duration
	// FailingTime is how long a retried ConsumeClaim call must run to count as
	// recovered.
	FailingTime time.Duration

	RunContext context.Context
	Fail       func(error) // makes the consumer's Run return an error

	// Retry applies the failure policy to a failed ConsumeClaim, and waits for
	// the backoff. It reports whether to call ConsumeClaim again. The key
	// identifies the failure in the readiness check.
	Retry func(ctx context.Context, key any, f Failure, tries *int) bool
	// FailedLate receives the result of a ConsumeClaim that returned after its
	// claim was cancelled.
	FailedLate func(Failure)
	// Handled is called when a record is marked. For handlers that seldom mark,
	// it is also called for each record that a ConsumeClaim call takes
	// FailingTime after its first. It must not block.
	Handled func()
}

// A Failure holds an error from ConsumeClaim, and identifies the last record
// that the call received.
type Failure struct {
	Partition strategy.TopicPartition
	Offset    int64
	Err       error
}

// A Supervisor runs the sessions of one member.
type Supervisor struct {
	opts    Options
	member  Member // set by Bind, before any session can begin
	changed wait.Signal

	mu        sync.Mutex
	began     bool             // the handler has had a session
	ready     bool             // a session may begin
	id        session.Identity // for the next session
	session   *groupSession    // nil between sessions
	feeds     map[strategy.TopicPartition]*feed
	abandoned map[strategy.TopicPartition]*claim // each partition's last claim that did not return in time
	// receives the next Setup's result; set only while OnAssign waits for it
	setup chan error
}

// New returns a [Supervisor] that is not yet bound to a group member.
func New(opts Options) *Supervisor {
	return &Supervisor{
		opts: opts, changed: wait.NewSignal(),
		feeds: map[strategy.TopicPartition]*feed{}, abandoned: map[strategy.TopicPartition]*claim{},
	}
}

// Bind attaches s to a member and starts its goroutines. Call it once, before
// the member runs. The goroutines end when the member has shut down.
func (s *Supervisor) Bind(m Member) {
	s.member = m
	if m.AutoCommit {
		m.Shutdown.Workers.Go(s.commitAtIntervals)
	}
	m.Shutdown.Workers.Go(s.supervise)
}

// Renew returns a Supervisor that continues the handler's sessions on another
// member.
func (s *Supervisor) Renew() *Supervisor {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := New(s.opts)
	next.began = s.began
	return next
}

// End ends the last session, once the member has left its group.
func (s *Supervisor) End() error {
	s.mu.Lock()
	for _, f := range s.feeds {
		s.noteUnsent(f, shutdown.ErrUnclean)
	}
	session := s.session

	// Wait for Cleanup only if the session is idle. The member already reports
	// any callback, ConsumeClaim or Setup that has not returned.
	idle := session != nil && session.open && len(s.feeds) == 0 && session.running == 0
	s.mu.Unlock()

	if session != nil {
		session.end(s.member.Loop.SessionCause())
	}
	if !idle {
		return nil
	}

	ctx, cancel := context.WithTimeout(s.member.Shutdown.Callbacks, s.member.CloseTimeout)
	defer cancel()
	select {
	case <-session.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("consumer: Cleanup has not returned (%w)", shutdown.ErrUnclean)
	}
}

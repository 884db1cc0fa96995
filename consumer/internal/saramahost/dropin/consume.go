package dropin

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/internal/wait"
)

// shortestFailure is the least time that a failed session takes. The member
// does not rejoin between sessions, so a loop around Consume would else spin.
const shortestFailure = 100 * time.Millisecond

// Consume runs one session for the member's partitions of the given topics, and
// returns the same errors as Sarama's Consume. The first result is false if
// Setup was not called. Calls must not overlap.
//
// The session ends with ctx. The wait for it ends with open; see [joining].
func (s *Sessions) Consume(ctx, open context.Context, topics []string, h sarama.ConsumerGroupHandler) (bool, error) {
	called := time.Now()
	session, err := s.begin(ctx, open, topics, h)
	if session == nil {
		return false, err
	}

	s.began.Store(true)
	go session.run()
	select {
	case <-session.done:
	case <-session.broken:
		// Other calls may wait for a lock that the panic has left locked.
		err = shutdown.AwaitWithin(session.done, shutdown.Grace)
		if err != nil {
			s.opts.Group.abandoned = session
			s.giveUpOn(session, "a handler does not return after a panic")
			return true, session.panicErr
		}
	}

	cause := context.Cause(session.Context())
	s.restarted.Store(errors.Is(cause, sarama.ErrRebalanceInProgress))
	if session.setupErr != nil || errors.Is(cause, sarama.ErrSessionConsumeClaimExited) {
		wait.Sleep(ctx, shortestFailure-time.Since(called))
	}

	if session.timedOut.Load() {
		err = sarama.ErrRebalanceTimedOut
	}
	return true, cmp.Or(session.setupErr, err, session.cleanupErr, session.panicErr)
}

// AwaitAbandoned waits for a session that was still running when Consume
// returned a panic. After the timeout, that session gets no Cleanup. Calls must
// not overlap with Consume.
func (g *Group) AwaitAbandoned(ctx context.Context, timeout time.Duration) {
	s := g.abandoned
	if s == nil {
		return
	}
	select {
	case <-s.done:
	case <-time.After(timeout):
		s.skipCleanup.Store(true)
	case <-ctx.Done():
		return
	}
	g.abandoned = nil
}

// A joining is a call of Consume that waits for its session. As in Sarama,
// cancelling it lets the join go on until a request has to be repeated. If none
// has, the handler gets a session that has already ended.
type joining struct {
	caller context.Context
	refuse context.CancelCauseFunc // makes Consume return
}

var errInterrupted = errors.New("the join was cancelled")

// begin waits until the member has its assignment, and returns a session that
// is ready for Setup. It returns nil if the wait is ended, or with the error of
// a request that keeps failing.
func (s *Sessions) begin(
	ctx, open context.Context, topics []string, handler sarama.ConsumerGroupHandler,
) (*groupSession, error) {
	waiting, refuse := context.WithCancelCause(open)
	defer refuse(nil)
	s.setJoining(&joining{caller: ctx, refuse: refuse})
	defer s.setJoining(nil)

	// As in Sarama, cancelling ctx does not end the join at once; see
	// [joining].
	defer context.AfterFunc(ctx, func() {
		s.outwaitJoin(waiting)
		refuse(errInterrupted)
	})()

	for waiting.Err() == nil {
		session := s.tryBegin(ctx, topics, handler)
		if session == nil {
			select {
			case <-s.changed:
			case <-waiting.Done():
			}
			continue
		}

		refreshing, overtake := context.WithCancel(waiting)
		unwatch := context.AfterFunc(session.Context(), func() {
			if ctx.Err() == nil { // a rebalance has ended the session
				overtake()
			}
		})
		err := session.refreshMarks(refreshing)
		if err != nil {
			refuse(err)
		}

		// A session that a rebalance has ended is replaced. One that the caller
		// has cancelled still goes to the handler.
		usable := refreshing.Err() == nil && (!session.ended() || ctx.Err() != nil)
		unwatch()
		overtake()
		if usable {
			return session, nil
		}
		session.finish()
	}

	if cause := context.Cause(waiting); open.Err() == nil && !errors.Is(cause, errInterrupted) {
		return nil, cause
	}
	return nil, nil
}

// firstContact is how long a cancelled Consume waits for a new member to reach
// its coordinator.
const firstContact = time.Second

// outwaitJoin returns when a cancelled Consume should no longer wait for the
// join: at once in an outage, and at the latest when Sarama's request would
// end.
func (s *Sessions) outwaitJoin(ctx context.Context) {
	if s.latest.Load() == nil {
		wait.Sleep(ctx, firstContact)
	}
	if s.latest.Load() != nil && s.Outage() == nil {
		wait.Sleep(ctx, s.opts.Config.Net.ReadTimeout)
	}
}

func (s *Sessions) tryBegin(ctx context.Context, topics []string, h sarama.ConsumerGroupHandler) *groupSession {
	s.mu.Lock()
	defer s.mu.Unlock()
	arriving := !s.idle && len(s.feeds) == 0 // the offsets of its partitions are being fetched
	superseded := s.id == s.replanned || !slices.Equal(s.assignedFor, topics)
	outdated := (arriving || superseded) && time.Now().Before(s.resubscribeBy)
	if !s.ready || outdated || s.member.Shutdown.HasBegun() || s.HasQuit() {
		return nil
	}
	for _, f := range s.feeds {
		if f.leaving {
			return nil
		}
	}

	session := s.newSessionLocked(ctx, topics, h)
	s.session = session
	session.claimLocked()
	claims := session.Claims()
	for _, topic := range topics { // the count says only that the topic exists
		s.opts.Group.Growth.NoteSession(topic, math.MaxInt32, claims[topic])
	}
	return session
}

// Resubscribed makes the next session wait for a rebalance with its topics, but
// at most for the given time. Call it when the member's topics change.
func (s *Sessions) Resubscribed(patience time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.resubscribeBy = time.Now().Add(patience)
	time.AfterFunc(patience, s.changed.Notify)
}

// Replanning is like Resubscribed, but the session waits for any new
// assignment.
func (s *Sessions) Replanning(patience time.Duration) {
	s.mu.Lock()
	s.replanned = s.id
	s.mu.Unlock()
	s.Resubscribed(patience)
}

// wants reports whether Consume was called for a partition's topic. The member
// holds other partitions until the rebalance that follows a change of topics.
func (s *groupSession) wants(f *feed) bool { return slices.Contains(s.topics, f.at.Topic) }

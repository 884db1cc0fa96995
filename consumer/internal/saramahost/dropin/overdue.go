package dropin

import (
	"context"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/assignment"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/internal/wait"
)

// sessionShare is the part of a revocation's time that a session may use. The
// rest is for the commit and OnRevoke. In a classic rebalance, it leaves the
// session the whole rebalance timeout; see membership.Config.FullRevokeTime.
const sessionShare = 8.0 / 9

// consumerProtocolShare replaces it in a rebalance of KIP-848, which has no
// extra time. A session that is cut off costs more than a short OnRevoke.
const consumerProtocolShare = 0.98

// await waits until the claims of some partitions have returned. If their
// session has ended, it also waits for Cleanup. If that takes too long, the
// member leaves the group, because a Sarama member would not rejoin either.
func (s *Sessions) await(ctx context.Context, session *groupSession, feeds []*feed, lost bool) {
	began := time.Now()
	share := sessionShare
	if s.member.BrokerAssigns && !s.member.Shutdown.HasBegun() {
		share = consumerProtocolShare
	}
	ctx, cancel := shutdown.Part(ctx, share)
	defer cancel()

	inTime := func(done <-chan struct{}) bool {
		select {
		case <-done:
		case <-session.overdue:
		case <-ctx.Done():
		}
		return wait.Closed(done)
	}

	// The loop goes on after a late claim, so that each stuck one is reported.
	late := false
	for _, c := range s.claimsOf(feeds) {
		returned := inTime(c.finished)
		if !returned {
			late = true
			s.reportStuck(c, time.Since(began))
		}
	}
	if !late && session.ended() {
		late = !inTime(session.done)
	}
	if !late {
		return
	}

	// After a loss, the session ends with the cause of that loss, and no
	// rebalance timeout is reported.
	if lost || assignment.WasLost(ctx) {
		session.end(s.cause())
		s.giveUpOn(session, "a session is slow to end after a loss")
		return
	}
	s.timeOut(session)
}

func (s *Sessions) claimsOf(feeds []*feed) (claims []*claim) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range feeds {
		if f.claim != nil {
			claims = append(claims, f.claim)
		}
	}
	return claims
}

func (s *Sessions) reportStuck(c *claim, after time.Duration) {
	offset, received := c.buffer.last()
	if !received {
		offset = none
	}

	s.mu.Lock()
	if !wait.Closed(c.finished) { // otherwise the session may have made its calls already
		c.session.postponed = append(c.session.postponed, s.member.HandlerRuns(c.feed.at))
	}
	s.mu.Unlock()

	s.member.Stuck(c.feed.at, offset, after)
	go func() {
		<-c.finished
		s.member.Returned(c.feed.at)
	}()
}

// hurryLocked gives an ended session the rebalance timeout to finish. It covers
// the rebalances in which no revocation waits for the session. Closing the
// claims' channels takes time too, so the session gets at least a second.
func (s *Sessions) hurryLocked(session *groupSession) {
	if session.hurried {
		return
	}
	session.hurried = true

	go func() {
		select {
		case <-session.done:
		case <-s.member.Shutdown.Callbacks.Done():
		case <-time.After(max(s.opts.Config.Consumer.Group.Rebalance.Timeout, shutdown.Grace)):
			s.timeOut(session)
		}
	}()
}

// timeOut ends a session that has outlasted a rebalance.
func (s *Sessions) timeOut(session *groupSession) {
	if wait.Closed(session.overdue) {
		return
	}

	session.timedOut.Store(!session.ended())
	s.Report(sarama.ErrRebalanceTimedOut)
	session.end(sarama.ErrRebalanceTimedOut)
	s.giveUpOn(session, "a session did not end within the rebalance timeout")
}

// giveUpOn makes the member leave without waiting for a session.
func (s *Sessions) giveUpOn(session *groupSession, reason string) {
	s.mu.Lock()
	if !wait.Closed(session.overdue) {
		close(session.overdue)
	}
	s.mu.Unlock()
	s.Quit(reason)
}

package consumer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/consumer/internal/loop"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// A member without partitions gets no callbacks, but Sarama gives it a session.
// Such sessions begin and end on a queue, in the order of the rebalances.

// isEager reports whether a member gives up all partitions in each rebalance.
func isEager(assignors []strategy.Assignor) bool {
	return slices.ContainsFunc(assignors, func(a strategy.Assignor) bool {
		return strategy.ProtocolOf(a) != strategy.ProtocolCooperative
	})
}

func (r *saramaRun) rebalanceBegan(m *member) {
	if r.eager || m.loop.Status().Generation == strategy.NoGeneration {
		r.idle.add(func() { r.endIdle(m) })
	}
}

func (r *saramaRun) rebalanceEnded(m *member, e *loop.Rebalance) {
	// If partitions are being handed over to the member, Setup waits for them.
	if len(e.Assigned) > 0 || e.Expecting || m.shutdown.HasBegun() {
		return
	}
	r.idle.add(func() {
		defer m.problems.During(m.slowCallback(), errors.New("consumer: Setup has not returned"))()
		r.turn.Lock()
		defer r.turn.Unlock()
		if r.session != nil {
			return
		}
		switch _, err := r.begin(m, nil, identity{e.MemberID, e.Generation}); {
		case err == nil:
		case r.cfg.RetryAssign:
			m.log.Error("Setup failed; retrying in the next rebalance", "error", err)
		default:
			m.fail(err)
		}
	})
}

func (r *saramaRun) end(m *member) error {
	r.mu.Lock()
	revoking := len(r.marks) > 0
	for p := range r.marks {
		r.noteUnsent(m, p, ErrUnclean)
	}
	r.mu.Unlock()
	if revoking {
		return nil // a callback has timed out, which is reported; it ends the session when it returns
	}
	ctx, cancel := context.WithTimeout(m.shutdown.Callbacks, r.cfg.CloseTimeout)
	defer cancel()
	ended := make(chan struct{})
	r.idle.add(func() { r.endIdle(m); close(ended) })
	if r.idle.close(ctx.Done()); !wait.Closed(ended) {
		return fmt.Errorf("consumer: Setup or Cleanup has not returned (%w)", ErrUnclean)
	}
	return nil
}

// endIdle ends the session if it has no claims.
func (r *saramaRun) endIdle(m *member) {
	r.turn.Lock()
	defer r.turn.Unlock()
	if r.session == nil {
		return
	}
	defer m.problems.During(m.slowCallback(), errors.New("consumer: Cleanup has not returned"))()
	r.session.ending = true
	if err := r.endIfOver(r.session); err != nil {
		m.log.Error("ending a session without partitions failed", "error", err)
		m.shutdown.Report(err)
	}
}

// awaitIdle waits until the queue has done what earlier rebalances asked for.
func (r *saramaRun) awaitIdle(ctx context.Context) {
	done := make(chan struct{})
	if r.idle.add(func() { close(done) }) {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}

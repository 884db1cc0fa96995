package consumer

import (
	"context"
	"errors"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// A member without partitions gets no callbacks, but Sarama gives it a session.
// Such sessions begin and end on a queue, in the order of the rebalances.

// A rebalanceFollower is work that follows the member's rebalances. Its first
// two methods are called on the event loop, and must not block.
type rebalanceFollower interface {
	rebalanceBegan(d *driver)
	rebalanceEnded(d *driver, e *RebalanceEnded)
	// left is called once the member has left, and returns by the end of ctx.
	left(ctx context.Context, d *driver)
}

// isEager reports whether a member gives up all partitions in each rebalance.
func isEager(assignors []strategy.Assignor) bool {
	return slices.ContainsFunc(assignors, func(a strategy.Assignor) bool {
		return strategy.ProtocolOf(a) != strategy.ProtocolCooperative
	})
}

func (s saramaWork) rebalanceBegan(d *driver) {
	if _, generation := d.identity(); s.run.eager || generation == strategy.NoGeneration {
		s.run.idle.add(func() { s.run.endIdle(d) })
	}
}

func (s saramaWork) rebalanceEnded(d *driver, e *RebalanceEnded) {
	// If partitions are being handed over to the member, Setup waits for them.
	if len(e.Assigned) > 0 || d.expecting || d.leaving.Load() {
		return
	}
	s.run.idle.add(func() {
		r := s.run
		defer d.obstacles.during(d.callbackTime(), errors.New("consumer: Setup has not returned"))()
		r.turn.Lock()
		defer r.turn.Unlock()
		if r.session != nil {
			return
		}
		switch _, err := r.begin(d, nil, identity{e.MemberID, e.Generation}); {
		case err == nil:
		case r.cfg.RetryAssign:
			d.log.Error("Setup failed; retrying in the next rebalance", "error", err)
		default:
			d.fail(err)
		}
	})
}

func (s saramaWork) left(ctx context.Context, d *driver) {
	s.run.idle.add(func() { s.run.endIdle(d) })
	s.run.idle.close(ctx.Done())
}

// endIdle ends the session if it has no claims.
func (r *saramaRun) endIdle(d *driver) {
	r.turn.Lock()
	defer r.turn.Unlock()
	if r.session == nil {
		return
	}
	defer d.obstacles.during(d.callbackTime(), errors.New("consumer: Cleanup has not returned"))()
	r.session.ending = true
	if err := r.endIfOver(r.session); err != nil {
		d.log.Error("ending a session without partitions failed", "error", err)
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

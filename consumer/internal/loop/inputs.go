package loop

import (
	"context"
	"errors"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// ErrDrainEnded is returned by Drain if SetCapacity cancels the drain.
var ErrDrainEnded = errors.New("consumer: SetCapacity has ended the draining")

// Deliver passes a coordinator response or a disconnection to the event loop.
func (l *Loop) Deliver(d groupclient.Delivery) {
	l.Post(func() {
		if l.parts.Client.Current(d) {
			l.outage.responded = l.outage.responded || d.Held
			l.step(d.Input)
		}
	})
}

// SendCommit commits offsets, and calls done with an error code for each
// offset. SendCommit and done both run on the event loop.
func (l *Loop) SendCommit(offsets []wire.Offset, o wire.CommitOptions, done func([]wire.Code)) {
	in := membership.Commit{Offsets: offsets, Rewind: o.Rewind, Explicit: o.Explicit, Renewals: o.Renewals}
	l.sendCommit(in, done)
}

// Unanswered returns the number of commits that have had no response.
func (l *Loop) Unanswered() int { return l.Status().Unanswered }

func (l *Loop) sendCommit(in membership.Commit, done func([]wire.Code)) {
	tagged, note := l.tagger.Tag(in.Offsets)
	in.Offsets = tagged

	l.lastCommitID++
	in.ID = l.lastCommitID
	l.commits[in.ID] = func(codes []wire.Code) {
		note(codes)
		done(codes)
	}
	l.step(in)
}

// CommitStarts commits start offsets, and waits for their error codes.
func (l *Loop) CommitStarts(ctx context.Context, offsets []wire.Offset) ([]wire.Code, error) {
	var codes []wire.Code
	done := make(chan error, 1)
	l.Post(func() {
		l.sendCommit(membership.Commit{Offsets: offsets, Starts: true}, func(c []wire.Code) {
			codes = c
			done <- nil
		})
	})

	if err := l.await(ctx, done); err != nil {
		return nil, err
	}
	return codes, nil
}

// Owns reports whether the member may commit a partition. It runs on the loop.
func (l *Loop) Owns(p strategy.TopicPartition) bool { return l.parts.Machine.Owns(p) }

// ConfirmedAfter reports whether the coordinator has accepted a heartbeat that
// was sent after t.
func (l *Loop) ConfirmedAfter(t time.Time) bool { return l.Status().Confirmed > t.Sub(l.opts.Started) }

// TopicsRefreshed reports that metadata has been refreshed. A JoinGroup request
// that was waiting for the refresh can now be sent.
func (l *Loop) TopicsRefreshed() { l.postStep(membership.PatternRefreshed{}) }

// Rejoin asks for a rebalance.
func (l *Loop) Rejoin(reason string) { l.postStep(membership.Rejoin{Reason: reason}) }

// StopWaiting makes a stopping member hand over without waiting for a
// successor.
func (l *Loop) StopWaiting() { l.postStep(membership.StopWaiting{}) }

// SetHealth says whether the member's handler and OnAssign work.
func (l *Loop) SetHealth(h membership.Health) { l.postStep(h) }

// RejoinIfStable asks for a rebalance if the group is still stable in the given
// generation.
func (l *Loop) RejoinIfStable(generation int32, cause rejoin.Cause, reason string) {
	l.Post(func() {
		s := l.Status()
		stays := !l.opts.Shutdown.HasBegun() || s.Succession.Role.Waits()
		if s.Generation == generation && s.State == membership.Stable && stays {
			l.step(membership.Rejoin{Reason: reason, Cause: cause})
		}
	})
}

// SetLabels replaces the member's labels.
func (l *Loop) SetLabels(labels map[string]string) error {
	return l.Call(context.Background(), func() error { return l.try(membership.Labels{To: labels}).Refused })
}

// SetCapacity changes the member's capacity. A nonzero capacity ends a Drain.
func (l *Loop) SetCapacity(n int32) error {
	return l.Call(context.Background(), func() error {
		err := l.try(membership.Capacity{To: n}).Refused
		if err == nil && n > 0 {
			l.endDrain(ErrDrainEnded)
		}
		return err
	})
}

// Drain gives up all partitions, and waits until the member owns none.
func (l *Loop) Drain(ctx context.Context) error {
	done := make(chan error, 1)
	l.Post(func() {
		l.drainers = append(l.drainers, done)
		if err := l.try(membership.Drain{}).Refused; err != nil {
			l.endDrain(err)
		}
	})
	return l.await(ctx, done)
}

func (l *Loop) endDrain(err error) {
	for _, done := range l.drainers {
		done <- err
	}
	l.drainers = nil
}

// Abandon ends the member because its cluster is gone. All partitions are lost,
// and [Result.Refusal] is err.
func (l *Loop) Abandon(err error) {
	l.Post(func() {
		l.abandoned.Store(true)
		l.start()
		l.beginShutdown("its cluster was replaced")
		l.step(membership.Abandon{Err: err})
	})
}

// Restore sets the labels and the capacity, unless they are nil. It does not
// wait, so it may be called before Run.
func (l *Loop) Restore(labels *map[string]string, capacity *int32) {
	if labels != nil {
		l.restore(membership.Labels{To: *labels})
	}
	if capacity != nil {
		l.restore(membership.Capacity{To: *capacity})
	}
}

func (l *Loop) restore(in membership.Input) {
	l.Post(func() {
		out := l.try(in)
		if out.Refused != nil {
			l.opts.Trouble(out.Refused)
		}
	})
}

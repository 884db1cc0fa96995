package consumer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// commit commits offsets that the application has.
func (r *readerRun) commit(ctx context.Context, offsets map[strategy.TopicPartition]callbacks.Offset) error {
	failed := map[strategy.TopicPartition]error{}
	var list []wire.Offset
	for at, o := range offsets {
		next, err := r.positions.admit(at, o)
		switch {
		case r.part(at) == nil:
			failed[at] = ErrNotOwned
		case err != nil && !errors.Is(err, ErrNotOwned): // which only says that reading has not begun
			failed[at] = err
		default:
			list = append(list, next)
		}
	}
	slices.SortFunc(list, func(a, b wire.Offset) int { return a.Compare(b.TopicPartition) })
	returned := timeCommit(ctx, offsets, r.observe)
	err := r.inTurn(ctx, func() error { return r.send(ctx, list, failed) })
	if err == nil {
		err = commitFailure(failed)
	}
	returned(err)
	return err
}

// inTurn calls commit while no other commit is being decided or sent.
func (r *readerRun) inTurn(ctx context.Context, commit func() error) error {
	select {
	case r.committing <- struct{}{}:
		defer func() { <-r.committing }()
		return commit()
	case <-ctx.Done():
		return fmt.Errorf("consumer: waiting for the previous commit: %w", context.Cause(ctx))
	}
}

// send commits offsets and adds those that were refused to failed.
func (r *readerRun) send(ctx context.Context, list []wire.Offset, failed map[strategy.TopicPartition]error) error {
	if len(list) == 0 {
		return nil
	}
	defer r.obstacles.commitPending(r.base.StalledAfter)()
	codes, err := r.lanes.CommitOutside(ctx, list)
	if err != nil {
		return fmt.Errorf("consumer: %w", err)
	}
	for i, code := range codes {
		if p := r.part(list[i].TopicPartition); p != nil {
			r.obstacles.committed(p.at, code, outsideError(code))
		}
		if code != wire.None {
			failed[list[i].TopicPartition] = outsideError(code)
			continue
		}
		r.positions.store(list[i])
		if p := r.part(list[i].TopicPartition); p != nil {
			p.stored.Store(list[i].Offset)
		}
	}
	return nil
}

// outsideError says what a code means for who is no member.
func outsideError(code wire.Code) error {
	switch code { //nolint:exhaustive // others say it themselves
	case wire.UnknownMemberID, wire.IllegalGeneration, wire.RebalanceInProgress:
		return fmt.Errorf("%w (%w)", ErrGroupHasMembers, sarama.KError(code))
	case wire.GroupAuthorizationFailed:
		return fmt.Errorf("%w (%w)", ErrGroupUnauthorized, sarama.KError(code))
	}
	return sarama.KError(code)
}

// commitOften commits what was handled, again and again until ctx ends.
func (r *readerRun) commitOften(ctx context.Context) {
	for pause(ctx, r.base.CommitInterval) {
		_ = r.inTurn(ctx, func() error { return r.commitHandled(ctx) }) // what failed was told, and is tried again
	}
}

// commitLast commits what was handled before the end.
func (r *readerRun) commitLast(ctx context.Context, deadline time.Time) {
	ctx, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline)
	defer cancel()
	if err := r.inTurn(ctx, func() error { return r.commitHandled(ctx) }); err != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.failure == nil {
			r.failure = err
		}
	}
}

// commitHandled commits what was handled. That nobody but the group's members may commit ends Run, as does a missing right.
func (r *readerRun) commitHandled(ctx context.Context) error {
	var list []wire.Offset
	for _, p := range r.list() {
		if o, ok := p.due(); ok {
			list = append(list, o)
		}
	}
	failed := map[strategy.TopicPartition]error{}
	returned := timeAutoCommit(list, r.observe)
	if err := r.send(ctx, list, failed); err != nil {
		returned(err)
		return err // it is tried again, or Run ends
	}
	returned(commitFailure(failed))
	if len(failed) == 0 {
		return nil
	}
	err := &callbacks.CommitError{Failed: failed}
	r.observe(CommitFailed{Err: err})
	if errors.Is(err, ErrGroupHasMembers) || errors.Is(err, ErrGroupUnauthorized) {
		r.fail(err)
	}
	return err
}

// keepOffsets commits the group's offsets again at intervals, until ctx ends.
// Kafka expires each offset of a group without members offsets.retention.minutes
// after its last commit. The shortest retention is one minute.
func (r *readerRun) keepOffsets(ctx context.Context) {
	interval := min(max(10*r.base.CommitInterval, time.Second/2), 20*time.Second)
	for pause(ctx, interval) {
		bounded, cancel := context.WithTimeout(ctx, interval+r.conf.Net.DialTimeout)
		err := r.inTurn(bounded, func() error { return r.recommit(bounded) })
		cancel()
		if err != nil && ctx.Err() == nil {
			r.log.Warn("renewing committed offsets failed; retrying", "error", err)
		}
	}
}

// recommit commits what the coordinator has, so that nothing changes but the time.
func (r *readerRun) recommit(ctx context.Context) error {
	parts := r.list()
	list := make([]strategy.TopicPartition, len(parts))
	for i, p := range parts {
		list[i] = p.at
	}
	stored, err := r.lanes.Committed(ctx, list) // waits for open transactions
	refused, err := refusedOf(err)
	if err != nil {
		return err
	}
	var offsets []wire.Offset
	for _, p := range parts {
		if o, ok := stored[p.at]; ok {
			offsets = append(offsets, wire.Offset{TopicPartition: p.at, Offset: o.Offset, LeaderEpoch: o.LeaderEpoch,
				Metadata: o.Metadata})
		} else if refused[p.at] == nil {
			p.stored.Store(none) // if it has expired during an outage, it is due again
		}
	}
	codes, err := r.lanes.CommitOutside(ctx, offsets)
	for _, code := range codes {
		// The offsets of a group with members do not expire.
		if refusal := outsideError(code); code != wire.None && !errors.Is(refusal, ErrGroupHasMembers) {
			return refusal
		}
	}
	return err
}

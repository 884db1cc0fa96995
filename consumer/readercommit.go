package consumer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/membership/wire"
	"github.com/assignkit/assignkit/strategy"
)

// commit commits offsets that the application has.
func (r *readerRun) commit(ctx context.Context, offsets map[strategy.TopicPartition]callbacks.Offset) error {
	failed := map[strategy.TopicPartition]error{}
	var list []wire.Offset
	for at, o := range offsets {
		r.mu.Lock()
		read := r.parts[at] != nil
		r.mu.Unlock()
		switch {
		case !read:
			failed[at] = ErrNotOwned
		case o.Offset < 0:
			failed[at] = fmt.Errorf("offset %d is negative", o.Offset)
		default:
			list = append(list, wire.Offset{TopicPartition: at, Offset: o.Offset, Metadata: o.Metadata})
		}
	}
	slices.SortFunc(list, func(a, b wire.Offset) int { return a.Compare(b.TopicPartition) })
	returned := timeCommit(ctx, offsets, r.observe)
	err := r.send(ctx, list, failed)
	if err == nil {
		err = commitFailure(failed)
	}
	returned(err)
	return err
}

// send commits offsets and adds those that were refused to failed.
func (r *readerRun) send(ctx context.Context, list []wire.Offset, failed map[strategy.TopicPartition]error) error {
	if len(list) == 0 {
		return nil
	}
	for i, o := range list {
		list[i].LeaderEpoch = r.epochs.before(o.TopicPartition, o.Offset)
	}
	codes, err := r.lanes.CommitOutside(ctx, list)
	if err != nil {
		return fmt.Errorf("consumer: %w", err)
	}
	for i, code := range codes {
		if code != wire.None {
			failed[list[i].TopicPartition] = outsideError(code)
			continue
		}
		r.mu.Lock()
		if p := r.parts[list[i].TopicPartition]; p != nil {
			p.stored.Store(list[i].Offset)
		}
		r.mu.Unlock()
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
		_ = r.commitHandled(ctx) // what failed was told, and is tried again
	}
}

// commitLast commits what was handled before the end.
func (r *readerRun) commitLast(ctx context.Context, deadline time.Time) {
	ctx, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline)
	defer cancel()
	if err := r.commitHandled(ctx); err != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.failure == nil {
			r.failure = err
		}
	}
}

// commitHandled commits what was handled. That nobody but the group's members may commit ends Run, as does a missing right.
func (r *readerRun) commitHandled(ctx context.Context) error {
	r.committing.Lock()
	defer r.committing.Unlock()
	var list []wire.Offset
	for _, p := range r.list() {
		if next := p.due(); next != none {
			list = append(list, wire.Offset{TopicPartition: p.at, Offset: next})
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

package groupclient

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// noGeneration is that of who commits without being a member.
const noGeneration = -1

// CommitOutside commits offsets of the group without being a member of it, and returns a code for each. Coordinators take that only while
// the group has no members: to others they answer [wire.UnknownMemberID]. It finds the coordinator itself, and tries again where that is
// away, loading or another one, until it has answered for all or ctx or the lanes end. One call commits at a time; others wait.
func (l *Lanes) CommitOutside(ctx context.Context, offsets []wire.Offset) ([]wire.Code, error) {
	codes := make([]wire.Code, len(offsets))
	left := make([]int, len(offsets)) // indices of those that have no answer yet
	for i := range left {
		left[i] = i
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(l.ended, func() { cancel(errClosed) })()
	var last error
	for wait := leastWait; len(left) > 0; wait = min(2*wait, mostWait) {
		var err error
		if left, err = l.outside.commit(ctx, offsets, left, codes); len(left) == 0 {
			break
		}
		if ctx.Err() == nil {
			last = err
			l.cfg.Logger.Debug("offsets are committed again", "error", err, "after", wait)
		}
		select {
		case <-ctx.Done():
			err := fmt.Errorf("the coordinator has not answered to the commit of %d offsets: %w", len(left), context.Cause(ctx))
			if last != nil {
				err = fmt.Errorf("%w; before that: %w", err, last)
			}
			return nil, err
		case <-time.After(wait):
		}
	}
	return codes, nil
}

// commit commits those offsets that are left, once, and returns those that are to be tried again, with the reason.
func (f *fetcher) commit(ctx context.Context, offsets []wire.Offset, left []int, codes []wire.Code) (again []int, err error) {
	select {
	case f.turn <- struct{}{}:
	case <-ctx.Done():
		return left, context.Cause(ctx)
	}
	defer func() { <-f.turn }()
	if f.lanes.ended.Err() != nil {
		return left, errClosed
	}
	if err := f.connect(ctx); err != nil {
		return f.refused(left, codes, err)
	}
	request := wire.Commit{Group: f.lanes.cfg.Group, Generation: noGeneration}
	for _, i := range left {
		request.Offsets = append(request.Offsets, offsets[i])
	}
	reply, err := call(ctx, f.conn, f.timeout,
		func(b *sarama.Broker) (wire.Reply, error) { return commit(b, &request) })
	if err != nil {
		err = fmt.Errorf("broker %s: %w", f.conn.Addr(), conn.Explain(err))
		f.drop()
		return left, err
	}
	moved := false
	for n, code := range reply.(wire.CommitReply).Codes {
		i := left[n]
		switch codes[i] = code; code.Kind() { //nolint:exhaustive // all others are an answer
		case wire.Moved:
			moved = true
			fallthrough
		case wire.Passing:
			again = append(again, i)
			err = fmt.Errorf("broker %s: %w", f.conn.Addr(), sarama.KError(code))
		}
	}
	if moved {
		f.drop()
	}
	return again, err
}

// refused deals with an error of finding the coordinator: one that lasts is the answer for all offsets.
func (f *fetcher) refused(left []int, codes []wire.Code, err error) ([]int, error) {
	code, ok := errors.AsType[sarama.KError](err)
	if !ok || wire.Code(code).Kind() != wire.Final {
		return left, err
	}
	for _, i := range left {
		codes[i] = wire.Code(code)
	}
	return nil, err
}

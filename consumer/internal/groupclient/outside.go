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

// noGeneration marks a commit from outside the group.
const noGeneration = -1

// CommitOutside commits offsets without being a member, and returns a code for each.
// If the group has members, that is [wire.UnknownMemberID]. It retries while the
// coordinator is unavailable, loading or moved, until ctx ends or the client is
// closed. Concurrent calls take turns.
func (l *Client) CommitOutside(ctx context.Context, offsets []wire.Offset) ([]wire.Code, error) {
	codes := make([]wire.Code, len(offsets))
	left := make([]int, len(offsets)) // indices of the offsets without a result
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
			l.cfg.Logger.Debug("commit failed; retrying", "error", err, "after", wait)
		}
		select {
		case <-ctx.Done():
			err := fmt.Errorf("the coordinator did not respond to a commit of %d offsets: %w", len(left),
				context.Cause(ctx))
			if last != nil {
				err = fmt.Errorf("%w; before that: %w", err, last)
			}
			return nil, err
		case <-time.After(wait):
		}
	}
	return codes, nil
}

// commit sends the offsets that are left once, and returns those to retry and why.
func (f *offsetConn) commit(
	ctx context.Context, offsets []wire.Offset, left []int, codes []wire.Code,
) (again []int, err error) {
	select {
	case f.turn <- struct{}{}:
	case <-ctx.Done():
		return left, context.Cause(ctx)
	}
	defer func() { <-f.turn }()
	if f.client.ended.Err() != nil {
		return left, errClosed
	}
	if err := f.connect(ctx); err != nil {
		return f.findFailed(left, codes, err)
	}
	request := wire.Commit{Group: f.client.cfg.Group, Generation: noGeneration}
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
		switch codes[i] = code; code.Kind() { //nolint:exhaustive // all others are final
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

// findFailed makes a permanent FindCoordinator error the code of all offsets.
func (f *offsetConn) findFailed(left []int, codes []wire.Code, err error) ([]int, error) {
	code, ok := errors.AsType[sarama.KError](err)
	if !ok || wire.Code(code).Kind() != wire.Final {
		return left, err
	}
	for _, i := range left {
		codes[i] = wire.Code(code)
	}
	return nil, err
}

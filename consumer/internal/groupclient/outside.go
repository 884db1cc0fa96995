package groupclient

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/wait"
)

// noGeneration marks a commit from outside the group.
const noGeneration = -1

// CommitOutside commits offsets without being a member, and returns an error
// code for each offset. If the group has members, the code is
// [wire.UnknownMemberID]. CommitOutside retries while the coordinator is
// unavailable, loading or moved, until ctx ends or the client is closed. It
// splits a large commit into several requests. Concurrent calls send their
// requests one at a time.
func (c *Client) CommitOutside(ctx context.Context, offsets []wire.Offset) ([]wire.Code, error) {
	return c.CommitAs(ctx, Sender{Generation: noGeneration}, offsets)
}

// A Sender is a member in one generation.
type Sender struct {
	MemberID   string
	Generation int32
}

// CommitAs is like CommitOutside, for a member. It is for partitions that the
// member does not own, as it keeps no order with the member's other commits.
func (c *Client) CommitAs(ctx context.Context, from Sender, offsets []wire.Offset) ([]wire.Code, error) {
	codes := make([]wire.Code, len(offsets))
	left := make([]int, len(offsets)) // indices of the offsets without a result
	for i := range left {
		left[i] = i
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(c.ended, func() { cancel(errClosed) })()

	var last error
	for attempt := 1; len(left) > 0; attempt++ {
		// A large commit takes several requests, with no backoff between them.
		var err error
		for err == nil && len(left) > 0 {
			left, err = c.outside.commit(ctx, from, offsets, left, codes)
		}
		if len(left) == 0 {
			break
		}

		delay := wait.Backoff(leastWait, mostWait, attempt)
		if ctx.Err() == nil {
			last = err
			c.cfg.Logger.Debug("commit failed; retrying", "error", err, "after", delay)
		}
		if !wait.Sleep(ctx, delay) {
			err := fmt.Errorf("the coordinator did not respond to a commit of %d offsets: %w", len(left),
				context.Cause(ctx))
			if last != nil {
				err = fmt.Errorf("%w; before that: %w", err, last)
			}
			return nil, err
		}
	}
	return codes, nil
}

// commit sends one OffsetCommit request. The left parameter holds the indices
// of the offsets to send. commit returns the indices that still need to be
// sent, and an error if the caller should back off first.
func (o *offsetConn) commit(
	ctx context.Context, from Sender, offsets []wire.Offset, left []int, codes []wire.Code,
) (again []int, err error) {
	select {
	case o.turn <- struct{}{}:
	case <-ctx.Done():
		return left, context.Cause(ctx)
	}
	defer func() { <-o.turn }()

	if o.client.ended.Err() != nil {
		return left, errClosed
	}
	if err := o.connect(ctx); err != nil {
		return o.findFailed(left, codes, err)
	}

	request := wire.Commit{Group: o.client.cfg.Group, MemberID: from.MemberID, Generation: from.Generation}
	for _, i := range left {
		request.Offsets = append(request.Offsets, offsets[i])
	}
	limit := &o.client.outsideLimit
	request.Offsets = request.Offsets[:limit.Fit(request.Group, request.Offsets)]

	reply, err := o.timeout.Timed(func(d time.Duration) (wire.Reply, error) {
		return o.conn.commit(ctx, &request, d)
	})
	if err != nil {
		o.drop()
		return left, conn.Explain(err)
	}

	// A request that may have been too large lowers the limit, and its offsets
	// are sent again in smaller ones.
	results := reply.(wire.CommitReply).Codes
	split := limit.Observe(request.Group, request.Offsets, results)
	moved := false
	for n, code := range results {
		i := left[n]
		if split && code.MayBeTooLarge() {
			again = append(again, i)
		}
		codes[i] = code
		switch code.Kind() { //nolint:exhaustive // all others are final
		case wire.Moved:
			moved = true
			fallthrough
		case wire.Transient:
			again = append(again, i)
			err = fmt.Errorf("broker %s: %w", o.conn.Addr(), sarama.KError(code))
		}
	}

	if moved {
		// The next request then looks the coordinator up again.
		o.drop()
	}

	unsent := left[len(results):]
	again = append(again, unsent...)
	return again, err
}

// findFailed handles a FindCoordinator error. If the error is permanent, it
// becomes the result of every remaining offset.
func (o *offsetConn) findFailed(left []int, codes []wire.Code, err error) ([]int, error) {
	code, ok := errors.AsType[sarama.KError](err)
	if !ok || wire.Code(code).Kind() != wire.Final {
		return left, err
	}

	for _, i := range left {
		codes[i] = wire.Code(code)
	}
	return nil, err
}

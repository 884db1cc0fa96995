package groupclient

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/loglimit"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// The backoff of an offset fetch doubles from leastWait up to mostWait.
const (
	leastWait = 50 * time.Millisecond
	mostWait  = time.Second
)

// ErrUnanswered is part of the error when the context ends before an offset
// fetch has succeeded.
var ErrUnanswered = errors.New("the coordinator did not say which offsets are committed")

var errPending = fmt.Errorf("an open transaction has not ended: %w", sarama.ErrUnstableOffsetCommit)

var errUnknownID = fmt.Errorf("the coordinator does not know the topic's id: %w", transport.ErrUnknownTopicID)

var errNoOffset = errors.New("the OffsetFetch response has no valid offset for the partition")

// An Offset is a committed offset.
type Offset struct {
	Offset      int64 // the offset of the next record to process
	LeaderEpoch int32 // the leader epoch of the preceding record; -1 if unknown
	Metadata    string
	TopicID     [16]byte // zero if unknown
}

// Committed returns the committed offsets of parts, omitting partitions without
// a commit. It waits for open transactions, and uses its own connection so that
// it does not delay heartbeats and commits. Concurrent calls send their
// requests one at a time.
//
// It retries until ctx ends or the client is closed, except after a permanent
// error such as [sarama.ErrGroupAuthorizationFailed]. If only some partitions
// are refused, it returns the others together with a [*Refusal].
func (c *Client) Committed(
	ctx context.Context, parts []strategy.TopicPartition,
) (map[strategy.TopicPartition]Offset, error) {
	return c.committed(ctx, c.offsets, parts, math.MaxInt64)
}

// CommittedWithin is like Committed, but the patience parameter limits the wait
// for open transactions. After that time, the [*Refusal] also lists the
// partitions whose offsets are pending; see [IsPending].
func (c *Client) CommittedWithin(
	ctx context.Context, parts []strategy.TopicPartition, patience time.Duration,
) (map[strategy.TopicPartition]Offset, error) {
	return c.committed(ctx, c.offsets, parts, patience)
}

// IsPending reports whether err means that a committed offset is only
// temporarily unavailable. An open transaction holds the offset, the client or
// the coordinator has a stale topic id, or the response lacked the offset.
func IsPending(err error) bool {
	return errors.Is(err, sarama.ErrUnstableOffsetCommit) || errors.Is(err, transport.ErrUnknownTopicID) ||
		errors.Is(err, errNoOffset)
}

// CommittedSoFar is like Committed, but does not wait for open transactions. It
// uses a separate connection, so that it never delays the offset fetch of a
// newly assigned partition.
func (c *Client) CommittedSoFar(
	ctx context.Context, parts []strategy.TopicPartition,
) (map[strategy.TopicPartition]Offset, error) {
	return c.committed(ctx, c.lags, parts, 0)
}

// Stored is like CommittedWithin with a zero timeout. It also returns
// metadata-only commits, whose offset is -1.
func (c *Client) Stored(
	ctx context.Context, parts []strategy.TopicPartition,
) (map[strategy.TopicPartition]Offset, error) {
	return c.stored(ctx, c.offsets, parts, 0)
}

// Annotations is like Stored, but shares the connection of CommittedSoFar. If
// parts is nil, it returns all the group's commits. Config.TopicID must be nil.
func (c *Client) Annotations(
	ctx context.Context, parts []strategy.TopicPartition,
) (map[strategy.TopicPartition]Offset, error) {
	return c.fetchUntilAnswered(ctx, c.lags, parts, 0)
}

func (c *Client) committed(
	ctx context.Context, connection *offsetConn, parts []strategy.TopicPartition, patience time.Duration,
) (map[strategy.TopicPartition]Offset, error) {
	found, err := c.stored(ctx, connection, parts, patience)
	maps.DeleteFunc(found, func(_ strategy.TopicPartition, o Offset) bool { return o.Offset < 0 })
	return found, err
}

func (c *Client) stored(
	ctx context.Context, connection *offsetConn, parts []strategy.TopicPartition, patience time.Duration,
) (map[strategy.TopicPartition]Offset, error) {
	if len(parts) == 0 {
		return map[strategy.TopicPartition]Offset{}, nil
	}
	return c.fetchUntilAnswered(ctx, connection, parts, patience)
}

// fetchUntilAnswered repeats an offset fetch until it has a result or a
// permanent error, or ctx ends. patience limits only the wait for pending
// offsets; see [IsPending].
func (c *Client) fetchUntilAnswered(
	ctx context.Context, connection *offsetConn, parts []strategy.TopicPartition, patience time.Duration,
) (map[strategy.TopicPartition]Offset, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(c.ended, func() { cancel(errClosed) })()

	var last error            // the last error before ctx ended
	var pendingFrom time.Time // when an offset was first seen pending
	for attempt := 1; ; attempt++ {
		found, err := connection.fetch(ctx, parts)
		delay := wait.Backoff(leastWait, mostWait, attempt)
		_, refused := errors.AsType[*Refusal](err)
		if !refused && ctx.Err() == nil {
			c.cfg.Outcome(failedRequest(err), err)
		}

		// A refusal of some partitions is a result too, unless waiting may
		// resolve it.
		if err == nil || refused {
			if !IsPending(err) {
				return found, err
			}
			if pendingFrom.IsZero() {
				pendingFrom = time.Now()
			}
			delay = min(delay, patience-time.Since(pendingFrom))
			if delay <= 0 {
				return found, err
			}
		} else if transport.KindOf(err) == transport.Final {
			return nil, fmt.Errorf("the committed offsets of group %s: %w", c.cfg.Group, Advise(err, c.cfg.Group))
		}

		if ctx.Err() == nil {
			last = err
			if omitted, ok := connection.retries.Allow(); ok {
				c.cfg.Logger.With(omitted...).Debug("fetching committed offsets failed; retrying",
					"error", err, "after", delay)
			}
		}
		if !wait.Sleep(ctx, delay) {
			return nil, unanswered(context.Cause(ctx), last, len(parts))
		}
	}
}

func unanswered(cause, last error, partitions int) error {
	err := fmt.Errorf("%w (of %d partitions): %w", ErrUnanswered, partitions, cause)
	if partitions == 0 { // the request was for all of the group's offsets
		err = fmt.Errorf("%w: %w", ErrUnanswered, cause)
	}
	if last != nil {
		if r, refused := errors.AsType[*Refusal](last); refused {
			last = r.firstPending() // callers would mistake a Refusal for a partial result
		}
		err = fmt.Errorf("%w; before that: %w", err, last)
	}
	return err
}

// Advise adds a hint about the missing ACL to an authorisation error.
func Advise(err error, group string) error {
	switch {
	case errors.Is(err, sarama.ErrGroupAuthorizationFailed):
		return fmt.Errorf("%w; an ACL is missing: Read on Group %s", err, group)
	case transport.KindOf(err) == transport.Denied:
		return fmt.Errorf("%w; an ACL is missing: Read on Topic", err)
	}
	return err
}

// An offsetConn is a coordinator connection that the state machine does not
// use.
type offsetConn struct {
	client  *Client
	stable  bool // requests set RequireStable, to wait for open transactions
	retries loglimit.Limit
	needed  atomic.Bool   // a request has needed a connection
	turn    chan struct{} // a lock that guards the fields below
	conn    socket        // the connection to the coordinator, if one is open
	timeout *conn.Timeout

	refreshed time.Time // when UnknownID was last called
	fetched   time.Time // when the last offset fetch ended
}

func newOffsetConn(c *Client, stable bool) *offsetConn {
	return &offsetConn{client: c, stable: stable, turn: make(chan struct{}, 1), timeout: c.newTimeout()}
}

// fetch sends one OffsetFetch request. It retries once on a new connection if
// the idle connection turns out to be closed or unresponsive.
func (o *offsetConn) fetch(
	ctx context.Context, parts []strategy.TopicPartition,
) (map[strategy.TopicPartition]Offset, error) {
	select {
	case o.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	defer func() { <-o.turn }()
	if o.client.ended.Err() != nil {
		return nil, errClosed
	}

	o.takeEarly(ctx)
	used := o.conn.Conn != nil
	resp, err := o.first(ctx, parts)
	if err != nil && used && (hungUp(err) || errors.Is(err, errSilent)) && ctx.Err() == nil {
		resp, err = o.request(ctx, parts)
	}
	if err != nil {
		return nil, err
	}

	// A nil list has asked for all of the group's offsets.
	if parts == nil {
		parts = slices.Collect(maps.Keys(resp.partitions))
	}
	found, err := decodeOffsets(resp, o.client.cfg.Group, parts)
	if errors.Is(err, transport.ErrUnknownTopicID) && time.Since(o.refreshed) >= mostWait {
		o.refreshed = time.Now() // limit the rate, as a refresh may itself fetch offsets
		o.client.cfg.UnknownID()
	}

	if _, refused := errors.AsType[*Refusal](err); err != nil && !refused {
		err = fmt.Errorf("broker %s: %w", o.conn.Addr(), err)
		if !errors.Is(err, sarama.ErrUnstableOffsetCommit) && !errors.Is(err, sarama.ErrOffsetsLoadInProgress) {
			o.drop() // another broker may be the coordinator by now
		}
		return nil, err
	}
	return found, err
}

// A connection without a fetch for idleAfter may have been dropped silently, so
// it gets only idleTimeout to respond. On a connection in use, a slow response
// more likely means a busy process, for which reconnecting is slower still.
const (
	idleAfter   = 5 * time.Second
	idleTimeout = time.Second
)

// errSilent means that a reused connection did not respond within idleTimeout.
var errSilent = errors.New("no response")

// The method named first makes the first attempt at an OffsetFetch request. It
// uses a short timeout if it reuses an idle connection.
func (o *offsetConn) first(ctx context.Context, parts []strategy.TopicPartition) (*fetchedOffsets, error) {
	if o.conn.Conn != nil && time.Since(o.fetched) >= idleAfter {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, idleTimeout, errSilent)
		defer cancel()
	}
	return o.request(ctx, parts)
}

// request sends an OffsetFetch request. If that fails, it closes the
// connection.
func (o *offsetConn) request(
	ctx context.Context, parts []strategy.TopicPartition,
) (*fetchedOffsets, error) {
	if err := o.connect(ctx); err != nil {
		return nil, err
	}

	resp, err := o.timeout.Timed(func(timeout time.Duration) (*fetchedOffsets, error) {
		return o.conn.fetchOffsets(ctx, &o.client.cfg, parts, o.stable, timeout)
	})
	o.fetched = time.Now()
	if err != nil {
		o.drop()
	}
	return resp, conn.Explain(err)
}

// connect finds the coordinator and connects to it, if there is no connection.
func (o *offsetConn) connect(ctx context.Context) error {
	if o.conn.Conn != nil {
		return nil
	}

	first := !o.needed.Swap(true)
	found, err := o.client.find(ctx, first)
	if err != nil {
		return lookupError{err}
	}
	if found.Code != wire.None {
		return lookupError{fmt.Errorf("finding the coordinator: %w", sarama.KError(found.Code))}
	}

	o.conn, err = o.client.dial(ctx, found.Node, o.timeout)
	return err
}

func (o *offsetConn) drop() {
	o.conn.Close()
	o.conn = socket{}
}

// close waits for any running request and closes the connection. The client is
// already closed, so no new request can start.
func (o *offsetConn) close() {
	o.turn <- struct{}{}
	defer func() { <-o.turn }()
	if o.conn.Conn != nil {
		o.drop()
	}
}

// decodeOffsets extracts the committed offsets from a response. If partitions
// are missing or have errors, it returns the other offsets and a [*Refusal].
func decodeOffsets(
	resp *fetchedOffsets, group string, parts []strategy.TopicPartition,
) (map[strategy.TopicPartition]Offset, error) {
	found := make(map[strategy.TopicPartition]Offset, len(parts))
	switch resp.code { //nolint:exhaustive // all others are errors
	case sarama.ErrNoError:
	case sarama.ErrGroupIDNotFound: // the group has no offsets
		return found, nil
	default:
		return nil, resp.code
	}

	refused := map[strategy.TopicPartition]error{}
	for _, part := range parts {
		switch fetched, ok := resp.partitions[part]; {
		case !ok:
			refused[part] = errNoOffset
		case fetched.code == sarama.ErrUnstableOffsetCommit:
			refused[part] = errPending
		case fetched.code == transport.ErrUnknownTopicID:
			refused[part] = errUnknownID
		case ofTopic(fetched.code):
			refused[part] = Advise(fetched.code, group)
		case fetched.code != sarama.ErrNoError:
			return nil, fmt.Errorf("%s-%d: %w", part.Topic, part.Partition, fetched.code)
		case fetched.Offset.Offset == sarama.OffsetOldest: // Sarama's ResetOffset commits this in place of no offset
		case fetched.Offset.Offset < -1:
			refused[part] = fmt.Errorf("%w: it has %d", errNoOffset, fetched.Offset.Offset)
		case fetched.Offset.Offset >= 0 || fetched.Metadata != "":
			// An offset of -1 counts only with metadata; see [Client.Stored].
			found[part] = fetched.Offset
		}
	}

	if len(refused) > 0 {
		return found, &Refusal{Group: group, Partitions: refused}
	}
	return found, nil
}

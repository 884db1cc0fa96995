package saramawrap

import (
	"context"
	"errors"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/task"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// brokers sends the wrapper's requests on the connections of a Sarama client.
type brokers struct {
	client   sarama.Client
	group    string
	seeds    []string    // nil for a client of the application
	own      *connection // nil unless Sarama's group uses the client too
	attached bool        // the client is an attachment's, so no group refreshes its metadata
}

// ask sends a request to the coordinator. After a broken connection or a
// retriable error code, it looks the coordinator up again, and retries up to
// Metadata.Retry.Max times, as Sarama does in its lookups. send must return a
// response's error code as a sarama.KError.
//
// Sarama's requests cannot be cancelled, so the attempts run on another
// goroutine. If ctx ends, ask returns at once, and the current attempt goes on.
func ask[T any](ctx context.Context, b brokers, send func(*sarama.Broker) (T, error)) (T, error) {
	retries := b.client.Config().Metadata.Retry
	attempts := task.Start(guard.ErrExited, func() (T, error) {
		for left := retries.Max; ; left-- {
			result, repeat, err := askOnce(b, send)
			if !repeat || left <= 0 || !wait.Sleep(ctx, retries.Backoff) {
				return result, err
			}
		}
	})
	if !attempts.Wait(ctx.Done()) {
		return *new(T), context.Cause(ctx)
	}
	return attempts.Value, attempts.Err
}

func askOnce[T any](b brokers, send func(*sarama.Broker) (T, error)) (result T, repeat bool, _ error) {
	coordinator, done, err := b.connect()
	if err != nil {
		done()
		return result, true, err
	}

	result, err = send(coordinator)
	done()
	code, responded := errors.AsType[sarama.KError](err)
	switch {
	case err == nil, responded && !isRetriable(code):
		return result, false, err
	case !responded:
		_ = coordinator.Close() // stop Sarama from reusing the broken connection
	}
	_ = b.client.RefreshCoordinator(b.group) // the next attempt shows whether it has worked
	return result, true, err
}

// confirm returns nil if the member is in the group's current generation, and
// the time at which it sent the deciding heartbeat. p is any partition of the
// member.
func (b brokers) confirm(ctx context.Context, e callbacks.Event, p strategy.TopicPartition) (time.Time, error) {
	// Each request gets a whole session timeout, because each may wait behind a
	// slow commit on the same connection.
	limit := b.client.Config().Consumer.Group.Session.Timeout
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(limit, func() { cancel(context.DeadlineExceeded) })
	defer timer.Stop()

	return ask(ctx, b, func(coordinator *sarama.Broker) (time.Time, error) {
		asked := time.Now()
		if err := b.heartbeat(coordinator, e); err != nil {
			return asked, err
		}

		// A coordinator that is loading its groups accepts any heartbeat, but
		// it refuses to fetch offsets. So only a heartbeat after a fetch proves
		// that the member is in the group. Other errors of the fetch, as for a
		// deleted topic, do not matter.
		timer.Reset(limit)
		_, err := b.fetchOffsets(coordinator, map[string][]int32{p.Topic: {p.Partition}}, false)
		if isUnavailable(err) {
			return asked, err
		}

		timer.Reset(limit)
		asked = time.Now()
		return asked, b.heartbeat(coordinator, e)
	})
}

// beatOnce returns the error code of one heartbeat, or ErrNoError if it gets no
// response. It does not retry, because Sarama is about to join.
func (b brokers) beatOnce(e callbacks.Event) sarama.KError {
	coordinator, err := b.client.Coordinator(b.group)
	if err != nil {
		return sarama.ErrNoError
	}

	err = b.heartbeat(coordinator, e)
	code, responded := errors.AsType[sarama.KError](err)

	// Sarama is about to join on this connection, and would not open it again.
	if err != nil && !responded {
		balance.Reconnect(b.client, coordinator)
	}
	return code
}

// isGenerationOver reports whether the coordinator says that the member's
// generation is over.
func (b brokers) isGenerationOver(e callbacks.Event) bool {
	// Any reason but LossFailed means that the member is unknown or fenced, or
	// has an old generation.
	code := b.beatOnce(e)
	return code == sarama.ErrRebalanceInProgress || lossReason(code) != callbacks.LossFailed
}

func (b brokers) describe(coordinator *sarama.Broker) (*sarama.GroupDescription, error) {
	response, err := coordinator.DescribeGroups(&sarama.DescribeGroupsRequest{Groups: []string{b.group}})
	switch {
	case err != nil:
		return nil, err
	case len(response.Groups) != 1:
		return nil, sarama.ErrIncompleteResponse
	case response.Groups[0].ErrorCode != 0:
		return nil, sarama.KError(response.Groups[0].ErrorCode)
	}
	return response.Groups[0], nil
}

// groupState returns the state of the group, such as "Stable".
func (b brokers) groupState(ctx context.Context) (string, error) {
	group, err := ask(ctx, b, b.describe)
	if err != nil {
		return "", err
	}
	return group.State, nil
}

// groupStateSoon is groupState for a caller that must wait only briefly.
func (b brokers) groupStateSoon(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, b.client.Config().Consumer.Group.Session.Timeout/10)
	defer cancel()
	return b.groupState(ctx)
}

// heartbeat sends one heartbeat, and returns its error code as the error.
func (b brokers) heartbeat(coordinator *sarama.Broker, e callbacks.Event) error {
	request := &sarama.HeartbeatRequest{GroupId: b.group, MemberId: e.Member, GenerationId: e.Generation}
	request.GroupInstanceId = b.instanceID()
	if request.GroupInstanceId != nil {
		request.Version = 3 // the first with an instance id
	}

	response, err := coordinator.Heartbeat(request)
	if err == nil && response.Err != sarama.ErrNoError {
		return response.Err
	}
	return err
}

func (b brokers) instanceID() *string {
	if id := b.client.Config().Consumer.Group.InstanceId; id != "" {
		return &id
	}
	return nil
}

// committed returns the group's offsets, for those partitions that have one.
func (b brokers) committed(
	ctx context.Context, claims map[string][]int32,
) (map[strategy.TopicPartition]callbacks.Offset, error) {
	return ask(ctx, b, func(coordinator *sarama.Broker) (map[strategy.TopicPartition]callbacks.Offset, error) {
		return b.fetchOffsets(coordinator, claims, false)
	})
}

// inTransaction stands for an offset that an open transaction may commit.
const inTransaction = -2

// fetchOffsets sends one OffsetFetch request. The result leaves out partitions
// without a commit. If stable is true, it has inTransaction for those with an
// offset in an open transaction, which brokers report since Kafka 2.5.
func (b brokers) fetchOffsets(
	coordinator *sarama.Broker, claims map[string][]int32, stable bool,
) (map[strategy.TopicPartition]callbacks.Offset, error) {
	request := sarama.NewOffsetFetchRequest(b.client.Config().Version, b.group, claims)
	request.RequireStable = stable && request.Version >= 7 // the first with that field
	response, err := coordinator.FetchOffset(request)

	// For Kafka 2.4, Sarama lowers the request's version, and then refuses to
	// encode that field. It has sent nothing.
	if request.RequireStable && request.Version < 7 {
		request.RequireStable = false
		response, err = coordinator.FetchOffset(request)
	}
	if err != nil {
		return nil, err
	}
	if code := response.GroupError(); !errors.Is(code, sarama.ErrNoError) {
		return nil, code
	}

	offsets := map[strategy.TopicPartition]callbacks.Offset{}
	for p := range callbacks.Each(partitionlist.FromMap(claims)) {
		switch block := response.GetBlock(p.Topic, p.Partition); {
		case block == nil:
			return nil, sarama.ErrIncompleteResponse
		case stable && block.Err == sarama.ErrUnstableOffsetCommit:
			offsets[p] = callbacks.Offset{Offset: inTransaction}
		case block.Err != sarama.ErrNoError:
			return nil, &callbacks.PartitionError{Op: "fetch the offset of", Partition: p, Err: block.Err}
		case block.Offset >= 0:
			// Package consumer may have put a prefix of its own into the
			// metadata.
			offsets[p] = callbacks.Offset{Offset: block.Offset, Metadata: finished.Application(block.Metadata)}
		}
	}
	return offsets, nil
}

// commit commits offsets as the member and generation of e. It returns the
// partitions that the coordinator has refused, or an error for all of them.
func (b brokers) commit(
	ctx context.Context, e callbacks.Event, offsets map[strategy.TopicPartition]callbacks.Offset,
) (map[strategy.TopicPartition]error, error) {
	request := sarama.NewOffsetCommitRequest(b.client.Config(), b.group)
	request.ConsumerID = e.Member
	request.ConsumerGroupGeneration = e.Generation
	request.GroupInstanceId = b.instanceID()
	for p, o := range offsets {
		request.AddBlockWithLeaderEpoch(p.Topic, p.Partition, o.Offset, noLeaderEpoch, 0, o.Metadata)
	}

	return ask(ctx, b, func(coordinator *sarama.Broker) (map[strategy.TopicPartition]error, error) {
		response, err := coordinator.CommitOffset(request)
		if err != nil {
			return nil, err
		}

		failed := map[strategy.TopicPartition]error{}
		for p := range offsets {
			switch code, ok := response.Errors[p.Topic][p.Partition]; {
			case !ok:
				failed[p] = sarama.ErrIncompleteResponse
			case isRetriable(code):
				return nil, code // ask repeats the whole request
			case code != sarama.ErrNoError:
				failed[p] = code
			}
		}
		return failed, nil
	})
}

const noLeaderEpoch = -1

// minPause keeps a short Metadata.Retry.Backoff from causing a busy loop.
const minPause = 50 * time.Millisecond

// retryWhile repeats an operation while its error is retriable and ctx lasts,
// because Sarama's retries end sooner than a broker's failover. The first
// attempt runs to its end even if ctx has ended, so that a shutdown still gets
// one try.
func (o *ownership) retryWhile(
	ctx context.Context, operation string, retriable func(error) bool, attempt func(context.Context) error,
) error {
	err := attempt(context.WithoutCancel(ctx))
	if err == nil || !retriable(err) || ctx.Err() != nil {
		return err
	}
	o.log.Warn(operation+" failed; retrying", "error", err)

	for wait.Sleep(ctx, max(o.config.Metadata.Retry.Backoff, minPause)) {
		next := attempt(ctx)

		// An attempt that ctx has cut short is no result. The broker's last
		// error says more, so keep that error.
		if next == nil || !retriable(next) && !errors.Is(next, context.Cause(ctx)) {
			return next
		}
		if ctx.Err() == nil {
			err = next
		}
	}
	return err
}

// isUnavailable reports whether an error means that the coordinator cannot
// respond now. Such an error says nothing about the member.
func isUnavailable(err error) bool {
	if code, responded := errors.AsType[sarama.KError](err); responded {
		return isRetriable(code)
	}
	return err != nil && transport.KindOf(err) == transport.Other
}

// isRetriable reports whether a coordinator's error is worth a retry.
func isRetriable(code sarama.KError) bool {
	kind := wire.Code(code).Kind()
	return kind == wire.Moved || kind == wire.Transient
}

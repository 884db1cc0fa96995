package franzbalancer

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// A cluster implements [host.Cluster] on the application's client. It also
// describes the group.
type cluster struct {
	client *kgo.Client
	group  string
}

// send waits for a response until ctx ends, but does not cancel the request.
// franz-go would close its connection, which heartbeats and commits share.
func send[T any](ctx context.Context, c cluster, request func(context.Context) (T, error)) (T, error) {
	return guard.Await(ctx, func() (T, error) { return request(c.client.Context()) })
}

func (c cluster) Committed(ctx context.Context, parts []strategy.TopicPartition) (host.Offsets, host.Failures, error) {
	request := kmsg.NewPtrOffsetFetchRequest()
	request.Group = c.group
	for _, t := range strategy.ByTopic(parts) {
		request.Topics = append(request.Topics, kmsg.OffsetFetchRequestTopic{Topic: t.Topic, Partitions: t.Partitions})
	}
	response, err := send(ctx, c, func(ctx context.Context) (*kmsg.OffsetFetchResponse, error) {
		return request.RequestWith(ctx, c.client)
	})
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		return nil, nil, err
	}

	offsets, refused := host.Offsets{}, host.Failures{}
	for _, t := range response.Topics {
		for _, got := range t.Partitions {
			switch p := (strategy.TopicPartition{Topic: t.Topic, Partition: got.Partition}); {
			case got.ErrorCode != 0:
				err = kerr.ErrorForCode(got.ErrorCode)
				refused[p] = err
			case got.Offset >= 0:
				offsets[p] = got.Offset
			}
		}
	}
	return offsets, refused, err
}

func (c cluster) ByLeader(
	ctx context.Context, parts []strategy.TopicPartition, stale bool,
) (map[int32][]strategy.TopicPartition, error) {
	var age time.Duration // 0 is the client's MetadataMinAge
	if stale {
		age = time.Nanosecond
	}
	response, err := send(ctx, c, func(ctx context.Context) (*kmsg.MetadataResponse, error) {
		return c.client.RequestCachedMetadata(ctx, metadataRequest(partitionlist.NamesOf(parts)), age)
	})
	if err != nil {
		return nil, err
	}

	leaders := map[strategy.TopicPartition]int32{}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			if t.Topic != nil && p.Leader >= 0 {
				leaders[strategy.TopicPartition{Topic: *t.Topic, Partition: p.Partition}] = p.Leader
			}
		}
	}
	led := map[int32][]strategy.TopicPartition{}
	for _, p := range parts {
		if node, ok := leaders[p]; ok {
			led[node] = append(led[node], p)
		}
	}
	return led, nil
}

func (c cluster) ListOffsets(
	ctx context.Context, node int32, timestamps host.Offsets,
) (host.Offsets, host.Failures, error) {
	request := kmsg.NewPtrListOffsetsRequest()
	request.IsolationLevel, _ = c.client.OptValue(kgo.FetchIsolationLevel).(int8)
	for _, t := range strategy.ByTopic(slices.SortedFunc(maps.Keys(timestamps), strategy.TopicPartition.Compare)) {
		topic := kmsg.ListOffsetsRequestTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			query := kmsg.NewListOffsetsRequestTopicPartition()
			query.Partition, query.Timestamp = p, timestamps[strategy.TopicPartition{Topic: t.Topic, Partition: p}]
			topic.Partitions = append(topic.Partitions, query)
		}
		request.Topics = append(request.Topics, topic)
	}
	response, err := send(ctx, c, func(ctx context.Context) (*kmsg.ListOffsetsResponse, error) {
		return request.RequestWith(ctx, c.client.Broker(int(node)))
	})
	if err != nil {
		return nil, nil, err
	}

	found, failed := host.Offsets{}, host.Failures{}
	for _, t := range response.Topics {
		for _, got := range t.Partitions {
			p := strategy.TopicPartition{Topic: t.Topic, Partition: got.Partition}
			switch err := kerr.ErrorForCode(got.ErrorCode); {
			case err == nil:
				found[p] = got.Offset
			case errors.Is(err, kerr.NotLeaderForPartition), errors.Is(err, kerr.UnknownTopicOrPartition):
				failed[p] = host.ErrMoved
			default:
				failed[p] = err
			}
		}
	}
	return found, failed, nil
}

// Start knows only fixed offsets and times, and the ends of a log. franz-go has
// no accessor for the distance of a relative start or a [kgo.LookbackOffset].
func (c cluster) Start(strategy.TopicPartition) (at int64, isTimestamp bool) {
	start, _ := c.client.OptValue(kgo.ConsumeStartOffset).(kgo.Offset)
	at = start.EpochOffset().Offset
	if at >= 0 && start == start.AfterMilli(at) {
		return at, true
	}
	if at < host.Oldest || start != start.Relative(0) {
		return host.UnknownStart, false
	}
	return at, at < 0 // franz-go names the ends of a log as ListOffsets does
}

func (cluster) Close() {}

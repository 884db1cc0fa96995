package groupclient

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/nullable"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

// firstByID is the first version of OffsetCommit and OffsetFetch that names
// topics by id. A name may belong to a recreated topic by the time a request
// arrives.
const firstByID = 10

// topicIDs maps a request's topic names to ids. An unknown id is zero.
type topicIDs map[string][16]byte

// add notes a topic's id, unless another offset of the topic has none.
func (t topicIDs) add(topic string, id [16]byte) {
	if before, ok := t[topic]; !ok || before != [16]byte{} {
		t[topic] = id
	}
}

// version returns the request version to use. If any topic id is unknown, it
// picks a version that identifies topics by name.
func (t topicIDs) version(s socket, key kmsg.Key) int16 {
	version := s.Version(key)
	for _, id := range t {
		if id == [16]byte{} {
			return min(version, firstByID-1)
		}
	}
	return version
}

// commit sends an OffsetCommit request and returns an error code for each
// offset. A partition that is missing from the response gets a retriable code.
func (s socket) commit(ctx context.Context, commit *wire.Commit, timeout time.Duration) (wire.Reply, error) {
	request := kmsg.NewPtrOffsetCommitRequest()
	request.Group = commit.Group
	request.MemberID = commit.MemberID
	request.Generation = commit.Generation
	request.InstanceID = nullable.Of(commit.InstanceID)

	ids := topicIDs{}
	for i, o := range commit.Offsets {
		if i == 0 || o.Topic != commit.Offsets[i-1].Topic || o.TopicID != commit.Offsets[i-1].TopicID {
			ids.add(o.Topic, o.TopicID)
			request.Topics = append(request.Topics, kmsg.OffsetCommitRequestTopic{Topic: o.Topic, TopicID: o.TopicID})
		}
		t := &request.Topics[len(request.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.OffsetCommitRequestTopicPartition{
			Partition: o.Partition, Offset: o.Offset, LeaderEpoch: o.LeaderEpoch, Metadata: &commit.Offsets[i].Metadata,
		})
	}

	request.Version = ids.version(s, kmsg.OffsetCommit)
	resp, err := transport.Do[*kmsg.OffsetCommitResponse](ctx, s.Conn, request, timeout)
	if err != nil {
		return nil, err
	}

	// Depending on its version, a response identifies topics by name or by id.
	type key struct {
		strategy.TopicPartition
		id [16]byte
	}
	answered := make(map[key]sarama.KError, len(commit.Offsets))
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			at := strategy.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			answered[key{at, t.TopicID}] = sarama.KError(p.ErrorCode)
		}
	}

	codes := make([]wire.Code, len(commit.Offsets))
	for i, o := range commit.Offsets {
		k := key{TopicPartition: o.TopicPartition}
		if request.Version >= firstByID {
			k.Topic, k.id = "", o.TopicID
		}
		switch code, ok := answered[k]; {
		case !ok:
			codes[i] = wire.NetworkException
		case code == transport.ErrUnknownTopicID:
			codes[i] = wire.UnknownTopicOrPartition
		default:
			codes[i] = wire.Code(code)
		}
	}
	return wire.CommitReply{Codes: codes}, nil
}

// A fetchedOffset is a partition of an OffsetFetch response.
type fetchedOffset struct {
	Offset
	code sarama.KError
}

// A fetchedOffsets is an OffsetFetch response of any version.
type fetchedOffsets struct {
	code       sarama.KError // the group-level error
	partitions map[strategy.TopicPartition]fetchedOffset
}

// fetchOffsets sends an OffsetFetch request. The parameter stable sets
// RequireStable, which brokers before Kafka 2.5 do not support.
func (s socket) fetchOffsets(
	ctx context.Context, cfg *Config, parts []strategy.TopicPartition, stable bool, timeout time.Duration,
) (*fetchedOffsets, error) {
	request := kmsg.NewPtrOffsetFetchRequest()
	group := kmsg.NewOffsetFetchRequestGroup()
	ids := topicIDs{}
	request.Group = cfg.Group
	request.RequireStable = stable
	group.Group = cfg.Group

	// Older versions list the topics in the request, and newer ones in a group.
	// Both are filled in, as the version depends on which topic ids are known.
	for _, t := range strategy.ByTopic(slices.SortedFunc(slices.Values(parts), strategy.TopicPartition.Compare)) {
		ids[t.Topic] = cfg.TopicID(t.Topic)
		request.Topics = append(request.Topics, kmsg.OffsetFetchRequestTopic{Topic: t.Topic, Partitions: t.Partitions})
		group.Topics = append(group.Topics,
			kmsg.OffsetFetchRequestGroupTopic{Topic: t.Topic, TopicID: ids[t.Topic], Partitions: t.Partitions})
	}
	request.Groups = []kmsg.OffsetFetchRequestGroup{group}
	request.Version = ids.version(s, kmsg.OffsetFetch)
	if parts == nil { // all offsets are requested, so the response needs topic names
		request.Version = min(request.Version, firstByID-1)
	}

	resp, err := transport.Do[*kmsg.OffsetFetchResponse](ctx, s.Conn, request, timeout)
	if err != nil {
		return nil, err
	}

	out := &fetchedOffsets{sarama.KError(resp.ErrorCode), make(map[strategy.TopicPartition]fetchedOffset, len(parts))}
	add := func(topic string, p kmsg.OffsetFetchResponseTopicPartition) {
		out.partitions[strategy.TopicPartition{Topic: topic, Partition: p.Partition}] = fetchedOffset{
			Offset{p.Offset, p.LeaderEpoch, nullable.Text(p.Metadata), ids[topic]}, sarama.KError(p.ErrorCode),
		}
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			add(t.Topic, p)
		}
	}
	if request.Version < 8 { // later versions have a list of groups
		return out, nil
	}

	if len(resp.Groups) != 1 || resp.Groups[0].Group != cfg.Group {
		return nil, fmt.Errorf("broker %s: the response lacks group %s", s.Addr(), cfg.Group)
	}
	out.code = sarama.KError(resp.Groups[0].ErrorCode)

	// From version firstByID on, the response has no topic names.
	names := make(map[[16]byte]string, len(ids))
	for name, id := range ids {
		names[id] = name
	}
	for _, t := range resp.Groups[0].Topics {
		for _, p := range t.Partitions {
			add(cmp.Or(t.Topic, names[t.TopicID]), kmsg.OffsetFetchResponseTopicPartition(p))
		}
	}
	return out, nil
}

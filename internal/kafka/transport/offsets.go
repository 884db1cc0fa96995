package transport

import (
	"context"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/strategy"
)

// An OffsetQuery asks a leader for one offset of a partition.
type OffsetQuery struct {
	strategy.TopicPartition
	// Timestamp is in milliseconds, or [sarama.OffsetOldest] or OffsetNewest.
	Timestamp   int64
	LeaderEpoch int32 // the expected leader epoch; -1 for any
}

// A ListedOffset is the result of an [OffsetQuery].
type ListedOffset struct {
	Offset      int64 // -1 if no record is at or after the timestamp
	Timestamp   int64 // of the record that a search by time has found, in milliseconds
	LeaderEpoch int32
	Err         error // a [sarama.KError], or sarama.ErrIncompleteResponse
}

// ListOffsets returns a result for each query. If committed is true, a query
// for the newest offset returns the last stable offset.
//
// A search by time may outlast the timeout, up to [SearchTimeout].
func ListOffsets(
	ctx context.Context, c *Conn, queries []OffsetQuery, committed bool, timeout time.Duration,
) ([]ListedOffset, error) {
	request := kmsg.NewPtrListOffsetsRequest()
	request.Version = c.Version(kmsg.ListOffsets)
	request.TimeoutMillis = int32(searchTime.Milliseconds())
	if committed {
		request.IsolationLevel = 1 // read_committed
	}

	topics := map[string]int{} // indexes into request.Topics
	for _, query := range queries {
		if _, ok := topics[query.Topic]; !ok {
			topics[query.Topic] = len(request.Topics)
			request.Topics = append(request.Topics, kmsg.ListOffsetsRequestTopic{Topic: query.Topic})
		}
		t := &request.Topics[topics[query.Topic]]
		t.Partitions = append(t.Partitions, kmsg.ListOffsetsRequestTopicPartition{
			Partition: query.Partition, CurrentLeaderEpoch: query.LeaderEpoch, Timestamp: query.Timestamp,
		})
	}

	send := Do[*kmsg.ListOffsetsResponse]
	if HasSearch(queries) {
		send = search
	}
	response, err := send(ctx, c, request, timeout)
	if err != nil {
		return nil, err
	}

	// The response is grouped by topic and may omit partitions. The results
	// follow the order of the queries.
	found := make(map[strategy.TopicPartition]*kmsg.ListOffsetsResponseTopicPartition, len(queries))
	for _, t := range response.Topics {
		for i, p := range t.Partitions {
			found[strategy.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = &t.Partitions[i]
		}
	}
	results := make([]ListedOffset, len(queries))
	for i, q := range queries {
		results[i] = listed(found[q.TopicPartition], q.Timestamp >= 0)
	}
	return results, nil
}

func listed(p *kmsg.ListOffsetsResponseTopicPartition, byTime bool) ListedOffset {
	none := ListedOffset{Offset: -1, LeaderEpoch: -1}
	switch {
	case p == nil:
		none.Err = sarama.ErrIncompleteResponse
	// The partition's message format has no timestamps.
	case byTime && sarama.KError(p.ErrorCode) == sarama.ErrUnsupportedForMessageFormat:
	case p.ErrorCode != 0:
		none.Err = sarama.KError(p.ErrorCode)
	case !byTime && p.Offset < 0: // every log has a start and an end offset
		none.Err = sarama.ErrOffsetNotAvailable
	default:
		return ListedOffset{Offset: p.Offset, Timestamp: p.Timestamp, LeaderEpoch: p.LeaderEpoch}
	}
	return none
}

// ListOffsetsAt is like ListOffsets, but uses an [Asker] to connect to the
// leader at addr.
func ListOffsetsAt(
	ctx context.Context, a *Asker, addr string, queries []OffsetQuery, committed bool, timeout time.Duration,
) ([]ListedOffset, error) {
	return conn.Hedge(ctx, a, []string{addr}, func(ctx context.Context, c *Conn) ([]ListedOffset, error) {
		return ListOffsets(ctx, c, queries, committed, timeout)
	})
}

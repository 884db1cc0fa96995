// Package listoffsets builds a ListOffsets request and decodes its response, in
// any version. It finds a partition's start offset, end offset or the offset
// for a timestamp. The caller provides the connection and handles errors.
package listoffsets

import (
	"errors"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/strategy"
)

// A Request asks a leader for one offset per partition. After the last call of
// Ask, it may be sent repeatedly and concurrently.
type Request struct {
	Version sarama.KafkaVersion // the brokers' assumed version
	// Committed selects the read_committed isolation level.
	Committed bool

	asked []strategy.TopicPartition
	at    []int64
}

// Ask adds a partition to the request. The second argument is
// [sarama.OffsetOldest], [sarama.OffsetNewest] or a timestamp in milliseconds.
// A timestamp selects the first record at or after that time.
func (r *Request) Ask(p strategy.TopicPartition, at int64) {
	r.asked, r.at = append(r.asked, p), append(r.at, at)
}

// A Response is the leader's result for one partition.
type Response struct {
	Offset int64 // -1 if no record has the requested timestamp or a later one
	Err    error // a [sarama.KError], or [sarama.ErrIncompleteResponse] if the partition is missing
}

// Send returns one response per partition, in the order of the Ask calls. It
// returns an error only if the whole request fails. Lookups by time need Kafka
// 0.10.1.
func (r *Request) Send(b *sarama.Broker) ([]Response, error) {
	request := sarama.NewOffsetRequest(r.Version)
	if r.Committed {
		request.IsolationLevel = sarama.ReadCommitted
	}
	for i, p := range r.asked {
		request.AddBlock(p.Topic, p.Partition, r.at[i], 1)
	}
	resp, err := b.GetAvailableOffsets(request)
	if err != nil {
		return nil, err
	}
	answers := make([]Response, len(r.asked))
	for i, p := range r.asked {
		answers[i] = responseIn(resp, resp.GetBlock(p.Topic, p.Partition))
	}
	return answers, nil
}

// responseIn decodes a partition's result. Version 0 of ListOffsets returns a
// list of offsets instead of one offset.
func responseIn(resp *sarama.OffsetResponse, block *sarama.OffsetResponseBlock) Response {
	switch {
	case block == nil:
		return Response{Offset: -1, Err: sarama.ErrIncompleteResponse}
	case block.Err != sarama.ErrNoError:
		return Response{Offset: -1, Err: block.Err}
	case resp.Version > 0:
		return Response{Offset: block.Offset}
	case len(block.Offsets) == 0:
		return Response{Offset: -1}
	}
	return Response{Offset: block.Offsets[0]}
}

// elsewhere lists the error codes that indicate a leader change.
var elsewhere = []sarama.KError{
	sarama.ErrNotLeaderForPartition, sarama.ErrUnknownTopicOrPartition,
	sarama.ErrLeaderNotAvailable, sarama.ErrFencedLeaderEpoch,
}

// Elsewhere reports whether err calls for looking up the leader again.
func Elsewhere(err error) bool {
	code, ok := errors.AsType[sarama.KError](err)
	return ok && slices.Contains(elsewhere, code)
}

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

// A Request asks the leader of partitions for one offset of each. When all is asked, it may be sent any number of times, concurrently too.
type Request struct {
	Version sarama.KafkaVersion // what brokers are taken for
	// Committed asks for the ends of what readers of committed records see.
	Committed bool

	asked []strategy.TopicPartition
	at    []int64
}

// Ask adds a partition. At is a time in milliseconds, the first record of which or of a later one is asked for; or [sarama.OffsetOldest]
// or [sarama.OffsetNewest].
func (r *Request) Ask(p strategy.TopicPartition, at int64) {
	r.asked, r.at = append(r.asked, p), append(r.at, at)
}

// A Response is the leader's result for one partition.
type Response struct {
	Offset int64 // -1 if there is no record of that time or a later one
	Err    error // [sarama.ErrIncompleteResponse] if the answer lacks the partition, or a [sarama.KError]
}

// Send asks a broker, which has an answer for each partition, in their order; an error is one of the connection, or of all. Brokers before
// Kafka 0.10.1 know of no times but the ends.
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

// answerIn reads a partition's answer, which before version 1 is a list.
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

// elsewhere are codes that say that another broker is to be asked.
var elsewhere = []sarama.KError{sarama.ErrNotLeaderForPartition, sarama.ErrUnknownTopicOrPartition, sarama.ErrLeaderNotAvailable, sarama.ErrFencedLeaderEpoch}

// Elsewhere says whether an answer's error means that another broker leads the partition, or will: who does is to be found out anew.
func Elsewhere(err error) bool {
	code, ok := errors.AsType[sarama.KError](err)
	return ok && slices.Contains(elsewhere, code)
}

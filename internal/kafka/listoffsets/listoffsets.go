// Package listoffsets asks leaders of partitions for offsets of their logs: where these begin and end, and where a time is. It is one request and its
// answers, of whatever version; over which connection, and what to do about errors, is for who asks.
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

// An Answer is what the leader says of one partition.
type Answer struct {
	Offset int64 // -1 if there is no record of that time or a later one
	Err    error // [sarama.ErrIncompleteResponse] if the answer lacks the partition, or a [sarama.KError]
}

// Send asks a broker, which has an answer for each partition, in their order; an error is one of the connection, or of all. Brokers before
// Kafka 0.10.1 know of no times but the ends.
func (r *Request) Send(b *sarama.Broker) ([]Answer, error) {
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
	answers := make([]Answer, len(r.asked))
	for i, p := range r.asked {
		answers[i] = answerIn(resp, resp.GetBlock(p.Topic, p.Partition))
	}
	return answers, nil
}

// answerIn reads a partition's answer, which before version 1 is a list.
func answerIn(resp *sarama.OffsetResponse, block *sarama.OffsetResponseBlock) Answer {
	switch {
	case block == nil:
		return Answer{Offset: -1, Err: sarama.ErrIncompleteResponse}
	case block.Err != sarama.ErrNoError:
		return Answer{Offset: -1, Err: block.Err}
	case resp.Version > 0:
		return Answer{Offset: block.Offset}
	case len(block.Offsets) == 0:
		return Answer{Offset: -1}
	}
	return Answer{Offset: block.Offsets[0]}
}

// elsewhere are codes that say that another broker is to be asked.
var elsewhere = []sarama.KError{sarama.ErrNotLeaderForPartition, sarama.ErrUnknownTopicOrPartition, sarama.ErrLeaderNotAvailable, sarama.ErrFencedLeaderEpoch}

// Elsewhere says whether an answer's error means that another broker leads the partition, or will: who does is to be found out anew.
func Elsewhere(err error) bool {
	code, ok := errors.AsType[sarama.KError](err)
	return ok && slices.Contains(elsewhere, code)
}

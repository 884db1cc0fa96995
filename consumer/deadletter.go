package consumer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/deadletter"
)

// Keys of the headers that [DeadLetterTo] appends. Their values are text. A
// record that fails again keeps its earlier headers. The first header with each
// key then describes the original record, and the last header describes the
// latest failure.
const (
	HeaderTopic     = "assignkit.topic"
	HeaderPartition = "assignkit.partition"
	HeaderOffset    = "assignkit.offset"
	HeaderTimestamp = "assignkit.timestamp" // in milliseconds since 1970
	HeaderError     = "assignkit.error"     // at most 1,024 bytes
)

const maxErrorHeader = 1024

// DeadLetterTo returns a [FailurePolicy.DeadLetter] that produces failed
// records to a topic. The produced record keeps the original key, value and
// headers. It gets further headers such as [HeaderError], and the current time
// as its timestamp. Set the producer's RequiredAcks to WaitForAll. Do not close
// the producer before Run has returned. Closing can hang during an outage, and a
// process that exits may skip it.
//
// The function retries through a broker outage, until its context ends or the
// partition is revoked, lost or repositioned. If the broker rejects the record
// itself, for example as too large, [FailurePolicy.Then] applies. It also
// applies after a deadline that you have added to the context.
//
// Run ends if the topic is still missing after 20 s or at that deadline, if
// access to it is denied, or if the record came from that same topic.
//
// A producer that is misconfigured or closed ends Run too.
//
// The write is retried while brokers throttle it or refuse authentication. A
// write without a response is logged after 10 s, and fails Ready after 20 s.
// That includes one that a quota holds back, as Sarama does not say why it
// waits.
//
// A record that fails again gets another set of headers, so the first set is
// its origin.
func DeadLetterTo(producer sarama.SyncProducer, topic string) func(context.Context, *Message, error) error {
	sender := deadletter.NewSender(producer, topic, enterCode)
	return func(ctx context.Context, msg *Message, cause error) error {
		if producer == nil || topic == "" || topic == msg.Topic {
			return misconfigured(fmt.Sprintf("DeadLetterTo needs a producer, and a topic other than %q", msg.Topic))
		}

		letter := deadletter.Letter{
			Build:    func() *sarama.ProducerMessage { return deadLetterOf(msg, topic, cause) },
			Retrying: func(error) {},
			Obsolete: func() error { return nil },
		}

		// If a consumer or reader has delivered the message, report the retries
		// there. A revocation or seek then ends them.
		if msg.leased() {
			source := msg.lease.sink
			defer source.problems.Clear(msg)
			letter.Obsolete = source.obsolete
			letter.Retrying = func(err error) {
				source.problems.SetFailure(msg, min(source.cfg.StuckAfter, failingTime), retryProblem{
					err:     fmt.Errorf("consumer: %w", err),
					failure: &HandlerError{Partition: source.At, Offset: msg.offset, Err: errors.Join(cause, err)},
				})
				source.logRepeated(slog.LevelWarn, "producing a dead letter failed; retrying", "error", err)
			}
		}

		return sender.Send(ctx, letter)
	}
}

// obsolete returns an error if the partition is repositioned or no longer read.
func (s *sink) obsolete() error {
	if s.Repositioned() {
		return callbacks.ErrRepositioned
	}
	return s.Reading.Err()
}

// deadLetterOf returns the record to produce for a failed message.
func deadLetterOf(msg *Message, topic string, cause error) *sarama.ProducerMessage {
	out := &sarama.ProducerMessage{Topic: topic}
	if msg.Key != nil {
		out.Key = sarama.ByteEncoder(msg.Key)
	}
	if msg.Value != nil {
		out.Value = sarama.ByteEncoder(msg.Value)
	}
	for _, h := range msg.Headers() {
		out.Headers = append(out.Headers, *h)
	}

	text := fmt.Sprint(cause)
	for _, h := range [][2]string{
		{HeaderTopic, msg.Topic},
		{HeaderPartition, strconv.Itoa(int(msg.Partition))},
		{HeaderOffset, strconv.FormatInt(msg.Offset, 10)},
		{HeaderTimestamp, strconv.FormatInt(msg.timestamp, 10)},
		// Cutting the text may split a character, whose remains are dropped.
		{HeaderError, strings.ToValidUTF8(text[:min(len(text), maxErrorHeader)], "")},
	} {
		out.Headers = append(out.Headers, sarama.RecordHeader{Key: []byte(h[0]), Value: []byte(h[1])})
	}
	return out
}

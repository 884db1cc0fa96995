package consumer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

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
// records to a topic. A Poll loop may call it too. The produced record keeps the
// original key, value and headers. It gets further headers such as
// [HeaderError], and the current time as its timestamp.
//
// The consumer or reader that delivered the message writes the record to its own
// cluster, with its own connection settings. The function returns nil once all
// in-sync replicas have the record (acks=all). The key's hash chooses the
// partition, as with Sarama's default partitioner. Sarama's Producer settings
// do not apply, so only the broker limits the record's size.
//
// The function retries through a broker outage, until its context ends or the
// partition is revoked, lost or repositioned. If the broker rejects the record
// itself, for example as too large even when compressed, [FailurePolicy.Then]
// applies. It also applies after a deadline that you have added to the context.
//
// Run ends if the topic is still missing after 20 s or at that deadline, if
// access to it is denied, or if the record came from that same topic.
//
// The write is retried while brokers throttle it or refuse authentication. A
// write without a response is logged after 10 s, and fails Ready after 20 s.
//
// After Run has returned, and for a message of [MessageOf], the error wraps
// [ErrNotRunning].
func DeadLetterTo(topic string) func(context.Context, *Message, error) error {
	return func(ctx context.Context, msg *Message, cause error) error {
		if !msg.leased() {
			return fmt.Errorf("%w: %w", misconfigured("DeadLetterTo needs a delivered message, or its Clone"),
				ErrNotRunning)
		}
		if read := msg.At().Topic; topic == "" || topic == read {
			return misconfigured(fmt.Sprintf("DeadLetterTo needs a topic other than %q", read))
		}
		return msg.lease.sink.sendDeadLetter(ctx, topic, msg, cause)
	}
}

// sendDeadLetter writes a dead letter, and reports its retries to the log and
// to Ready.
func (s *sink) sendDeadLetter(ctx context.Context, topic string, msg *Message, cause error) error {
	defer s.problems.Clear(msg)
	retrying := func(err error) {
		s.problems.SetFailure(msg, min(s.cfg.StuckAfter, failingTime), retryProblem{
			err:     fmt.Errorf("consumer: %w", err),
			failure: &HandlerError{Partition: s.At, Offset: msg.offset, Err: errors.Join(cause, err)},
		})
		s.logRepeated(slog.LevelWarn, "producing a dead letter failed; retrying", "error", err)
	}

	if s.deadLetters.Closed() {
		return ErrNotRunning
	}
	return s.deadLetters.Send(ctx, deadletter.Letter{
		Topic: topic, Record: deadLetterOf(msg, cause), Retrying: retrying, Obsolete: s.obsolete,
	})
}

// obsolete returns an error if the partition is repositioned or no longer read.
func (s *sink) obsolete() error {
	if s.Repositioned() {
		return callbacks.ErrRepositioned
	}
	return s.Reading.Err()
}

// deadLetterOf returns the record to produce for a failed message. It shares no
// memory with the message.
func deadLetterOf(msg *Message, cause error) kmsg.Record {
	out := kmsg.Record{Key: bytes.Clone(msg.Key), Value: bytes.Clone(msg.Value)}
	for _, h := range msg.Headers() {
		out.Headers = append(out.Headers, kmsg.Header{Key: string(h.Key), Value: bytes.Clone(h.Value)})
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
		out.Headers = append(out.Headers, kmsg.Header{Key: h[0], Value: []byte(h[1])})
	}
	return out
}

package consumer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/deadletter"
	"github.com/assignkit/assignkit/internal/wait"
)

// A FailurePolicy says what to do when a handler returns an error or panics. A
// panic becomes a [*strategy.PanicError]. The zero value ends Run without
// committing the record.
//
// First the record is retried up to Retries times. Its partition waits during
// the retries, while other partitions continue. Next, if DeadLetter is set, it
// receives the record. The record counts as processed if DeadLetter returns
// nil. Otherwise the Then field decides what happens. With [Config.Workers], only
// records of the same key wait during the retries.
//
// A failed batch is first retried as a whole. With DeadLetter or [ThenSkip],
// the consumer then splits the batch to find the failing records, and passes
// the parts to the handler in order. Each failing record is treated as
// described above. To avoid this search, return a [*RecordError] that names the
// record.
//
// A handler can control retries by returning a [Permanent] or [NotBefore]
// error. An error that wraps [callbacks.ErrMisconfigured] ends Run regardless
// of the policy, and so does runtime.Goexit. Once a revocation or shutdown has
// begun, only permanent errors lead to DeadLetter or ThenSkip. A record that
// fails with any other error is left for the partition's next owner.
//
// Errors may be wrapped. ErrMisconfigured wins over NotBefore, which wins over
// Permanent. For a batch, a Permanent error starts the search without a retry,
// and NotBefore postpones the whole batch.
//
// These failures are not the record's fault either, and never lead to
// DeadLetter or ThenSkip:
//
//   - The handler's context or that of Run has ended. The record stays
//     unprocessed.
//   - The error wraps [ErrNotOwned], as from a commit or package sqlstate. The
//     record is retried until the member learns of its loss. Run ends if
//     sqlstate keeps fencing the rightful owner.
//   - The error wraps [ErrSought] or [callbacks.ErrRepositioned]. Reading
//     continues at the new position.
//   - The error is a nil pointer, or the handler uses sqlstate or
//     [Message.Commit] with Workers. Run ends.
//
// The observer gets a [HandlerFailed] event for each failure. The log has every
// skipped record, and otherwise ten failures a minute.
type FailurePolicy struct {
	// Retries is how many times a failed record is retried. If Retries is
	// negative, retries continue until the record succeeds or the partition is
	// revoked. In that case, the fields DeadLetter and Then apply only to
	// [Permanent] errors.
	Retries int
	// Backoff is the wait before the first retry. It doubles each time, with a
	// jitter of up to a fifth. The default is 100 ms.
	Backoff time.Duration
	// MaxBackoff is the longest wait between retries. The default is 10 s.
	MaxBackoff time.Duration

	// DeadLetter stores a failed record elsewhere. The function runs on the
	// partition's goroutine or on a worker, with the handler's context. See
	// [DeadLetterTo]. DeadLetter may be nil.
	//
	// If it returns an error or panics, it is not called again, and Then
	// applies.
	DeadLetter func(ctx context.Context, m *Message, err error) error
	Then       Then // the action for a record that still fails; by default Run ends
}

// Then is the action that a [FailurePolicy] takes last, if a record still
// fails.
type Then uint8

// Actions for a record that still fails after retries and dead-lettering.
const (
	ThenStop Then = iota // end Run with a [*HandlerError]; the next owner retries
	ThenSkip             // continue; the record counts as processed
)

func (f *FailurePolicy) check() error {
	if f.Then > ThenSkip {
		return fmt.Errorf("consumer: invalid Failure.Then value %d; use ThenStop or ThenSkip", f.Then)
	}
	return nil
}

// Permanent declares that a handler's error is not worth retrying, for example
// because the record is malformed. [FailurePolicy.DeadLetter] and
// [FailurePolicy.Then] apply immediately. Permanent returns nil if err is nil.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return &PermanentError{err}
}

// A PermanentError is what [Permanent] returns. It may be wrapped.
type PermanentError struct{ Err error }

func (e *PermanentError) Error() string { return fmt.Sprint(e.Err) }

// Unwrap returns the cause.
func (e *PermanentError) Unwrap() error { return e.Err }

func isPermanent(err error) bool {
	_, is := errors.AsType[*PermanentError](err)
	return is
}

// NotBefore returns an error that asks the consumer to deliver the record or
// batch again at time t. This does not count as a failure: it uses up no retry,
// is not logged, and leaves the member ready.
//
// Meanwhile, the partition's later records wait. With [Config.Workers], only
// records with the same key wait. A revocation does not wait: the next owner
// gets the record at once. If t is not in the future, the delay is
// [FailurePolicy.Backoff].
func NotBefore(t time.Time) error { return &NotBeforeError{t} }

// A NotBeforeError is what [NotBefore] returns. It may be wrapped.
type NotBeforeError struct{ Time time.Time }

func (e *NotBeforeError) Error() string { return "not before " + e.Time.Format(time.RFC3339Nano) }

// A step is the action to take after a handler has returned an error.
type step uint8

const (
	stepRetry    step = iota
	stepPostpone      // the handler has asked for a later call
	stepGiveUp        // apply FailurePolicy.DeadLetter and FailurePolicy.Then
	stepStop          // Run ends whatever the policy says
	stepLeave         // the record stays unprocessed, for the next owner
	stepObsolete      // a seek has made the record obsolete
)

// next returns the policy's action for an error, and the delay before the next
// handler call. attempt is the number of the failed call, not counting calls
// that returned [NotBefore].
func (f *FailurePolicy) next(err error, attempt, retries int) (step, time.Duration) {
	switch later, postponed := errors.AsType[*NotBeforeError](err); {
	case errors.Is(err, callbacks.ErrMisconfigured), errors.Is(err, errExited):
		return stepStop, 0
	case postponed && time.Until(later.Time) > 0:
		return stepPostpone, time.Until(later.Time)
	case postponed:
		// The time has passed. Back off anyway, or the handler could be called
		// in a busy loop.
		return stepPostpone, f.wait(1)
	case isPermanent(err), retries >= 0 && attempt > retries:
		return stepGiveUp, 0
	}
	return stepRetry, f.wait(attempt)
}

// wait returns the delay before the nth retry. The first retry has n = 1.
func (f *FailurePolicy) wait(n int) time.Duration { return wait.Backoff(f.Backoff, f.MaxBackoff, n) }

// canSkip reports whether the policy can skip or dead-letter a record. If so, a
// failed batch is split to find the failing records.
func (f *FailurePolicy) canSkip() bool { return f.DeadLetter != nil || f.Then == ThenSkip }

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

package consumer

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/loop"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/readiness"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

var (
	// ErrRan is returned by a second call of Run or RunBatches. It is also
	// returned if you use both Poll and one of those methods. A consumer runs
	// only once.
	ErrRan = errors.New("consumer: already ran; make a new one with New")
	// ErrPolling is returned by Poll while another Poll is running.
	ErrPolling = errors.New("consumer: another Poll is running; poll from one goroutine at a time")
	// ErrNotRunning is returned by methods that need a running consumer.
	ErrNotRunning = shutdown.ErrNotRunning
	// ErrFenced ends Run when another process has taken over the member's
	// instance id. With [GroupProtocolConsumer], the first process keeps the
	// id, and the second process gets this error.
	ErrFenced = errors.New("consumer: another process has joined the group with this instance id; " +
		"give every process its own")
	// ErrGroupUnauthorized ends Run when the Kafka user is not authorized to
	// join the group.
	ErrGroupUnauthorized = groupclient.ErrUnauthorized
	// ErrNoCommonAssignor ends Run when the group's other members offer none of
	// this member's assignors. The brokers return the same error if the group
	// is not a consumer group, or does not admit classic members.
	ErrNoCommonAssignor = errors.New("consumer: the group's other members offer none of this member's assignors, " +
		"or the group admits no classic consumers")
	// ErrSession ends Run when the brokers do not allow the session timeout.
	ErrSession = errors.New("consumer: the brokers refuse the session timeout; " +
		"see their group.min.session.timeout.ms and group.max.session.timeout.ms")
	// ErrGroupFull ends Run when the group has reached its maximum size.
	ErrGroupFull = errors.New("consumer: the group is full")
	// ErrUnclean is wrapped by Run's error if a step of shutdown exceeded its
	// share of [Config.CloseTimeout], and unfinished work was abandoned.
	ErrUnclean = shutdown.ErrUnclean
	// ErrUndrained is returned by [Consumer.Drain] if a call of
	// [Consumer.SetCapacity] cancels the drain.
	ErrUndrained = loop.ErrDrainEnded
	// ErrSticky is returned if you use labels, a capacity or draining with an
	// assignor whose protocol name is "sticky". Kafka's wire format for that
	// protocol cannot carry these settings. The same applies to a Sarama
	// strategy that runs under its own protocol name.
	ErrSticky = errors.New("consumer: Labels, Capacity and draining do not work with an assignor " +
		"whose protocol name is \"sticky\", as Kafka's format for it has no room for them; " +
		"use another one, such as sticky?cooperative, or strategy.Cooperative(sticky.Assignor{}) in Go")
	// ErrNotOwned is returned by a commit for a partition that the member does
	// not own or has lost.
	ErrNotOwned = callbacks.ErrNotOwned
	// ErrSought is returned when you commit a message that was delivered before
	// a Seek or before a reset to a lower offset. Such a commit would undo the
	// seek or reset. [Message.Seek] returns it for such a message too.
	ErrSought = partition.ErrSeeked
	// ErrLogTruncated ends Run if a log was truncated and the policy is
	// [OutOfRangeFail]. It is wrapped in a [*ReadError]. See [LogTruncated].
	ErrLogTruncated = fetch.ErrTruncated
	// ErrBatchTooLarge ends Run if a record batch is larger than
	// sarama.MaxResponseSize or decompresses to more than 128 MiB. It is
	// wrapped in a [*ReadError]. To change the 128 MiB limit, set
	// sarama.MaxDecompressedBatchSize.
	ErrBatchTooLarge = fetch.ErrTooLarge
	// ErrOpenTransaction is wrapped by the error in [ReadTrouble] and
	// [PartitionStats] once a producer's open transaction has held a partition
	// up for [Config.StalledAfter]. Ready does not fail, as no other member
	// could read the partition either.
	ErrOpenTransaction = partition.ErrOpenTransaction
	// ErrTopicUnauthorized is reported for a topic that the Kafka user is not
	// authorized to read or describe.
	ErrTopicUnauthorized = topics.ErrUnauthorized
)

// A HandlerError is a handler's failure that ends Run.
type HandlerError struct {
	Partition strategy.TopicPartition
	Offset    int64 // the offset of the record, or of a batch's first record
	Err       error // what the handler returned, or a [*strategy.PanicError]
	// Records is the size of the batch if the failing record is unknown, and
	// otherwise 0.
	Records int
}

func (e *HandlerError) Error() string {
	if e.Records > 0 {
		return fmt.Sprintf("handling %d records of %s from offset %d: %v", e.Records, name(e.Partition), e.Offset,
			e.Err)
	}
	return fmt.Sprintf("handling %s at offset %d: %v", name(e.Partition), e.Offset, e.Err)
}

// Unwrap returns the cause.
func (e *HandlerError) Unwrap() error { return e.Err }

// A StuckError describes a handler that does not return, or an application that
// has stopped calling Poll.
type StuckError struct {
	Partition strategy.TopicPartition
	Offset    int64         // the offset of the record, or of a batch's first record
	For       time.Duration // how long the handler or application has been stuck, at least
	polled    bool
}

func (e *StuckError) Error() string {
	if e.polled {
		return fmt.Sprintf("records of %s have waited %v for the next Poll, from offset %d",
			name(e.Partition), e.For.Round(time.Millisecond), e.Offset)
	}
	return fmt.Sprintf("the handler of %s has been working at offset %d for %v",
		name(e.Partition), e.Offset, e.For.Round(time.Millisecond))
}

// A ReadError ends Run when a partition cannot be read any further.
type ReadError struct {
	Partition strategy.TopicPartition
	Offset    int64 // the offset of the next record to read; -1 if unknown
	Err       error
}

func (e *ReadError) Error() string {
	return fmt.Sprintf("reading %s: %v", name(e.Partition), &fetch.PartitionError{Offset: e.Offset, Err: e.Err})
}

// Unwrap returns the cause.
func (e *ReadError) Unwrap() error { return e.Err }

// readError wraps a partition's permanent fetch error in a [*ReadError].
func readError(p strategy.TopicPartition, err error) error {
	if ended, ok := errors.AsType[*fetch.PartitionError](err); ok {
		return &ReadError{Partition: p, Offset: ended.Offset, Err: ended.Err}
	}
	return &ReadError{Partition: p, Offset: none, Err: err}
}

func name(p strategy.TopicPartition) string { return partition.Name(p) }

// A redactedError wraps an error, and has the text of another.
type redactedError struct{ shown, err error }

func (e redactedError) Error() string { return e.shown.Error() }
func (e redactedError) Unwrap() error { return e.err }

// redacted returns the failure for Ready, with the kind of the handler's error
// in place of its text.
func (e *HandlerError) redacted() error {
	shown := *e
	shown.Err = readiness.Redact(e.Err)
	return redactedError{&shown, e}
}

// runErrors lists the errors with a constant text that end Run.
var runErrors = []error{
	ErrFenced, ErrGroupUnauthorized, ErrNoCommonAssignor, ErrSession, ErrGroupFull, ErrClusterChanged,
	ErrIncomplete, ErrUnclean,
}

// redactResult returns Run's error for Ready. Any callback or assignor may have
// added to its text, so only the parts that are known to be safe are shown.
func redactResult(err error) error {
	if err == nil {
		return nil
	}

	var shown []error
	if failure, ok := errors.AsType[*HandlerError](err); ok {
		shown = append(shown, failure.redacted())
	}
	shown = appendAs[*StuckError](shown, err)
	shown = appendAs[*ReadError](shown, err)
	shown = appendAs[*RangeError](shown, err)
	shown = appendAs[*callbacks.CommitError](shown, err)
	for _, known := range runErrors {
		if errors.Is(err, known) {
			shown = append(shown, known)
		}
	}

	if len(shown) == 0 {
		return readiness.Redact(err)
	}
	return redactedError{errors.Join(shown...), err}
}

// appendAs appends the first error of type E that err wraps, if there is one.
func appendAs[E error](list []error, err error) []error {
	if found, ok := errors.AsType[E](err); ok {
		return append(list, found)
	}
	return list
}

// explain translates a group protocol error into a public error with advice on
// how to fix it.
func (c *Config) explain(err error) error {
	if errors.Is(err, membership.ErrSticky) {
		return ErrSticky
	}
	if errors.Is(err, membership.ErrBrokerAssigns) {
		return brokerAssignsError("labels, and capacities above 1,")
	}
	code, ok := errors.AsType[wire.Code](err)
	if !ok {
		return err
	}

	known := map[wire.Code]error{
		wire.FencedInstanceID:          ErrFenced,
		wire.GroupAuthorizationFailed:  ErrGroupUnauthorized,
		wire.InconsistentGroupProtocol: ErrNoCommonAssignor,
		wire.InvalidSessionTimeout:     ErrSession,
		wire.GroupMaxSizeReached:       ErrGroupFull,
	}
	if c.brokerAssigns() {
		known[wire.UnreleasedInstanceID] = ErrFenced
		known[wire.UnsupportedVersion] = ErrProtocolUnsupported
		known[wire.GroupIDNotFound] = ErrConversionRefused
	}

	// Whatever its text, the cause wraps Sarama's error, so that errors.Is
	// finds it.
	var cause error = sarama.KError(code)
	if refusal, ok := errors.AsType[*membership.Refusal](err); ok {
		cause = brokerMessage{refusal.Error(), cause}
	} else if c.brokerAssigns() { // Sarama has no messages for the KIP-848 error codes
		cause = brokerMessage{code.Error(), cause}
	}

	advice := c.advice(code, cause.Error())
	if public, ok := known[code]; ok {
		return fmt.Errorf("%w%s (%w)", public, advice, cause)
	}
	return fmt.Errorf("consumer: the group coordinator returned an error: %w%s", cause, advice)
}

// advice returns text to append to an error, which says how to fix it. If the
// broker's message does not identify the cause, the text covers every possible
// cause of the error code.
func (c *Config) advice(code wire.Code, message string) string {
	const (
		otherKind = "the name belongs to a Connect, Streams or share group, use another Group"
		allow     = "; first deploy Conversion \"allow\" (--conversion allow) on all its classic members, " +
			"with an assignor that sends them no data"
		policy = "the brokers' group.consumer.migration.policy"
	)

	// The broker refuses a conversion with GROUP_ID_NOT_FOUND for several
	// reasons, which only its message tells apart.
	says := func(words string) bool { return code == wire.GroupIDNotFound && strings.Contains(message, words) }
	switch {
	case code == wire.GroupMaxSizeReached && !c.brokerAssigns():
		return "; see the brokers' group.max.size, or group.consumer.max.size if the group has been converted"
	case !c.brokerAssigns():
		// The remaining advice is for KIP-848.
	case code == wire.GroupMaxSizeReached, says("maximum size"):
		return "; see the brokers' group.consumer.max.size"
	case code == wire.UnreleasedInstanceID:
		return ". If that process has crashed, set SessionTimeout to the group's consumer.session.timeout.ms, " +
			"so that a restart waits long enough"
	case code == wire.UnsupportedAssignor:
		return "; set ServerAssignor to one of the brokers' group.consumer.assignors"
	case says("upgrade is disabled"):
		return "; see " + policy
	case says("not a consumer group"), says("does not use the consumer"):
		return "; if " + otherKind
	case says("malformed"):
		return "; stop the classic member whose subscription or assignment the broker cannot read"
	case says("custom assignor"):
		return allow
	case code == wire.GroupIDNotFound:
		return allow + ", and check " + policy
	}
	return ""
}

// A brokerMessage wraps an error code, and replaces Sarama's text for it with
// the broker's message.
type brokerMessage struct {
	text string
	code error
}

func (e brokerMessage) Error() string { return e.text }

func (e brokerMessage) Unwrap() error { return e.code }

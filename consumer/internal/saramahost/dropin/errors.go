package dropin

import (
	"errors"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/strategy"
)

// partitionError wraps an error as Sarama does.
func partitionError(p strategy.TopicPartition, err error) error {
	if _, wrapped := errors.AsType[*sarama.ConsumerError](err); wrapped {
		return err
	}
	return &sarama.ConsumerError{Topic: p.Topic, Partition: p.Partition, Err: err}
}

// ReadError returns the error that Sarama would report for a failure to read.
// Programs compare such codes with ==, and the member has logged the full
// error.
func ReadError(err error) error {
	code, refused := errors.AsType[sarama.KError](err)
	switch {
	case refused:
		return code
	case errors.Is(err, fetch.ErrUnauthorized), errors.Is(err, topics.ErrUnauthorized):
		return sarama.ErrTopicAuthorizationFailed
	case errors.Is(err, fetch.ErrMissing):
		return sarama.ErrUnknownTopicOrPartition
	case errors.Is(err, fetch.ErrNoLeader):
		return sarama.ErrLeaderNotAvailable
	}
	return err
}

// IsRoutine reports whether Sarama meets a failure to read by looking the
// partition's leader up again, without an error.
func IsRoutine(err error) bool {
	code, _ := errors.AsType[sarama.KError](ReadError(err))
	return slices.Contains([]sarama.KError{
		sarama.ErrUnknownTopicOrPartition, sarama.ErrNotLeaderForPartition, sarama.ErrLeaderNotAvailable,
		sarama.ErrReplicaNotAvailable, sarama.ErrFencedLeaderEpoch, sarama.ErrUnknownLeaderEpoch,
	}, code)
}

// isSilent reports whether Sarama keeps a commit's error to itself.
func isSilent(err error) bool {
	code, _ := errors.AsType[sarama.KError](err)
	return slices.Contains([]sarama.KError{
		sarama.ErrNotLeaderForPartition, sarama.ErrLeaderNotAvailable, sarama.ErrOffsetsLoadInProgress,
		sarama.ErrConsumerCoordinatorNotAvailable, sarama.ErrNotCoordinatorForConsumer,
	}, code)
}

// commitError returns the error that Sarama would report for a commit.
func (s *Sessions) commitError(err error) error {
	switch fatal := s.fatal.Load(); {
	case errors.Is(err, callbacks.ErrNotOwned) && fatal != nil:
		return *fatal
	case errors.Is(err, callbacks.ErrNotOwned):
		return sarama.ErrUnknownMemberId
	case errors.Is(err, shutdown.ErrUnclean):
		return sarama.ErrRequestTimedOut
	}
	return err
}

// failureLifetime is how long a failure is reported unless it is repeated. A
// handler that marks no offsets has no other way to show that it has recovered.
const failureLifetime = time.Minute

// A failure is an error that ConsumeClaim has returned.
type failure struct {
	err    error
	at     time.Time
	marked int64 // the marked offset at that time
}

// noteFailure records an error of ConsumeClaim for [Dispatcher.Failure].
func (f *feed) noteFailure(err error) {
	f.failure.Store(&failure{err: err, at: time.Now(), marked: f.marked().Offset})
}

// Failure returns the latest error of the partition's ConsumeClaim. It returns
// nil once the handler has marked a later offset, or after failureLifetime.
func (d *Dispatcher) Failure() error {
	f := d.sessions.feedOf(d.worker.At)
	if f == nil {
		return nil
	}
	last := f.failure.Load()
	if last == nil || f.marked().Offset > last.marked || time.Since(last.at) > failureLifetime {
		return nil
	}
	return last.err
}

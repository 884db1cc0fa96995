package transact

import (
	"errors"
	"fmt"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

var (
	// ErrTransactionTimeout is returned by Run when the brokers reject
	// [Config.Timeout].
	ErrTransactionTimeout = errors.New("transact: brokers rejected the transaction timeout; " +
		"set Config.Timeout to at most their transaction.max.timeout.ms")
	// ErrUnauthorized is returned by Run when the user lacks the WRITE ACL for
	// the transactional ID.
	ErrUnauthorized = errors.New("transact: transactional ID authorization failed; " +
		"grant the user a WRITE ACL on TransactionalIds that start with Config.Prefix")
	// ErrOldBrokers is returned by Run when the brokers are older than Kafka
	// 2.5 and so cannot fence former members.
	ErrOldBrokers = errors.New("transact: brokers are too old; fencing former members needs Kafka 2.5 or later")
	// ErrEnded is returned by [Output.Produce] after the handler has returned.
	ErrEnded = errors.New("transact: Produce called after the handler returned")

	// errGone means that a partition was lost while its handler ran.
	errGone = errors.New("transact: the member no longer owns the partition")
	// errUnknownOutcome makes Run fail if a transaction's outcome cannot be
	// determined, because retrying the transaction could duplicate output
	// records.
	errUnknownOutcome = errors.New("transact: checking whether a transaction was committed failed")
	// errUnreachable begins the error of an attempt that no broker responded to.
	errUnreachable = errors.New("transact: connecting to brokers")
	// errOver cancels pending work when Run ends.
	errOver = errors.New("transact: the session has ended")
)

// A ProduceError reports an output record that cannot be written.
// [Output.Produce] returns one for an invalid record. [Session.Run] stops and
// returns one if the brokers permanently reject a record.
type ProduceError struct {
	Topic string                  // output topic; "" if the record has none
	From  strategy.TopicPartition // input partition
	First int64                   // offset of the first record in the input batch
	Err   error
}

func (e *ProduceError) Error() string {
	to := ""
	if e.Topic != "" {
		to = " to topic " + e.Topic
	}
	return fmt.Sprintf("producing%s failed (input batch %s-%d at offset %d): %v", to, e.From.Topic, e.From.Partition,
		e.First, e.Err)
}

// Unwrap returns the cause.
func (e *ProduceError) Unwrap() error { return e.Err }

// isLasting reports whether err ends the session. If the coordinator refuses
// the member, the consumer decides that.
func isLasting(err error) bool {
	if errors.Is(err, ErrOldBrokers) || errors.Is(err, errUnknownOutcome) {
		return true
	}
	return transport.Lasts(err) && !isAny(err, refused)
}

// advise adds a suggested fix to an error from the transaction coordinator.
func advise(err error) error {
	switch {
	case errors.Is(err, sarama.ErrInvalidTransactionTimeout):
		return fmt.Errorf("%w (%w)", ErrTransactionTimeout, err)
	case errors.Is(err, sarama.ErrTransactionalIDAuthorizationFailed):
		return fmt.Errorf("%w (%w)", ErrUnauthorized, err)
	}
	return err
}

// refused lists the errors with which the group coordinator rejects a
// transaction's offsets. These errors occur before the EndTxn request, so
// nothing was committed.
var refused = []error{sarama.ErrIllegalGeneration, sarama.ErrUnknownMemberId, sarama.ErrFencedInstancedId}

// These lists classify the other errors from brokers.
var (
	tooLarge = []error{sarama.ErrMessageSizeTooLarge, sarama.ErrMessageSetSizeTooLarge}
	busy     = []error{sarama.ErrConcurrentTransactions, sarama.ErrOffsetsLoadInProgress}
	timedOut = []error{
		sarama.ErrInvalidProducerEpoch, sarama.ErrProducerFenced, sarama.ErrInvalidTxnState,
		sarama.ErrTransactionAbortable, errConnTimedOut,
	}
	unavailable = []error{
		sarama.ErrNotLeaderForPartition, sarama.ErrNotEnoughReplicas, sarama.ErrNotEnoughReplicasAfterAppend,
		sarama.ErrLeaderNotAvailable,
	}
)

// isAny reports whether err is one of kinds.
func isAny(err error, kinds []error) bool {
	return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}

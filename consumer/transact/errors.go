package transact

import (
	"errors"
	"fmt"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/strategy"
)

var (
	// ErrTransactionTimeout ends Run when the brokers do not allow [Config.Timeout].
	ErrTransactionTimeout = errors.New("transact: the brokers refuse the time-out of transactions; set Config.Timeout to no more than their transaction.max.timeout.ms")
	// ErrUnauthorized ends Run when the user may not write in transactions.
	ErrUnauthorized = errors.New("transact: not authorised for the transactional id; the user needs the WRITE right on TransactionalIds that begin with Config.Prefix")
	// ErrOldBrokers ends Run when the brokers are older than Kafka 2.5, and could not tell a member from one that is none any more.
	ErrOldBrokers = errors.New("transact: the brokers are older than Kafka 2.5, which transactions need to fence former members")
	// ErrEnded is returned to one who produces when the handler has returned.
	ErrEnded = errors.New("the handler has returned")

	// errGone is the cause where a partition went while its handler worked.
	errGone = errors.New("transact: the partition is not the member's any more")
	// errUnknownOutcome ends Run, as writing again could duplicate results.
	errUnknownOutcome = errors.New("transact: checking whether a transaction was committed failed")
	// errOver ends what is under way when Run does.
	errOver = errors.New("transact: the session has ended")
)

// A ProduceError is about a record that cannot be written: refused by [Output.Produce], or by the brokers, which ends Run.
type ProduceError struct {
	Topic string                  // to which it was to be written; "" if it has none
	From  strategy.TopicPartition // what the handler read
	First int64                   // the offset of the first record of the handler's batch
	Err   error
}

func (e *ProduceError) Error() string {
	to := ""
	if e.Topic != "" {
		to = "to topic " + e.Topic + " "
	}
	return fmt.Sprintf("writing %sa result of %s-%d, of the batch from offset %d: %v", to, e.From.Topic, e.From.Partition, e.First, e.Err)
}

// Unwrap returns the cause.
func (e *ProduceError) Unwrap() error { return e.Err }

// lasting are errors that writing again does not mend.
var lasting = []error{
	sarama.ErrMessageSizeTooLarge, sarama.ErrMessageSetSizeTooLarge, sarama.ErrInvalidMessageSize, sarama.ErrInvalidTopic, sarama.ErrInvalidPartition, sarama.ErrInvalidTimestamp,
	sarama.ErrInvalidRecord, sarama.ErrUnsupportedForMessageFormat, sarama.ErrUnsupportedVersion, sarama.ErrPolicyViolation, sarama.ErrOffsetMetadataTooLarge, sarama.ErrTopicAuthorizationFailed,
	sarama.ErrGroupAuthorizationFailed, sarama.ErrClusterAuthorizationFailed, sarama.ErrSASLAuthenticationFailed,
	ErrTransactionTimeout, ErrUnauthorized, ErrOldBrokers, errUnknownOutcome,
}

// isLasting reports that trying again is no use.
func isLasting(err error) bool {
	_, encoding := errors.AsType[sarama.PacketEncodingError](err)
	_, configured := errors.AsType[sarama.ConfigurationError](err)
	return isAny(err, lasting) || encoding || configured
}

// advise makes an error of the coordinator's one that says what to do.
func advise(err error) error {
	switch {
	case errors.Is(err, sarama.ErrInvalidTransactionTimeout):
		return fmt.Errorf("%w (%w)", ErrTransactionTimeout, err)
	case errors.Is(err, sarama.ErrTransactionalIDAuthorizationFailed):
		return fmt.Errorf("%w (%w)", ErrUnauthorized, err)
	}
	return err
}

// refused are answers of the group's coordinator to a transaction's offsets. They come before the transaction is ended, so it was not committed.
var refused = []error{sarama.ErrIllegalGeneration, sarama.ErrUnknownMemberId, sarama.ErrFencedInstancedId}

// Other kinds of errors from brokers.
var (
	tooLarge    = []error{sarama.ErrMessageSizeTooLarge, sarama.ErrMessageSetSizeTooLarge}
	timedOut    = []error{sarama.ErrInvalidProducerEpoch, sarama.ErrProducerFenced, sarama.ErrInvalidTxnState}
	unavailable = []error{
		sarama.ErrNotLeaderForPartition, sarama.ErrNotEnoughReplicas, sarama.ErrNotEnoughReplicasAfterAppend,
	}
	misattributed = []error{
		sarama.ErrTopicAuthorizationFailed, sarama.ErrOperationNotAttempted, sarama.ErrTransactionNotReady,
		sarama.ErrLeaderNotAvailable,
	}
)

// isAny reports whether err is one of kinds.
func isAny(err error, kinds []error) bool {
	return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}

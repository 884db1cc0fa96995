package transport

import (
	"errors"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// Error codes that Sarama lacks.
const (
	ErrUnknownTopicID      sarama.KError = 100
	ErrFetchSessionTopicID sarama.KError = 106
	ErrRebootstrapRequired sarama.KError = 129 // KIP-1102
)

// A Kind classifies the error of a request, for the consumer, transactions and
// dead letters alike. Package wire says how a member reacts to the
// coordinator's codes.
type Kind uint8

// Values of [Kind].
const (
	Other        Kind = iota // no error, or an error that a retry may fix
	Denied                   // an ACL is missing
	Missing                  // the broker does not know the topic or partition
	Leaderless               // the partition exists, but no broker serves it now
	Moved                    // another broker leads the partition
	SessionLost              // the broker has dropped the fetch session
	Rejected                 // the broker will never accept these records
	LoginRefused             // SASL authentication failed
	Final                    // every such request will fail until a setting or an ACL changes
)

// POLICY_VIOLATION is not listed: Event Hubs returns it for a throttled write.
var kinds = map[sarama.KError]Kind{
	sarama.ErrTopicAuthorizationFailed: Denied,
	sarama.ErrUnknownTopicOrPartition:  Missing,
	sarama.ErrInvalidTopic:             Missing,
	ErrUnknownTopicID:                  Missing,
	sarama.ErrLeaderNotAvailable:       Leaderless,
	sarama.ErrReplicaNotAvailable:      Leaderless,
	sarama.ErrNotLeaderForPartition:    Moved,
	sarama.ErrFencedLeaderEpoch:        Moved,
	sarama.ErrFetchSessionIDNotFound:   SessionLost,
	sarama.ErrInvalidFetchSessionEpoch: SessionLost,
	ErrFetchSessionTopicID:             SessionLost,
	sarama.ErrMessageSizeTooLarge:      Rejected,
	sarama.ErrMessageSetSizeTooLarge:   Rejected,
	sarama.ErrInvalidRecord:            Rejected,
	sarama.ErrSASLAuthenticationFailed: LoginRefused,

	sarama.ErrClusterAuthorizationFailed:         Final,
	sarama.ErrTransactionalIDAuthorizationFailed: Final,
	sarama.ErrInvalidMessageSize:                 Final,
	sarama.ErrInvalidRequiredAcks:                Final,
	sarama.ErrInvalidTimestamp:                   Final,
	sarama.ErrInvalidTransactionTimeout:          Final,
	sarama.ErrOffsetMetadataTooLarge:             Final,
	sarama.ErrUnsupportedCompressionType:         Final,
	sarama.ErrUnsupportedForMessageFormat:        Final,
}

// KindOf returns the kind of the first error code that err wraps. Without a
// code, it classifies the errors that Sarama raises itself.
func KindOf(err error) Kind {
	code, coded := errors.AsType[sarama.KError](err)
	switch {
	case !coded:
		return clientKind(err)
	case wire.Code(code).Kind() == wire.Final:
		return Final
	}
	return kinds[code]
}

func clientKind(err error) Kind {
	_, misconfigured := errors.AsType[sarama.ConfigurationError](err)
	_, unencodable := errors.AsType[sarama.PacketEncodingError](err)
	if misconfigured || unencodable || errors.Is(err, sarama.ErrInvalidPartition) {
		return Final
	}
	return Other
}

// Lasts reports whether repeating a write is useless. A missing topic and a
// refused login can pass: a broker that has just started may know neither its
// topics nor its users.
func Lasts(err error) bool {
	kind := KindOf(err)
	return kind == Denied || kind == Rejected || kind == Final || errors.Is(err, sarama.ErrInvalidTopic)
}

// NeedsLeader reports whether the partition's leader must be looked up again.
func (k Kind) NeedsLeader() bool { return k == Missing || k == Leaderless || k == Moved }

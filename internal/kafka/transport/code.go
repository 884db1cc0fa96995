package transport

import (
	"errors"

	"github.com/IBM/sarama"
)

// Error codes that Sarama lacks.
const (
	ErrUnknownTopicID      sarama.KError = 100
	ErrFetchSessionTopicID sarama.KError = 106
	ErrRebootstrapRequired sarama.KError = 129 // KIP-1102
)

// A Kind classifies a broker's error code for a topic or a partition. Package
// wire classifies the coordinator's codes.
type Kind uint8

// Values of [Kind].
const (
	Other       Kind = iota // no error, or an error that a retry may fix
	Denied                  // an ACL is missing
	Missing                 // the broker does not know the topic or partition
	Leaderless              // the partition exists, but no broker serves it now
	Moved                   // another broker leads the partition
	SessionLost             // the broker has dropped the fetch session
	Rejected                // the broker will never accept these records
)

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
}

// KindOf returns the kind of the first error code that err wraps.
func KindOf(err error) Kind {
	code, _ := errors.AsType[sarama.KError](err)
	return kinds[code]
}

// NeedsLeader reports whether the partition's leader must be looked up again.
func (k Kind) NeedsLeader() bool { return k == Missing || k == Leaderless || k == Moved }

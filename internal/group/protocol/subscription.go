// The wire format of a subscription:
//
//	v0  int16 version | []string topics | bytes userData
//	v1  + []{string topic, []int32 partitions} ownedPartitions   (KIP-429)
//	v2  + int32 generationId, -1 for none                        (KIP-792)
//	v3  + nullable string rackId                                 (KIP-881)

package protocol

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// Newest is the newest version of [Subscription] and [Assignment], the one to
// write.
const Newest int16 = 3

// A Subscription is a member's JoinGroup metadata. The zero value has no
// topics.
type Subscription struct {
	Version  int16
	Topics   []string
	UserData []byte // nil is encoded as null, which differs from an empty slice

	// Owned lists the partitions that the member reports as owned (version 1
	// and later). The list is not validated, so partitions may be negative or
	// repeated.
	Owned []strategy.TopicPartitions
	// Generation is the generation in which the member got the owned
	// partitions, or [strategy.NoGeneration]. The field exists since version 2.
	Generation int32
	// Rack is the member's rack, or "". The field exists since version 3.
	Rack string
}

// AppendBinary appends s to dst as Java encodes it. It sorts topics and owned
// partitions, and merges entries of Owned by topic. It omits empty entries, and
// fields that the version lacks. For an unknown version or an overlong name, it
// returns dst unchanged and an error.
func (s *Subscription) AppendBinary(dst []byte) ([]byte, error) {
	if s.Version < 0 || s.Version > Newest {
		return dst, fmt.Errorf("subscription: version %d is not within 0..%d", s.Version, Newest)
	}

	// A field that the version lacks stays empty, so that it cannot cause an
	// error.
	var owned []strategy.TopicPartitions
	if s.Version >= 1 {
		owned = partitionlist.Sorted(s.Owned)
	}
	rack := ""
	if s.Version >= 3 {
		rack = s.Rack
	}

	// Measuring also checks the names, so nothing fails once writing has begun.
	topicsSize, topicsErr := sizeTopics(s.Topics)
	ownedSize, ownedTopics, ownedErr := sizePartitions(owned)
	rackSize, rackErr := sizeText("a rack", rack)
	if err := cmp.Or(topicsErr, ownedErr, rackErr); err != nil {
		return dst, fmt.Errorf("subscription: %w", err)
	}

	dst = grow(dst, 2+topicsSize+sizeBytes(s.UserData)+ownedSize+4+rackSize)
	dst = binary.BigEndian.AppendUint16(dst, uint16(s.Version))
	dst = appendTopics(dst, sortedTopics(s.Topics))
	dst = appendBytes(dst, s.UserData)
	if s.Version >= 1 {
		dst = appendPartitions(dst, owned, ownedTopics)
	}
	if s.Version >= 2 {
		dst = binary.BigEndian.AppendUint32(dst, uint32(s.Generation))
	}
	if s.Version >= 3 {
		dst = appendNullable(dst, rack)
	}
	return dst, nil
}

// DecodeSubscription decodes a subscription. Only the result's UserData field
// shares memory with the input.
//
// It reads later versions as [Newest] and ignores trailing bytes. Version 1 may
// end after the user data, as some clients write it. Empty data, null arrays
// and absent fields decode as empty, with [strategy.NoGeneration] for the
// generation. Errors are of type [*DecodeError].
func DecodeSubscription(data []byte) (Subscription, error) {
	return decodeSubscription(data, &pool{})
}

func decodeSubscription(data []byte, p *pool) (Subscription, error) {
	s := Subscription{Generation: strategy.NoGeneration}
	if len(data) == 0 {
		return s, nil
	}

	r := reader{format: "subscription", data: data}
	s.Version = r.version(Newest)
	s.Topics = p.topics(&r, "topics")
	s.UserData = r.bytes("user data")
	if s.Version == 1 && r.left() == 0 {
		return s, r.result()
	}
	if s.Version >= 1 {
		s.Owned = r.partitions("owned partitions", p)
	}
	if s.Version >= 2 {
		s.Generation = r.int32("generation")
	}
	if s.Version >= 3 {
		s.Rack = r.rack("rack", p)
	}

	if r.err != nil {
		return Subscription{Generation: strategy.NoGeneration}, r.err
	}
	return s, nil
}

// ClaimIn sets the generation of the owned partitions. Java's and Sarama's
// cooperative-sticky repeat it as their user data.
func (s *Subscription) ClaimIn(generation int32, assignor string) {
	s.Generation = generation
	if assignor == "cooperative-sticky" && len(s.UserData) == 4 {
		s.UserData = binary.BigEndian.AppendUint32(nil, uint32(generation))
	}
}

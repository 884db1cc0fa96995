// User data of Java's sticky assignors, in subscriptions.
//
//	sticky              V0  []{string topic, []int32 partitions}
//	                    V1  + int32 generation
//	cooperative-sticky  V0  int32 generation, -1 before the first assignment
//
// Neither format has a version field. An eager member revokes everything before
// it joins, so its user data lists its previous partitions. The user data is
// null before the first assignment. A cooperative member lists its partitions
// in the subscription.

package protocol

import (
	"encoding/binary"
	"fmt"

	"github.com/assignkit/assignkit/strategy"
)

// Names of the assignors that use the Java client's user data formats.
const (
	StickyName            = "sticky"
	CooperativeStickyName = "cooperative-sticky"
)

// cooperativePrefix begins the protocol names of cooperative assignors. Their
// members keep their partitions during a rebalance, and list them in the
// subscription.
const cooperativePrefix = "cooperative-"

// AppendSticky appends an eager sticky member's user data. It keeps the order
// of the owned partitions and omits topics without partitions. For an overlong
// name, it returns b unchanged and an error.
func AppendSticky(b []byte, owned []strategy.TopicPartitions, generation int32) ([]byte, error) {
	size, topics, err := sizePartitions(owned)
	if err != nil {
		return b, fmt.Errorf("sticky user data: %w", err)
	}

	b = appendPartitions(grow(b, size+4), owned, topics)
	return binary.BigEndian.AppendUint32(b, uint32(generation)), nil
}

// decodeSticky decodes an eager sticky member's user data. V0 and empty data
// give [strategy.NoGeneration]. Malformed data gives a [*DecodeError], and
// callers should treat it as empty.
func decodeSticky(data []byte, p *pool) ([]strategy.TopicPartitions, int32, error) {
	if len(data) == 0 {
		return nil, strategy.NoGeneration, nil
	}

	r := reader{format: "sticky user data", data: data}
	owned := r.partitions("partitions", p)
	if r.err != nil {
		return nil, strategy.NoGeneration, r.err
	}
	if r.left() < 4 {
		return owned, strategy.NoGeneration, nil
	}
	return owned, r.int32("generation"), nil
}

// decodeCooperativeSticky returns the generation in a cooperative-sticky
// member's user data, or [strategy.NoGeneration]. It ignores trailing bytes.
func decodeCooperativeSticky(data []byte) int32 {
	if len(data) < 4 {
		return strategy.NoGeneration
	}
	return int32(binary.BigEndian.Uint32(data))
}

// claims returns the partitions that a member reports as owned, and their
// generation. Where they are stored depends on the assignor's protocol name:
//
//   - sticky: in its user data. If that is empty, in the subscription.
//   - cooperative-sticky: in the subscription. A missing generation is taken
//     from the user data.
//   - any other: in the subscription.
//
// Malformed sticky user data gives a [*DecodeError], together with the
// subscription's claims.
func (s *Subscription) claims(name string, p *pool) ([]strategy.TopicPartitions, int32, error) {
	switch {
	case name == StickyName && len(s.UserData) > 0:
		// Ignore the subscription's generation. An eager member has just
		// revoked everything, so that generation comes with no partitions.
		owned, generation, err := decodeSticky(s.UserData, p)
		if err == nil {
			return owned, generation, nil
		}
		return s.Owned, s.Generation, err
	case name == CooperativeStickyName && s.Generation < 0:
		return s.Owned, decodeCooperativeSticky(s.UserData), nil
	}
	return s.Owned, s.Generation, nil
}

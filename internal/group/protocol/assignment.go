// The wire format of an assignment:
//
//	v0..v3  int16 version | []{string topic, []int32 partitions} partitions | bytes userData

package protocol

import (
	"encoding/binary"
	"fmt"

	"github.com/assignkit/assignkit/strategy"
)

// An Assignment is the payload of a SyncGroup response.
type Assignment struct {
	Version    int16
	Partitions []strategy.TopicPartitions
	UserData   []byte // nil is encoded as null, which differs from an empty slice
}

// AppendBinary appends the encoded assignment to b. Like the Java client, it
// keeps the order of topics and partitions. It omits topics without partitions.
// For an unknown version or an overlong name, it returns b unchanged and an
// error.
func (a *Assignment) AppendBinary(b []byte) ([]byte, error) {
	if a.Version < 0 || a.Version > Newest {
		return b, fmt.Errorf("assignment: version %d is not within 0..%d", a.Version, Newest)
	}
	size, topics, err := sizePartitions(a.Partitions)
	if err != nil {
		return b, fmt.Errorf("assignment: %w", err)
	}

	b = grow(b, 2+size+sizeBytes(a.UserData))
	b = binary.BigEndian.AppendUint16(b, uint16(a.Version))
	b = appendPartitions(b, a.Partitions, topics)
	return appendBytes(b, a.UserData), nil
}

// DecodeAssignment decodes an assignment. Only the result's UserData field
// shares memory with the input.
//
// It reads later versions as [Newest] and ignores trailing bytes. Empty data is
// an empty assignment, which brokers send to members that the leader omitted.
// Errors are of type [*DecodeError].
func DecodeAssignment(data []byte) (Assignment, error) {
	if len(data) == 0 {
		return Assignment{}, nil
	}

	r := reader{format: "assignment", data: data}
	var a Assignment
	a.Version = r.version(Newest)
	a.Partitions = r.partitions("partitions", &pool{})
	a.UserData = r.bytes("user data")
	if r.err != nil {
		return Assignment{}, r.err
	}
	return a, nil
}

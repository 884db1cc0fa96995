package protocol

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// Checksum hashes a member's topics, rack, labels, capacity and draining flag.
// It is never 0.
//
// A restarted static member gets its old assignment without a rebalance. It
// requests a rebalance if its checksum differs from [UserData.Checksum].
func Checksum(topics []string, rack string, u *UserData) uint64 {
	h := fnv.New64a()
	var length [4]byte
	write := func(texts ...string) {
		for _, t := range texts {
			binary.BigEndian.PutUint32(length[:], uint32(len(t)))
			_, _ = h.Write(length[:]) // never fails
			_, _ = h.Write([]byte(t))
		}
	}

	write(topics...)
	write("", rack)
	for _, key := range slices.Sorted(maps.Keys(u.Labels)) {
		write(key, u.Labels[key])
	}

	m := strategy.Member{Capacity: u.Capacity, Draining: u.Draining}
	binary.BigEndian.PutUint32(length[:], uint32(m.Share()))
	_, _ = h.Write(length[:])
	return max(h.Sum64(), 1)
}

// Contradicts reports whether an assignment's user data shows that it was
// computed from outdated metadata of this static member.
func Contradicts(userData []byte, topics []string, rack string, self *UserData) bool {
	u, _, err := DecodeUserData(userData)
	return err == nil && (u.Checksum != 0 && u.Checksum != Checksum(topics, rack, self) ||
		u.Conversion != 0 && u.Conversion != cmp.Or(self.Conversion, ConversionUnstated))
}

// Unconfirmed reports whether a static member has settings that the leader may
// not have seen, because the assignment's user data has no checksum. A leader
// that runs Sarama sends checksums only if it can look up instance ids.
func Unconfirmed(userData []byte, self *UserData) bool {
	u, _, err := DecodeUserData(userData)
	return (err != nil || u.Checksum == 0) && (self.Conversion != 0 || len(self.Labels) > 0 || self.Capacity > 1)
}

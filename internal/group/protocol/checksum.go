package protocol

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// Checksum is one of what a member says of itself that a restart may change: topics, rack, labels, capacity, draining. It is never 0. A group that
// puts a static member in the place of its former self does not ask what it says now, so that the leader tells static members by
// [UserData.Heard] what it has heard of them.
func Checksum(topics []string, rack string, u *UserData) uint64 {
	h := fnv.New64a()
	var length [4]byte
	write := func(texts ...string) {
		for _, t := range texts {
			binary.BigEndian.PutUint32(length[:], uint32(len(t)))
			_, _ = h.Write(length[:]) // which never fails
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

// Contradicts reports whether an assignment's user data shows that the leader
// heard something else of a static member than self.
func Contradicts(userData []byte, topics []string, rack string, self *UserData) bool {
	u, _, err := DecodeUserData(userData)
	return err == nil && (u.Heard != 0 && u.Heard != Checksum(topics, rack, self) ||
		u.Conversion != 0 && u.Conversion != cmp.Or(self.Conversion, ConversionUnstated))
}

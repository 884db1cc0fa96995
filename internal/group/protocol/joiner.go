package protocol

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A Joiner is what a member reports in the user data of one subscription.
type Joiner struct {
	Name string // the assignor's protocol name
	Raw  bool   // see [DecodeRawJoin]

	Self UserData // without lists of partitions
	// Previous is the last assignment of a member that has revoked it.
	Previous Previous
	// Dated sends the generation of Previous even if that has no partitions.
	Dated    bool
	Siblings []Sibling // UserData fails if they do not fit

	Releasing, Expecting []strategy.TopicPartitions
	// Preparation describes the member's preparations in at most room bytes. It
	// may be nil.
	Preparation func(room int) Preparation
}

// UserData encodes as much as the assignor's format can carry.
func (j *Joiner) UserData() ([]byte, error) {
	switch {
	case j.Name == StickyName && j.Previous.Generation == strategy.NoGeneration:
		return nil, nil
	case j.Name == StickyName:
		return AppendSticky(nil, j.Previous.Partitions, j.Previous.Generation)
	case j.Raw:
		return j.Self.Assignor, nil
	}
	return j.envelope()
}

// envelope encodes a [UserData]. Its partition lists are only hints, so they
// are truncated to fit the size limit.
func (j *Joiner) envelope() ([]byte, error) {
	// Optional fields give way to the assignor's data, first the policy's
	// version, which only tools show.
	fields := j.Self
	if !fields.Fits(fields.Assignor) {
		fields.Policy = ""
	}
	if !fields.Fits(fields.Assignor) {
		fields.Baselines = nil
	}
	if !fields.Fits(fields.Assignor) {
		fields.Reassign, fields.Started = false, time.Time{}
	}
	data, err := fields.AppendBinary(nil)
	if err != nil {
		return nil, err
	}

	// Preparations get at most half of the remaining space.
	if j.Preparation != nil {
		fields.Preparation = j.Preparation((MaxUserData - len(data)) / 2)
	}
	if !fields.Fits(fields.Assignor) {
		fields.Preparation = Preparation{}
	}
	data, err = fields.AppendBinary(data[:0])
	if err != nil {
		return nil, err
	}

	// The generation of the last assignment takes 4 bytes.
	room := MaxUserData - len(data)
	if len(j.Previous.Partitions) > 0 || j.Dated && j.Previous.Generation != strategy.NoGeneration {
		fields.Previous = &Previous{
			Generation: j.Previous.Generation, Partitions: Fit(j.Previous.Partitions, room-4),
		}
	}
	if !fields.Fits(fields.Assignor) {
		fields.Previous = nil
	}
	fields.Siblings = j.Siblings

	// Outgoing partitions may fill the space, unless incoming ones need their
	// half.
	fields.Releasing = Fit(j.Releasing, room)
	fields.Expecting = Fit(j.Expecting, room/2)
	if len(fields.Expecting) > 0 {
		fields.Releasing = Fit(fields.Releasing, room/2)
	}
	return fields.AppendBinary(data[:0])
}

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

package protocol

import "encoding/binary"

// Starts are the log ends that the leader has looked up for a member's
// partitions, so that each member need not look up those of the whole group.
type Starts struct {
	// Digest identifies the incarnations of the assigned topics, and the
	// isolation level of the lookup.
	Digest uint64
	// Positions has one entry for each assigned partition, in sorted order.
	Positions []Position
}

// A Position is an offset with its leader epoch. Each is -1 if unknown.
type Position struct {
	Offset      int64
	LeaderEpoch int32
}

// encodeShared encodes the fields Watched and Starts.
func (u *UserData) encodeShared() (b []byte) {
	if u.Watched != 0 {
		b = appendBytes(append(b, tagWatched), binary.BigEndian.AppendUint64(nil, u.Watched))
	}
	if u.Starts == nil {
		return b
	}
	value := binary.BigEndian.AppendUint64(nil, u.Starts.Digest)
	value = binary.BigEndian.AppendUint32(value, uint32(len(u.Starts.Positions)))
	for _, p := range u.Starts.Positions {
		value = binary.AppendVarint(value, p.Offset)
		value = binary.AppendVarint(value, int64(p.LeaderEpoch))
	}
	return appendBytes(append(b, tagStarts), value)
}

func (r *reader) starts() *Starts {
	s := &Starts{Digest: uint64(r.int64("starts"))}
	for range r.count("starts", 2) {
		offset := r.varint("starts")
		epoch := r.varint("starts")
		s.Positions = append(s.Positions, Position{Offset: offset, LeaderEpoch: int32(epoch)})
	}
	return s
}

func (r *reader) varint(field string) int64 {
	if r.err != nil {
		return 0
	}
	n, size := binary.Varint(r.data[r.at:])
	if size <= 0 {
		r.fail(field, r.at, ErrLength)
		return 0
	}
	r.at += size
	return n
}

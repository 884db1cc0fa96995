package protocol

import "encoding/binary"

// encodeShared encodes the field Watched.
func (u *UserData) encodeShared() (b []byte) {
	if u.Watched != 0 {
		b = appendBytes(append(b, tagWatched), binary.BigEndian.AppendUint64(nil, u.Watched))
	}
	return b
}

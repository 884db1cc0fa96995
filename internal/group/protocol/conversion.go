package protocol

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"slices"
)

// A Conversion says whether a member lets the broker convert its group to the
// consumer protocol of KIP-848. The broker refuses that while any assignment has
// user data.
//
// For a member that allows it, the leader moves user data that conversion makes
// obsolete into carriers: the first entries of the assignment's topic list. A
// carrier has no partitions. Its name is "assignkit:" and up to 24,000 bytes of
// the user data in unpadded base64url, which no topic's name can be. Brokers and
// clients skip such entries. Bytes after the last field would be simpler, but
// Sarama rejects them, also when it only describes a group.
type Conversion uint8

// Values of [UserData.Conversion]. Zero is not written.
const (
	ConversionAllowed Conversion = 1
	ConversionRefused Conversion = 2
	// ConversionUnstated is the leader's reply to a static member that sent
	// nothing. It shows that this leader would have understood.
	ConversionUnstated Conversion = 3
)

const (
	carrierPrefix = "assignkit:"
	carrierBytes  = 24_000 // keeps a name below 32,768 bytes
)

// convertible reports whether u may go into carriers. A move must block
// conversion: the old owner still processes a partition that its assignment
// lacks, and the broker would give that to another member at once.
func (u *UserData) convertible() bool {
	return u.FollowUp == nil && u.Postponed == nil && u.Assignor == nil
}

// encodeCarriers returns entries of a topic list that hold userData.
func encodeCarriers(userData []byte) (entries []byte, count int) {
	for chunk := range slices.Chunk(userData, carrierBytes) {
		entries = appendText(entries, carrierPrefix+base64.RawURLEncoding.EncodeToString(chunk))
		entries = binary.BigEndian.AppendUint32(entries, 0)
		count++
	}
	return entries, count
}

// decodeCarriers returns the user data in an encoded topic list, or nil.
func decodeCarriers(list []byte) (userData []byte) {
	r := reader{data: list}
	for range r.count("", 6) {
		text, ok := bytes.CutPrefix(r.text(""), []byte(carrierPrefix))
		if !ok || r.int32("") != 0 {
			break
		}
		var err error
		if userData, err = base64.RawURLEncoding.AppendDecode(userData, text); err != nil {
			return nil
		}
	}
	return userData
}

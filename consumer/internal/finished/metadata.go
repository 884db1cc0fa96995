package finished

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"regexp"
)

// MaxMetadata is the default of the broker's offset.metadata.max.bytes.
const MaxMetadata = 4096

const (
	version  = "1"
	prefix   = "assignkit:" + version + ":"
	sumBytes = 4
	idBytes  = 4 // how many bytes of the topic id are stored
)

// envelope matches an encoded [Set] in commit metadata, in any format version,
// so that every member can find the application's metadata that follows.
var envelope = regexp.MustCompile(`^assignkit:([0-9]+):([^;]*);`)

var errCorrupt = errors.New("the data is corrupt")

// A Set holds the ranges of finished records beyond a committed offset.
type Set struct {
	TopicID [16]byte // zero if unknown
	Offset  int64
	Ranges  []Range // ascending, and not before Offset
}

// Encode returns commit metadata with the set, followed by the application's
// metadata. It leaves out the last ranges if the result would exceed limit
// bytes, and reports whether all ranges fit. Without ranges, it returns only
// the application's metadata.
func (s Set) Encode(application string, limit int) (metadata string, complete bool) {
	room := base64.RawURLEncoding.DecodedLen(max(0, limit-len(prefix)-len(";")-len(application))) - sumBytes
	data := binary.AppendUvarint(bytes.Clone(s.TopicID[:idBytes]), uint64(s.Offset))

	end := s.Offset
	epoch := int32(-1)
	count := 0
	for _, r := range s.Ranges {
		var longer []byte
		if skipped := uint64(r.From-end) << 1; r.Epoch == epoch {
			longer = binary.AppendUvarint(data, skipped)
		} else {
			longer = binary.AppendUvarint(binary.AppendUvarint(data, skipped|1), uint64(uint32(r.Epoch)))
		}
		longer = binary.AppendUvarint(longer, uint64(r.To-r.From))
		if len(longer) > room {
			break
		}
		data = longer
		end = r.To
		epoch = r.Epoch
		count++
	}

	complete = count == len(s.Ranges)
	if count == 0 {
		return application, complete
	}
	data = binary.BigEndian.AppendUint32(data, crc32.ChecksumIEEE(data))
	return prefix + base64.RawURLEncoding.EncodeToString(data) + ";" + application, complete
}

// Empty is commit metadata that lists no records. Applications do not see it.
const Empty = prefix + ";"

// InStore is like [Empty], and says that package sqlstate has a row for the
// partition. The format must stay compatible.
const InStore = prefix + "sql;"

// Application returns the application's part of commit metadata.
func Application(metadata string) string { return metadata[len(envelope.FindString(metadata)):] }

// Decode returns the finished ranges stored in the metadata of a committed
// offset, if it has any. It fails if the ranges are unreadable, or belong to
// another offset or topic.
func Decode(metadata string, topicID [16]byte, offset int64) ([]Range, error) {
	match := envelope.FindStringSubmatch(metadata)
	if match == nil || metadata == Empty || metadata == InStore {
		return nil, nil
	}
	if match[1] != version {
		return nil, fmt.Errorf("format version %s is unknown", match[1])
	}

	data, err := base64.RawURLEncoding.DecodeString(match[2])
	size := len(data) - sumBytes
	if err != nil || size <= idBytes || crc32.ChecksumIEEE(data[:size]) != binary.BigEndian.Uint32(data[size:]) {
		return nil, errCorrupt
	}

	stored := [idBytes]byte(data)
	own := [idBytes]byte(topicID[:])
	unknown := [idBytes]byte{}
	if stored != own && stored != unknown && own != unknown {
		return nil, errors.New("the topic was recreated")
	}
	return decodeRanges(data[idBytes:size], offset)
}

func decodeRanges(data []byte, offset int64) (ranges []Range, err error) {
	next := func() int64 {
		v, n := binary.Uvarint(data)
		if n <= 0 || v > math.MaxInt64 {
			data, err = nil, errCorrupt
			return 0
		}
		data = data[n:]
		return int64(v)
	}

	stored := next()
	if stored != offset {
		return nil, fmt.Errorf("the data belongs to offset %d", stored)
	}

	for end, epoch := offset, int32(-1); len(data) > 0; {
		skipped := next()
		if skipped&1 == 1 {
			epoch = int32(next())
		}

		from := end + skipped>>1
		to := from + next()
		if from < end || to <= from { // an offset overflowed, or the data is truncated
			return nil, errCorrupt
		}
		ranges, end = append(ranges, Range{from, to, epoch}), to
	}
	return ranges, err
}

package records

import (
	"encoding/binary"
	"fmt"

	"github.com/IBM/sarama"
)

// minMessage is the size of a format 0 message without key and value.
const minMessage = 26

// A message is a record of format 0 or 1.
type message struct {
	offset, time int64
	attributes   byte
	key, value   []byte
}

func parseMessage(b Batch) (m message, err error) {
	m = message{offset: int64At(b, 0), time: -1, attributes: b[magicAt+1]}
	rest := b[magicAt+2:]
	if b[magicAt] == 1 {
		m.time, rest = int64At(rest, 0), rest[8:]
	}

	for _, field := range []*[]byte{&m.key, &m.value} {
		if len(rest) < 4 || int(int32At(rest, 0)) > len(rest)-4 {
			return m, fmt.Errorf("%w: the message at offset %d is cut off", ErrCorrupt, m.offset)
		}
		size := int(int32At(rest, 0))
		rest = rest[4:]
		if size >= 0 {
			*field, rest = rest[:size], rest[size:]
		}
	}
	return m, nil
}

// convert rewrites a legacy message or compressed message set as records of
// format 2, so that one decoder serves all formats.
func (b Batch) convert() (Records, error) {
	outer, err := parseMessage(b)
	if err != nil {
		return Records{}, err
	}

	converted := Records{hasBlock: b[magicAt] == 1, block: outer.time}
	codec := sarama.CompressionCodec(outer.attributes & codecBits)
	if codec == sarama.CompressionNone {
		converted.add(&outer)
		return converted, nil
	}

	// The value of a compressed message is a whole message set.
	raw, err := decompress(codec, outer.value, nil)
	if err != nil {
		return Records{}, err
	}
	var inner message
	for len(raw) > 0 {
		next, err := Split(raw)
		if err == nil && (next == nil || !next.legacy()) {
			err = fmt.Errorf("%w: the compressed message at offset %d holds no message set", ErrCorrupt, outer.offset)
		}
		if err == nil {
			inner, err = parseMessage(next)
		}
		if err != nil {
			return Records{}, err
		}

		converted.add(&inner)
		raw = raw[len(next):]
	}

	// In format 1, inner offsets are relative, and the wrapper has the last
	// message's absolute offset.
	if b[magicAt] == 1 {
		converted.offset = outer.offset - inner.offset
		if outer.attributes&appendTimeBit != 0 {
			converted.appended = true
			converted.time = outer.time
		}
	}
	return converted, nil
}

// add appends a message as a record.
func (r *Records) add(m *message) {
	record := make([]byte, 1, 5*binary.MaxVarintLen64+len(m.key)+len(m.value)) // attributes come first
	record = binary.AppendVarint(binary.AppendVarint(record, m.time), m.offset)
	for _, field := range [][]byte{m.key, m.value} {
		size := int64(len(field))
		if field == nil {
			size = -1
		}
		record = append(binary.AppendVarint(record, size), field...)
	}

	record = append(record, 0) // no headers
	r.raw = append(binary.AppendVarint(r.raw, int64(len(record))), record...)
	r.left++
}

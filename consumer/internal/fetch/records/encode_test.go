package records_test

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"math/rand/v2"

	"github.com/klauspost/compress/gzip"
	snappy "github.com/klauspost/compress/snappy/xerial"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	appendTime    = 0x08
	transactional = 0x10
	control       = 0x20
)

// batch encodes a batch of n random records.
func batch(r *rand.Rand, attributes int16, n int) []byte {
	b := kmsg.RecordBatch{
		FirstOffset: r.Int64N(1e6), PartitionLeaderEpoch: 7, Magic: 2, Attributes: attributes, LastOffsetDelta: int32(2 * n), NumRecords: int32(n),
		FirstTimestamp: 1_000_000, MaxTimestamp: 2_000_000, ProducerID: r.Int64N(4) - 1,
	}
	if r.IntN(8) == 0 {
		b.FirstTimestamp, b.MaxTimestamp = -1, -1
	}
	records := make([]kmsg.Record, n)
	for i := range records {
		record := &records[i]
		*record = kmsg.Record{TimestampDelta64: r.Int64N(1000) - 100, OffsetDelta: int32(2 * i), Key: some(r), Value: some(r)}
		for range r.IntN(3) {
			record.Headers = append(record.Headers, kmsg.Header{Key: string(some(r)), Value: some(r)})
		}
	}
	return encode(b, records...)
}

// batchOf encodes a batch of the given records.
func batchOf(codec int16, records ...kmsg.Record) []byte {
	return encode(kmsg.RecordBatch{Magic: 2, Attributes: codec, LastOffsetDelta: int32(len(records) - 1), NumRecords: int32(len(records))}, records...)
}

func encode(b kmsg.RecordBatch, records ...kmsg.Record) []byte {
	for i := range records {
		records[i].Length = int32(len(records[i].AppendTo(nil)) - 1)
		b.Records = records[i].AppendTo(b.Records)
	}
	b.Records = pack(b.Attributes&7, b.Records)
	raw := b.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-12))
	seal(raw)
	return raw
}

func seal(raw []byte) {
	if raw[16] < 2 {
		binary.BigEndian.PutUint32(raw[12:], crc32.ChecksumIEEE(raw[16:]))
		return
	}
	binary.BigEndian.PutUint32(raw[17:], crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
}

// some returns a random field: nil, empty, short, or too long for a one-byte
// length.
func some(r *rand.Rand) []byte {
	switch r.IntN(4) {
	case 0:
		return nil
	case 1:
		return bytes.Repeat([]byte("long"), r.IntN(5000))
	}
	return bytes.Repeat([]byte("s"), r.IntN(3))
}

func pack(codec int16, raw []byte) []byte {
	var packed bytes.Buffer
	switch codec {
	case 1:
		w := gzip.NewWriter(&packed)
		w.Write(raw)
		w.Close()
	case 2:
		return snappy.Encode(nil, raw)
	case 3:
		w := lz4.NewWriter(&packed)
		w.Write(raw)
		w.Close()
	case 4:
		w, err := zstd.NewWriter(&packed)
		if err != nil {
			panic(err)
		}
		w.Write(raw)
		w.Close()
	default:
		return raw
	}
	return packed.Bytes()
}

// old makes a message of format 1.
func old(offset int64) []byte { return message(0, offset, []byte("v")) }

// wrapper encodes a format 1 message that holds compressed inner messages.
func wrapper(codec int16, offset int64, inner ...[]byte) []byte {
	return message(codec, offset, pack(codec, bytes.Join(inner, nil)))
}

func message(codec int16, offset int64, value []byte) []byte {
	m := kmsg.MessageV1{Offset: offset, Magic: 1, Attributes: int8(codec), Timestamp: 1_000_000, Key: []byte("k"),
		Value: value}
	raw := m.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-12))
	seal(raw)
	return raw
}

// mend fixes the batches' lengths and checksums, so that mutated input gets
// past those checks.
func mend(set []byte) []byte {
	set = bytes.Clone(set)
	for rest := set; len(rest) >= 26; {
		size := int64(int32(binary.BigEndian.Uint32(rest[8:]))) + 12
		if size < 26 || size > int64(len(rest)) {
			size = int64(len(rest))
			binary.BigEndian.PutUint32(rest[8:], uint32(size-12))
		}
		seal(rest[:size])
		rest = rest[size:]
	}
	return set
}

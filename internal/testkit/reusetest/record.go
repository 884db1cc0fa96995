// Package reusetest writes records that carry their own checksum, and checks
// them in handlers. It serves the tests of consumer.Config.ReuseMessages.
package reusetest

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

const checksumHeader = "checksum"

// Record returns the record for a position. Its key names the position, and its
// only header has the checksum of the key and the value.
func Record(at strategy.TopicPartition, offset int64) kmsg.Record {
	key := []byte(position(at, offset))
	random := rand.New(rand.NewPCG(uint64(crc32.ChecksumIEEE(key)), 0))

	// Most records fill a pooled buffer alone. Their sizes are similar, so that
	// one's buffer soon serves another.
	size := 1100 + random.IntN(200)
	switch {
	case offset%7 == 6:
		size = 1 + random.IntN(100)
	case offset%17 == 16:
		size = 2000 + random.IntN(3000)
	}

	// Every codec must shrink the value, or the producer would not compress it.
	phrase := fmt.Appendf(nil, "%016x%016x is in the record %s;", random.Uint64(), random.Uint64(), key)
	value := bytes.Repeat(phrase, size/len(phrase)+1)[:size]

	header := kmsg.Header{Key: checksumHeader, Value: []byte(checksum(key, value))}
	return kmsg.Record{Key: key, Value: value, Headers: []kmsg.Header{header}}
}

func position(at strategy.TopicPartition, offset int64) string {
	return fmt.Sprintf("%s-%d@%d", at.Topic, at.Partition, offset)
}

func checksum(key, value []byte) string {
	sum := crc32.Update(crc32.ChecksumIEEE(key), crc32.IEEETable, value)
	return fmt.Sprintf("%08x", sum)
}

// Check returns an error unless m is the unchanged [Record] of a position.
func Check(m *consumer.Message, at strategy.TopicPartition, offset int64) error {
	want := position(at, offset)
	if m.Place == nil {
		return fmt.Errorf("the message has no place, want %s", want)
	}
	if got := position(m.At(), m.Offset); got != want {
		return fmt.Errorf("the message is %s, want %s", got, want)
	}
	if string(m.Key) != want {
		return fmt.Errorf("key = %q, want %q", m.Key, want)
	}

	headers := m.Headers()
	if len(headers) != 1 {
		return fmt.Errorf("%s has %d headers, want 1", want, len(headers))
	}
	header := headers[0]
	if sum := checksum(m.Key, m.Value); string(header.Key) != checksumHeader || string(header.Value) != sum {
		return fmt.Errorf("%s has the header %q=%q, want %q=%q for the value %.60q",
			want, header.Key, header.Value, checksumHeader, sum, m.Value)
	}
	return nil
}

// Watch checks messages now, and returns a function that checks them again. It
// notes their positions, as a reused message may be another intact record. Each
// check reports at most one error.
func Watch(report func(error), messages ...*consumer.Message) (again func()) {
	partitions := make([]strategy.TopicPartition, len(messages))
	offsets := make([]int64, len(messages))
	for i, m := range messages {
		partitions[i] = m.At()
		offsets[i] = m.Offset
	}

	check := func(when string) {
		for i, m := range messages {
			if err := Check(m, partitions[i], offsets[i]); err != nil {
				report(fmt.Errorf("%s: %w", when, err))
				return
			}
		}
	}
	check("at first")
	return func() { check("later") }
}

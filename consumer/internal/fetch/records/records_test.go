package records_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/internal/fetch/records"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func line(offset, time int64, key, value []byte, headers ...string) string {
	return fmt.Sprintf("%d @%d %q %t %q %t %s", offset, time, key, key == nil, value, value == nil,
		strings.Join(headers, " "))
}

// decode formats each record in a record set as a line of text. It ignores an
// incomplete last batch.
func decode(set []byte) (lines []string, err error) {
	for {
		b, err := records.Split(set)
		if b == nil {
			return lines, err
		}
		set = set[len(b):]
		list, _, err := b.Decode(nil)
		if err != nil {
			return lines, err
		}
		for list.Len() > 0 {
			var r records.Record
			list.Next(&r)
			var headers []string
			for _, h := range r.Headers {
				headers = append(headers, fmt.Sprintf("%q=%q", h.Key, h.Value))
			}
			lines = append(lines, line(r.Offset, r.Timestamp, r.Key, r.Value, headers...))
		}
	}
}

// franz is like decode, but uses franz-go.
func franz(t *testing.T, set []byte) (lines []string) {
	t.Helper()
	p, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{KeepControlRecords: true},
		&kmsg.FetchResponseTopicPartition{RecordBatches: set}, kgo.DefaultDecompressor(), nil)
	if p.Err != nil {
		t.Fatal(p.Err)
	}
	for _, r := range p.Records {
		var headers []string
		for _, h := range r.Headers {
			headers = append(headers, fmt.Sprintf("%q=%q", h.Key, h.Value))
		}
		lines = append(lines, line(r.Offset, r.Timestamp.UnixMilli(), r.Key, r.Value, headers...))
	}
	return lines
}

func TestDecodesAsFranzGo(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	sets := [][]byte{old(7)}
	for codec := range int16(5) {
		for _, more := range []int16{0, appendTime, transactional, transactional | control} {
			sets = append(sets, batch(r, more|codec, 1), batch(r, more&^control|codec, 2+r.IntN(20)))
		}
		if codec > 0 && codec < 4 {
			sets = append(sets, wrapper(codec, 9, old(0), old(1), old(3)))
		}
	}
	for i, set := range sets {
		got, err := decode(set)
		if want := franz(t, set); err != nil || len(got) == 0 || !slices.Equal(got, want) {
			t.Errorf("set %d: %v\n%.500q\nwant\n%.500q", i, err, got, want)
		}
	}
}

// Brokers accept negative timestamps, and franz-go writes them.
func TestBatchMayBeginBefore1970(t *testing.T) {
	r := rand.New(rand.NewPCG(15, 16))
	for range 100 {
		first := -r.Int64N(1 << (1 + r.IntN(42)))
		second := r.Int64N(1<<42) - 1<<41
		header := kmsg.RecordBatch{Magic: 2, FirstTimestamp: first, LastOffsetDelta: 1, NumRecords: 2}
		set := encode(header, kmsg.Record{}, kmsg.Record{OffsetDelta: 1, TimestampDelta64: second - first})

		got, err := decode(set)

		want := []string{line(0, first, nil, nil), line(1, second, nil, nil)}
		if err != nil || !slices.Equal(got, want) || !slices.Equal(got, franz(t, set)) {
			t.Fatalf("decode() = %q, %v, want %q, as franz-go has %q", got, err, want, franz(t, set))
		}
	}
}

func TestCorrupt(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	change := func(b []byte, do func([]byte)) []byte { do(b); return b }
	sealed := func(do func([]byte)) []byte { return change(batch(r, 0, 3), func(b []byte) { do(b); seal(b) }) }
	for name, set := range map[string][]byte{
		"a wrong checksum":         change(batch(r, 0, 3), func(b []byte) { b[len(b)-1] ^= 1 }),
		"an old format's checksum": change(old(0), func(b []byte) { b[len(b)-1] ^= 1 }),
		"an unknown format":        change(batch(r, 0, 3), func(b []byte) { b[16] = 3 }),
		"an unknown codec":         batch(r, 5, 3),
		"what does not decompress": sealed(func(b []byte) { b[22] = 3 }),
		"too few records":          sealed(func(b []byte) { binary.BigEndian.PutUint32(b[57:], 4) }),
		"too many records":         sealed(func(b []byte) { binary.BigEndian.PutUint32(b[57:], 2) }),
		"a negative count":         sealed(func(b []byte) { binary.BigEndian.PutUint32(b[57:], 1<<31) }),
		"a wrong record length":    sealed(func(b []byte) { b[61] += 2 }),
		"shorter than a header":    change(batch(r, 0, 3), func(b []byte) { binary.BigEndian.PutUint32(b[8:], 30) }),
		"a negative length": change(batch(r, 0, 3),
			func(b []byte) { binary.BigEndian.PutUint32(b[8:], 1<<31) }),
		"a message set that ends mid": wrapper(1, 1, old(0), old(1)[:20]),
	} {
		if got, err := decode(set); !errors.Is(err, records.ErrCorrupt) || len(got) > 0 {
			t.Errorf("%s: %d records, %v", name, len(got), err)
		}
	}
}

func TestCutOffBatchIsLeftOut(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	first, last := batch(r, 0, 2), batch(r, 4, 2)
	for n := range last {
		if got, err := decode(slices.Concat(first, last[:n])); err != nil || len(got) != 2 {
			t.Fatalf("with %d bytes of another batch: %d records, %v", n, len(got), err)
		}
	}
}

func TestLimit(t *testing.T) {
	tune.Slow(t)
	t.Cleanup(func() { sarama.MaxDecompressedBatchSize = 0 })
	sarama.MaxDecompressedBatchSize = 100_100
	for codec := int16(1); codec <= 4; codec++ {
		if _, err := decode(batchOf(codec, kmsg.Record{Value: make([]byte, 100_000)})); err != nil {
			t.Errorf("codec %d, below the limit: %v", codec, err)
		}
		if _, err := decode(batchOf(codec, kmsg.Record{Value: make([]byte, 100_500)})); !errors.Is(err,
			records.ErrTooLarge) {
			t.Errorf("codec %d, above the limit: %v", codec, err)
		}
	}
	sarama.MaxDecompressedBatchSize = 0
	b, _ := records.Split(batchOf(4, kmsg.Record{Value: make([]byte, records.DefaultLimit)}))
	if _, _, err := b.Decode(nil); !errors.Is(err, records.ErrTooLarge) ||
		!strings.Contains(err.Error(), "MaxDecompressedBatchSize") {
		t.Errorf("above the default limit: %v", err)
	}
}

// Decompression uses pooled buffers. Records must not refer to them.
func TestRecordsOutliveLaterBatches(t *testing.T) {
	var kept []records.Record
	for i := range 20 {
		b, _ := records.Split(batchOf(int16(i%5), kmsg.Record{Value: bytes.Repeat([]byte{byte(i)}, 1000)}))
		list, _, err := b.Decode(nil)
		if err != nil {
			t.Fatal(err)
		}
		kept = append(kept, records.Record{})
		list.Next(&kept[i])
	}
	for i, r := range kept {
		if bytes.Count(r.Value, []byte{byte(i)}) != 1000 {
			t.Errorf("record %d has changed", i)
		}
	}
}

func TestSkip(t *testing.T) {
	for before := range int64(24) {
		set := batch(rand.New(rand.NewPCG(11, 12)), 0, 10) // the records have even offsets
		binary.BigEndian.PutUint64(set, 0)
		list, _, _ := records.Batch(set).Decode(nil)
		list.Skip(before)
		if want := max(0, 10-int((before+1)/2)); list.Len() != want {
			t.Errorf("%d records are left from offset %d on, want %d", list.Len(), before, want)
		}
	}
}

// Any input must either decode, or fail with ErrCorrupt or ErrTooLarge.
func FuzzDecode(f *testing.F) {
	r := rand.New(rand.NewPCG(13, 14))
	for codec := range int16(5) {
		f.Add(slices.Concat(batch(r, codec, 3), batch(r, transactional|control, 1)), true)
	}
	f.Add(slices.Concat(old(3), wrapper(1, 5, old(0), old(1))), true)
	f.Fuzz(func(t *testing.T, set []byte, mended bool) {
		if mended {
			set = mend(set)
		}
		if _, err := decode(set); err != nil && !errors.Is(err, records.ErrCorrupt) &&
			!errors.Is(err, records.ErrTooLarge) {
			t.Error(err)
		}
	})
}

package records_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/internal/fetch/records"
)

const zstdCodec, batchHeader = 4, 61

// orders returns an uncompressed batch of n records. Their values are JSON that
// compresses to about a fifth.
func orders(n, size int) []byte {
	r := rand.New(rand.NewPCG(15, 16))
	list := make([]kmsg.Record, n)
	for i := range list {
		var value []byte
		for len(value) < size {
			value = fmt.Appendf(value, `{"sku":"SKU-%06d","quantity":%d,"unit_price":%d,"currency":"EUR"},`,
				r.IntN(1e6), r.IntN(5), r.IntN(300))
		}
		list[i] = kmsg.Record{OffsetDelta: int32(i), TimestampDelta64: int64(i / 100), Value: value[:size]}
	}
	return batchOf(0, list...)
}

// sized compresses a batch into a zstd frame that declares its size.
func sized(tb testing.TB, plain []byte) records.Batch {
	tb.Helper()
	encoder, err := zstd.NewWriter(nil)
	if err != nil {
		tb.Fatal(err)
	}
	return withFrame(plain, encoder.EncodeAll(plain[batchHeader:], nil))
}

// streamed compresses a batch into a zstd frame that does not declare its size.
func streamed(tb testing.TB, plain []byte) records.Batch {
	tb.Helper()
	var frame bytes.Buffer
	encoder, err := zstd.NewWriter(&frame)
	if err != nil {
		tb.Fatal(err)
	}
	_, err = encoder.Write(plain[batchHeader:])
	err = errors.Join(err, encoder.Flush(), encoder.Close()) // Flush writes the header before the size is known
	if err != nil {
		tb.Fatal(err)
	}
	return withFrame(plain, frame.Bytes())
}

// withFrame replaces a batch's records with a zstd frame.
func withFrame(plain, frame []byte) records.Batch {
	raw := slices.Concat(plain[:batchHeader], frame)
	raw[22] = zstdCodec
	binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-12))
	seal(raw)
	return raw
}

// BenchmarkDecode decompresses, checks and decodes one batch.
func BenchmarkDecode(b *testing.B) {
	for _, c := range []struct {
		name  string
		batch records.Batch
	}{
		{"100B", orders(1000, 100)},
		{"1KiB", orders(100, 1024)},
		{"zstd/16KiB", sized(b, orders(16, 1024))},
		{"zstd/100KiB", sized(b, orders(100, 1024))},
		{"zstd/1MiB", sized(b, orders(1000, 1024))},
		{"zstd-streamed/16KiB", streamed(b, orders(16, 1024))},
		{"zstd-streamed/100KiB", streamed(b, orders(100, 1024))},
		{"zstd-streamed/1MiB", streamed(b, orders(1000, 1024))},
	} {
		b.Run(c.name, func(b *testing.B) {
			var record records.Record
			for b.Loop() {
				list, _, err := c.batch.Decode(nil)
				if err != nil {
					b.Fatal(err)
				}
				for list.Len() > 0 {
					list.Next(&record)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*c.batch.Count()), "ns/record")
		})
	}
}

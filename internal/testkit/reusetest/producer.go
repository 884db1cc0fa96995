package reusetest

import (
	"bytes"
	"context"
	"sync"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// A Codec is a way to compress a batch.
type Codec struct {
	Name   string
	option kgo.ProducerOpt
}

// The codecs. ZstdStream does not declare a frame's size, as with Java's
// producer.
var (
	None       = Codec{Name: "none", option: kgo.ProducerBatchCompression(kgo.NoCompression())}
	Gzip       = Codec{Name: "gzip", option: kgo.ProducerBatchCompression(kgo.GzipCompression())}
	Snappy     = Codec{Name: "snappy", option: kgo.ProducerBatchCompression(kgo.SnappyCompression())}
	LZ4        = Codec{Name: "lz4", option: kgo.ProducerBatchCompression(kgo.Lz4Compression())}
	Zstd       = Codec{Name: "zstd", option: kgo.ProducerBatchCompression(kgo.ZstdCompression())}
	ZstdStream = Codec{Name: "zstd-stream", option: kgo.WithCompressor(zstdStream{})}

	Codecs = []Codec{None, Gzip, Snappy, LZ4, Zstd, ZstdStream}
)

type zstdStream struct{}

// Without concurrency, a stream's encoder has no channel that ties it to a
// bubble.
var zstdEncoders = sync.Pool{New: func() any {
	encoder, _ := zstd.NewWriter(nil, // only an option can fail
		zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(16<<10))
	return encoder
}}

func (zstdStream) Compress(to *bytes.Buffer, raw []byte, _ ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
	encoder := zstdEncoders.Get().(*zstd.Encoder)
	defer zstdEncoders.Put(encoder)

	// Writing to a buffer cannot fail.
	encoder.Reset(to)
	_, _ = encoder.Write(raw)
	_ = encoder.Flush() // writes the frame's header before the size is known
	_ = encoder.Close()
	return to.Bytes(), kgo.CodecZstd
}

// A Producer writes each position's [Record], in batches of a few records.
type Producer struct {
	*kgo.Client
	t testing.TB
}

// NewProducer returns a producer for real or in-memory brokers. It is closed
// when the test ends.
func NewProducer(t testing.TB, brokers []string, codec Codec, more ...kgo.Opt) *Producer {
	t.Helper()
	options := []kgo.Opt{
		kgo.SeedBrokers(brokers...), kgo.Dialer(embeddedtest.Dialer{}.DialContext), kgo.DisableClientMetrics(),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(6 << 10), codec.option,
	}
	client, err := kgo.NewClient(append(options, more...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return &Producer{Client: client, t: t}
}

// Write appends the records from offset first to below end. The log must end at
// first.
func (p *Producer) Write(at strategy.TopicPartition, first, end int64) {
	p.t.Helper()
	var list []*kgo.Record
	for offset := first; offset < end; offset++ {
		record := Record(at, offset)
		list = append(list, &kgo.Record{
			Topic: at.Topic, Partition: at.Partition, Key: record.Key, Value: record.Value,
			Headers: []kgo.RecordHeader{kgo.RecordHeader(record.Headers[0])},
		})
	}

	ctx, cancel := context.WithTimeout(p.t.Context(), 2*embeddedtest.Patience)
	defer cancel()
	if err := p.ProduceSync(ctx, list...).FirstErr(); err != nil {
		p.t.Fatal(err)
	}
	if got := list[0].Offset; got != first {
		p.t.Fatalf("the first record written to %v has offset %d, want %d", at, got, first)
	}
}

// Positions lists the offsets from first to below end, as a member notes them.
func Positions(at strategy.TopicPartition, first, end int64) (list []string) {
	for offset := first; offset < end; offset++ {
		list = append(list, position(at, offset))
	}
	return list
}

package records

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"runtime"
	"slices"
	"sync"

	"github.com/IBM/sarama"
	"github.com/klauspost/compress/gzip"
	snappy "github.com/klauspost/compress/snappy/xerial"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// DefaultLimit bounds the size of a decompressed batch, unless
// sarama.MaxDecompressedBatchSize is set.
const DefaultLimit = 128 << 20

var (
	buffers     = sync.Pool{New: func() any { return new(bytes.Buffer) }}
	lz4Readers  = sync.Pool{New: func() any { return lz4.NewReader(nil) }}
	gzipReaders = sync.Pool{New: func() any { return new(gzip.Reader) }}
)

// decompress returns a batch's decompressed records in a buffer of the pool.
func decompress(codec sarama.CompressionCodec, raw []byte, pool *Pool) ([]byte, error) {
	limit := int(cmp.Or(max(0, sarama.MaxDecompressedBatchSize), DefaultLimit))
	all, err := inflate(codec, raw, limit, pool)
	switch {
	case len(all) > limit, errors.Is(err, ErrTooLarge), errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return nil, fmt.Errorf(
			"%w: it decompresses to more than %d bytes; sarama.MaxDecompressedBatchSize sets the limit",
			ErrTooLarge, limit)
	case err != nil:
		return nil, fmt.Errorf("%w: decompressing with codec %d: %w", ErrCorrupt, codec, err)
	}
	return all, nil
}

// inflate decompresses raw. If the size is not known in advance, inflate
// decompresses into a scratch buffer and returns a copy.
func inflate(codec sarama.CompressionCodec, raw []byte, limit int, pool *Pool) ([]byte, error) {
	if codec == sarama.CompressionZSTD {
		return inflateZstd(raw, limit, pool)
	}

	buffer := buffers.Get().(*bytes.Buffer)
	defer buffers.Put(buffer)
	buffer.Reset()

	var all []byte
	var err error
	switch codec {
	case sarama.CompressionGZIP:
		reader := gzipReaders.Get().(*gzip.Reader)
		defer gzipReaders.Put(reader)
		err = reader.Reset(bytes.NewReader(raw))
		if err == nil {
			all, err = readAll(buffer, reader, limit)
		}
	case sarama.CompressionLZ4:
		reader := lz4Readers.Get().(*lz4.Reader)
		defer lz4Readers.Put(reader)
		reader.Reset(bytes.NewReader(raw))
		all, err = readAll(buffer, reader, limit)
	case sarama.CompressionSnappy:
		const ratio = 22 // at best, snappy encodes 64 bytes in 3
		buffer.Grow(min(limit, ratio*len(raw)))
		all, err = snappy.DecodeCapped(buffer.AvailableBuffer(), raw)
		if errors.Is(err, snappy.ErrDstTooSmall) && limit < ratio*len(raw) {
			err = ErrTooLarge
		}
	default:
		err = errors.New("unknown codec")
	}
	if err != nil {
		return nil, err
	}

	// The records outlive this call, but the scratch buffer does not.
	return pool.clone(all), nil
}

func readAll(to *bytes.Buffer, from io.Reader, limit int) ([]byte, error) {
	n, err := to.ReadFrom(io.LimitReader(from, int64(limit)+1))
	if n > int64(limit) {
		return nil, ErrTooLarge
	}
	return to.Bytes(), err
}

// zstdRoom is the free space that the decoder needs before each block of a
// frame of unknown size: the largest block, and some spare bytes. With less,
// the decoder does not use its assembly code.
const zstdRoom = 128<<10 + 1<<10

// zstdSpare is the free space that the decoder's fast path needs after a frame
// of known size.
const zstdSpare = 16

// These are created at startup, because channels must not belong to a
// testing/synctest bubble.
var (
	// A decoder's memory limit cannot be changed, and also bounds its window
	// size. A lower configured limit is therefore checked after decoding.
	zstdDefault, zstdLarge = newZstd(DefaultLimit), newZstd(math.MaxInt32)

	// zstdSlots admits as many goroutines as a decoder serves at once, so that
	// waiting goroutines hold no buffer.
	zstdSlots = make(chan struct{}, runtime.GOMAXPROCS(0))
)

func newZstd(limit uint64) *zstd.Decoder {
	// NewReader fails only for invalid options.
	decoder, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderMaxMemory(limit))
	return decoder
}

// inflateZstd is like [inflate], for zstd.
func inflateZstd(raw []byte, limit int, pool *Pool) ([]byte, error) {
	decoder := zstdDefault
	if limit > DefaultLimit {
		decoder = zstdLarge
	}

	if size, declared := declaredSize(raw); declared {
		// Without a buffer, the decoder adds the spare bytes itself.
		return decoder.DecodeAll(raw, pool.Get(size+zstdSpare))
	}

	zstdSlots <- struct{}{}
	defer func() { <-zstdSlots }()

	buffer := buffers.Get().(*bytes.Buffer)
	defer buffers.Put(buffer)
	buffer.Reset()
	buffer.Grow(zstdRoom)

	all, err := decoder.DecodeAll(raw, buffer.AvailableBuffer())
	if err != nil {
		return nil, err
	}

	*buffer = *bytes.NewBuffer(slices.Grow(all, zstdRoom)) // for the next frame of this size
	return pool.clone(all), nil
}

// declaredSize returns the size in a frame's header, if it has a plausible one.
func declaredSize(raw []byte) (size int, declared bool) {
	const most = 8 << 20
	var h zstd.Header
	err := h.Decode(raw)
	return int(h.FrameContentSize), err == nil && h.HasFCS && h.FrameContentSize <= min(most, 256*uint64(len(raw)))
}

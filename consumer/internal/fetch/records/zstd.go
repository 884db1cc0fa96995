package records

import (
	"bytes"
	"math"
	"runtime"
	"slices"

	"github.com/klauspost/compress/zstd"
)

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

package produce

import (
	"bytes"
	"fmt"
	"io"

	"github.com/IBM/sarama"
	"github.com/klauspost/compress/gzip"
	snappy "github.com/klauspost/compress/snappy/xerial"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// zstdWindow covers a batch of the default size. The library's own would cost
// 16 MiB for each broker.
const zstdWindow = 1 << 20

// A compressor appends the compressed src to dst.
type compressor func(dst, src []byte) ([]byte, error)

// compress returns a batch's compressed records, which are valid until the next
// call of Add.
func (e *Encoder) compress(records []byte) (_ []byte, err error) {
	if e.codec == sarama.CompressionNone {
		return records, nil
	}
	if e.compressor == nil {
		created, err := newCompressor(e.codec, e.level)
		if err != nil {
			return nil, sarama.ConfigurationError(err.Error())
		}
		e.compressor = created
	}
	e.scratch, err = e.compressor(e.scratch[:0], records)
	return e.scratch, err
}

func newCompressor(codec sarama.CompressionCodec, level int) (compressor, error) {
	switch codec {
	case sarama.CompressionSnappy:
		return func(dst, src []byte) ([]byte, error) { return snappy.Encode(dst, src), nil }, nil

	case sarama.CompressionGZIP:
		if level == sarama.CompressionLevelDefault {
			level = gzip.DefaultCompression
		}
		w, err := gzip.NewWriterLevel(nil, level)
		return streaming(w), err

	case sarama.CompressionLZ4:
		w := lz4.NewWriter(nil)
		return streaming(w), w.Apply(lz4.BlockSizeOption(lz4.Block64Kb)) // readers allocate a whole block

	case sarama.CompressionZSTD:
		speed := zstd.SpeedDefault
		if level != sarama.CompressionLevelDefault {
			speed = zstd.EncoderLevelFromZstd(level)
		}
		w, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(speed), zstd.WithEncoderConcurrency(1),
			zstd.WithWindowSize(zstdWindow))
		return func(dst, src []byte) ([]byte, error) { return w.EncodeAll(src, dst), nil }, err
	}
	return nil, fmt.Errorf("unknown compression codec %d", codec)
}

type streamWriter interface {
	io.WriteCloser
	Reset(io.Writer)
}

func streaming(w streamWriter) compressor {
	return func(dst, src []byte) ([]byte, error) {
		out := bytes.NewBuffer(dst)
		w.Reset(out)
		_, err := w.Write(src)
		if err == nil {
			err = w.Close()
		}
		return out.Bytes(), err
	}
}

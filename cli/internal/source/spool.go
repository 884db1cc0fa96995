package source

import (
	"bytes"
	"io"

	"github.com/klauspost/compress/s2"
)

// A Spool holds text in memory, compressed. A trace repeats its names so often
// that it shrinks to a small part. The zero value is empty.
type Spool struct {
	packed bytes.Buffer
	writer *s2.Writer
}

// Write appends text.
func (s *Spool) Write(text []byte) (int, error) {
	if s.writer == nil {
		s.writer = s2.NewWriter(&s.packed, s2.WriterConcurrency(1))
	}
	return s.writer.Write(text)
}

// Open returns a reader of all that has been written.
func (s *Spool) Open() io.Reader {
	if s.writer != nil {
		_ = s.writer.Flush() // writing to a buffer cannot fail
	}
	return s2.NewReader(bytes.NewReader(s.packed.Bytes()))
}

package input

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
)

// MaxLine is the longest line that is read, in bytes.
const MaxLine = 256 << 20

// A LongLineError reports a line above the limit. Later lines can still be
// read.
type LongLineError struct{ Limit int }

func (e *LongLineError) Error() string {
	return fmt.Sprintf("the line is longer than %d bytes", e.Limit)
}

// Lines reads lines of any length up to a limit.
type Lines struct {
	Number int // number of the line that Next last returned, counted from 1

	in    *bufio.Reader
	limit int
	line  []byte // the current line, before whitespace is trimmed
}

// NewLines returns a reader for the lines of r, each of at most limit bytes.
func NewLines(r io.Reader, limit int) *Lines {
	return &Lines{in: bufio.NewReaderSize(r, 64<<10), limit: limit}
}

// Idle reports whether reading the next line may block.
func (l *Lines) Idle() bool { return l.in.Buffered() == 0 }

// Next returns the next non-blank line, with surrounding whitespace trimmed.
// The line is valid until the next call. The error is io.EOF, a
// [*LongLineError], or an error from the underlying reader.
func (l *Lines) Next() ([]byte, error) {
	for {
		l.line = l.line[:0]
		l.Number++
		err := l.read()
		line := bytes.TrimSpace(l.line)
		switch {
		case errors.Is(err, io.EOF) && len(line) > 0:
			return line, nil
		case err != nil:
			return nil, err
		case len(line) > 0:
			return line, nil
		}
	}
}

// read reads one line into l.line. It discards a line that is too long.
func (l *Lines) read() error {
	long := false
	for {
		part, err := l.in.ReadSlice('\n')
		switch {
		case long:
		case len(l.line)+len(part) > l.limit:
			long, l.line = true, nil
		default:
			l.grow(len(part))
			l.line = append(l.line, part...)
		}
		if errors.Is(err, bufio.ErrBufferFull) {
			continue
		}
		if long && (err == nil || errors.Is(err, io.EOF)) {
			return &LongLineError{Limit: l.limit}
		}
		return err
	}
}

// grow makes room for n more bytes, up to the line limit.
func (l *Lines) grow(n int) {
	if need := len(l.line) + n; need > cap(l.line) {
		line := make([]byte, len(l.line), max(need, min(2*cap(l.line), l.limit)))
		copy(line, l.line)
		l.line = line
	}
}

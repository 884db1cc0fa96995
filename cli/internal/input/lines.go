package input

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
)

// MaxLine is the longest line that is read, in bytes.
const MaxLine = 256 << 20

// A LongLineError reports a line above the limit. It ends the input, because
// such a line may have no end to skip to.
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
		case len(line) > 0 && (err == nil || errors.Is(err, io.EOF)):
			return line, nil
		case err != nil:
			return nil, err
		}
	}
}

// read reads one line into l.line.
func (l *Lines) read() error {
	// The parts of a long line are joined only at its end. A buffer that doubled
	// would take twice the limit just to refuse a line.
	var parts [][]byte
	for size := 0; ; {
		part, err := l.in.ReadSlice('\n')
		size += len(part)
		if size > l.limit {
			return &LongLineError{Limit: l.limit}
		}
		if errors.Is(err, bufio.ErrBufferFull) {
			parts = append(parts, bytes.Clone(part))
			continue
		}

		l.line = slices.Grow(l.line, size)
		for _, earlier := range parts {
			l.line = append(l.line, earlier...)
		}
		l.line = append(l.line, part...)
		return err
	}
}

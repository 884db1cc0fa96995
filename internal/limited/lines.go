package limited

import (
	"bufio"
	"bytes"
	"io"
)

// Lines returns a scanner of lines with at most limit bytes. Each line keeps
// its newline, so that the caller can tell a truncated last line. The scanner
// stops with [bufio.ErrTooLong] as soon as a line passes the limit.
func Lines(in io.Reader, limit int) *bufio.Scanner {
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, limit)
	lines.Split(new(splitter).split)
	return lines
}

// A splitter remembers how much of a line has no newline. A scanner passes the
// whole line again after each read, so searching it all takes quadratic time.
type splitter struct{ searched int }

func (s *splitter) split(data []byte, atEOF bool) (advance int, line []byte, err error) {
	end := len(data)
	if i := bytes.IndexByte(data[s.searched:], '\n'); i >= 0 {
		end = s.searched + i + 1
	} else if !atEOF || len(data) == 0 {
		s.searched = len(data)
		return 0, nil, nil
	}

	s.searched = 0
	return end, data[:end], nil
}

package input

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"

	"github.com/charmbracelet/x/ansi"
	"github.com/charmbracelet/x/ansi/parser"
	"golang.org/x/text/transform"

	"github.com/assignkit/assignkit/internal/format/plaintext"
)

// Read returns the source as UTF-8 text with LF line ends. The text is
// decompressed, stripped of terminal escapes, and cleaned as by
// [plaintext.Clean]. Read never waits for more than the current line, so a
// command can respond to each line from a pipe at once.
func (s *Source) Read(p []byte) (int, error) {
	// decode may block. Call it here rather than in Open, because the caller
	// can interrupt only Read.
	if s.text == nil {
		s.text = s.decode()
	}

	n, err := s.text.Read(p)
	if errors.Is(err, plaintext.ErrEncoding) {
		err = fmt.Errorf("%s %w", s.Name, err)
	}
	return n, err
}

func (s *Source) decode() io.Reader {
	start, in := sniff(readerFunc(func(p []byte) (int, error) {
		n, err := s.raw.Read(p)
		s.consumed.Add(int64(n))
		return n, err
	}))
	if bytes.HasPrefix(start, []byte("\x1f\x8b")) {
		if s.limit != nil {
			s.limit.tooLarge = fmt.Errorf("%w after decompression", s.limit.tooLarge)
		}
		if s.expandsPastLimit() {
			return failing(s.limit.tooLarge)
		}
		in = gunzip(s.Name, in)
	}
	if s.limit != nil {
		s.limit.in, in = in, s.limit
	}
	return plaintext.NewCleanReader(transform.NewReader(plaintext.NewReader(in), &escapeStripper{}))
}

// expandsPastLimit reports whether a gzipped file exceeds the limit when
// decompressed. Decompressing alone is much faster than parsing up to the
// limit. The size in the gzip trailer is unreliable, because it wraps at 4 GiB.
func (s *Source) expandsPastLimit() bool {
	const sample = 32 << 20
	file, ok := s.raw.(io.ReaderAt)
	if !ok || s.limit == nil || s.Size < 0 {
		return false
	}
	packed := io.NewSectionReader(file, 0, s.Size)
	text := gunzip(s.Name, packed)
	n, _ := io.CopyN(io.Discard, text, sample) // ignore errors, because Source.Read reports corrupt data later
	used, _ := packed.Seek(0, io.SeekCurrent)
	// Skip the rest of the check if the sample's compression ratio suggests
	// that the whole file fits within the limit.
	if float64(n)*float64(s.Size) <= float64(s.limit.left)*float64(used) {
		return false
	}
	rest, _ := io.CopyN(io.Discard, text, s.limit.left-n+1)
	return n+rest > s.limit.left
}

// sniff peeks at the first two bytes of r. It also returns a reader that reads
// r from the beginning.
func sniff(r io.Reader) ([]byte, io.Reader) {
	in := bufio.NewReaderSize(r, 64<<10)
	start, err := in.Peek(2)
	if err != nil { // remember the error: a terminal reports EOF only once
		return start, io.MultiReader(bytes.NewReader(start), failing(err))
	}
	return start, in
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func failing(err error) io.Reader {
	return readerFunc(func([]byte) (int, error) { return 0, err })
}

func gunzip(name string, r io.Reader) io.Reader {
	explain := func(err error) error {
		if err == nil || errors.Is(err, io.EOF) {
			return err
		}
		return fmt.Errorf("cannot decompress %s, which may be cut off or damaged: %w", name, err)
	}
	z, err := gzip.NewReader(r)
	if err != nil {
		return failing(explain(err))
	}
	return readerFunc(func(p []byte) (int, error) {
		n, err := z.Read(p)
		return n, explain(err)
	})
}

// escapeStripper drops terminal escape sequences. Unlike [ansi.Strip], it works
// on a stream. If an escape sequence is never terminated, it drops only the
// rest of that line.
type escapeStripper struct {
	transform.NopResetter
	state parser.State
}

func (e *escapeStripper) Transform(dst, src []byte, _ bool) (nDst, nSrc int, err error) {
	if len(src) > len(dst) {
		src, err = src[:len(dst)], transform.ErrShortDst
	}
	if e.state == parser.GroundState && bytes.IndexByte(src, ansi.ESC) < 0 {
		return copy(dst, src), len(src), err
	}
	for _, b := range src {
		switch {
		case b == '\n' || b == '\r' || e.state == parser.GroundState && b != ansi.ESC:
			dst[nDst], e.state = b, parser.GroundState
			nDst++
		case b <= ansi.DEL: // non-ASCII bytes in an escape sequence belong to a window title or a link
			e.state, _ = parser.Table.Transition(e.state, b)
		}
	}
	return nDst, len(src), err
}

// Package plaintext turns the bytes of users' files into text, and removes what
// Windows, editors and chat programs add to pasted text.
package plaintext

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/assignkit/assignkit/internal/limited"
)

var (
	// ErrEncoding means that the input is not text in a known encoding. The error
	// that wraps it completes a sentence about the input.
	ErrEncoding = errors.New("is not a text file")

	errNoMark  = fmt.Errorf("%w, or is UTF-16 without a byte order mark; save it as UTF-8", ErrEncoding)
	errDamaged = fmt.Errorf("%w: its UTF-16 is cut off or damaged", ErrEncoding)
)

// NewReader returns the input without its byte order mark, and as UTF-8 if the
// mark says UTF-16. It never waits for more than the current line.
//
// Invalid UTF-16 fails with [ErrEncoding]. Invalid UTF-8 passes unchanged,
// because some formats allow it, so the caller must check what it keeps.
func NewReader(in io.Reader) io.Reader {
	return transform.NewReader(in, &decoder{Transformer: unicode.BOMOverride(transform.Nop)})
}

// Decode is [NewReader] for a whole file.
func Decode(data []byte) ([]byte, error) { return io.ReadAll(NewReader(bytes.NewReader(data))) }

// ReadFile reads and decodes a file of at most limit bytes. Its errors name the
// path.
func ReadFile(path string, limit int) ([]byte, error) {
	data, err := limited.ReadFile(path, limit)
	if err != nil {
		return nil, err
	}
	text, err := Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%s %w", path, err)
	}
	return text, nil
}

// A decoder adds errors to the library's, which has none.
type decoder struct {
	transform.Transformer
	started  bool
	unmarked bool // the input begins with ASCII
}

func (d *decoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	if !d.started && len(src) >= 2 {
		// One zero is half of an ASCII character. Two begin a log that was
		// truncated in place.
		if (src[0] == 0) != (src[1] == 0) {
			return 0, 0, errNoMark
		}
		d.unmarked = src[0] < utf8.RuneSelf
	}

	// Until the input ends, the library waits for the three bytes of a mark. But
	// a line on a pipe may have only two.
	nDst, nSrc, err = d.Transformer.Transform(dst, src, atEOF || d.unmarked)
	d.started = d.started || nSrc > 0
	if !d.unmarked && addsReplacement(dst[:nDst], src[:nSrc]) {
		return 0, 0, errDamaged
	}
	return nDst, nSrc, err
}

// addsReplacement reports whether text has a U+FFFD that its source, in UTF-8
// or UTF-16, lacks. The library writes that character for invalid UTF-16.
func addsReplacement(text, source []byte) bool {
	count := func(in []byte, char string) int { return bytes.Count(in, []byte(char)) }
	found := count(text, "\ufffd")
	return found > 0 && found > count(source, "\ufffd")+count(source, "\xfd\xff")+count(source, "\xff\xfd")
}

package plaintext

import (
	"bytes"
	"io"
	"regexp"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/transform"
)

var (
	fence = regexp.MustCompile("(?m)^```.*$")
	key   = regexp.MustCompile(`(?m)^[a-z_]+:(\s|$)`)
)

// Unfence extracts the code from a text with one fenced Markdown block, keeping
// its line numbers. If there are YAML keys outside the block, it removes only
// the fences, so that no setting is lost. It returns any other text unchanged.
func Unfence(text []byte) []byte {
	at := fence.FindAllIndex(text, 3)
	if len(at) != 2 {
		return text
	}
	if key.Match(text[:at[0][0]]) || key.Match(text[at[1][1]:]) {
		return fence.ReplaceAll(text, nil)
	}
	blank := bytes.Repeat([]byte("\n"), bytes.Count(text[:at[0][1]], []byte("\n")))
	return append(blank, text[at[0][1]:at[1][0]]...)
}

// Clean turns CRLF and CR into LF, and Unicode spaces into ASCII spaces. It
// drops invisible characters. Inside quotes it keeps spaces and invisible
// characters, because they may be part of a name.
func Clean(text []byte) []byte {
	cleaned, _ := new(cleaner).clean(make([]byte, 0, len(text)), text, true)
	return cleaned
}

// NewCleanReader is [Clean] for a stream.
func NewCleanReader(in io.Reader) io.Reader { return transform.NewReader(in, new(cleaner)) }

type cleaner struct {
	transform.NopResetter
	previous rune
	quote    rune // opening quote of the current string; 0 outside strings
	escaped  bool // the previous character began a backslash escape
}

func (c *cleaner) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	if len(src) > len(dst) {
		src = src[:len(dst)]
		atEOF = false
		err = transform.ErrShortDst
	}
	out, used := c.clean(dst[:0], src, atEOF)
	if err == nil && used < len(src) {
		err = transform.ErrShortSrc
	}
	return len(out), used, err
}

// clean appends the cleaned form of src, which is never longer, to dst. It uses
// all of src but an incomplete last character.
func (c *cleaner) clean(dst, src []byte, atEOF bool) (out []byte, used int) {
	if c.skipPlain(src) {
		dst = append(dst, src...)
		return dst, len(src)
	}

	for used < len(src) {
		char, size := rune(src[used]), 1
		if char >= utf8.RuneSelf {
			if !atEOF && !utf8.FullRune(src[used:]) {
				break
			}
			char, size = utf8.DecodeRune(src[used:])
		}

		switch {
		case char == '\n' && c.previous == '\r':
			// The CR has already become a newline.
		case char == '\n' || char == '\r':
			// A quote ends with its line, so that a stray one cannot affect the
			// rest of the file.
			dst = append(dst, '\n')
			c.quote = 0
			c.escaped = false
		case size == 1:
			dst = append(dst, src[used])
			c.trackQuotes(char)
		case c.quote == 0 && unicode.IsSpace(char):
			char = ' '
			dst = append(dst, ' ')
		case c.quote == 0 && unicode.Is(unicode.Cf, char) && c.previous < utf8.RuneSelf:
			// Drop an invisible character only after ASCII. Elsewhere it may
			// join letters or emoji.
			char = c.previous
		default:
			dst = append(dst, src[used:used+size]...)
			c.escaped = false
		}
		c.previous = char
		used += size
	}
	return dst, used
}

// skipPlain reports whether src is ASCII that needs no change, and if so moves
// past it. Large JSON inputs are mostly such text.
func (c *cleaner) skipPlain(src []byte) bool {
	var bits byte
	for _, b := range src {
		bits |= b
	}
	has := func(b byte) bool { return bytes.IndexByte(src, b) >= 0 }
	if len(src) == 0 || bits >= utf8.RuneSelf || has('\r') || has('\\') || has('\'') ||
		c.previous == '\r' || c.escaped || c.quote == '\'' {
		return false
	}
	c.previous = rune(src[len(src)-1])
	if has('\n') {
		src, c.quote = src[bytes.LastIndexByte(src, '\n'):], 0
	}
	if bytes.Count(src, []byte(`"`))%2 == 1 {
		c.trackQuotes('"')
	}
	return true
}

func (c *cleaner) trackQuotes(r rune) {
	switch {
	case c.escaped:
		c.escaped = false
	case c.quote == 0:
		if r == '"' || r == '\'' && !unicode.IsLetter(c.previous) {
			c.quote = r
		}
	case r == c.quote:
		c.quote = 0
	case r == '\\':
		c.escaped = c.quote == '"'
	}
}

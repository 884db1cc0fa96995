package input

import (
	"bytes"
	"compress/gzip"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding/unicode"
)

func compress(text string) string {
	var out bytes.Buffer
	z := gzip.NewWriter(&out)
	z.Write([]byte(text))
	z.Close()
	return out.String()
}

func encode(text string, order unicode.Endianness, mark unicode.BOMPolicy) string {
	out, _ := unicode.UTF16(order, mark).NewEncoder().String(text)
	return out
}

func TestOpenDecodes(t *testing.T) {
	want := strings.Repeat("a é😀\n\n{\"x\u00a0y\": 1}\n", 1000)
	crlf := strings.ReplaceAll(want, "\n", "\r\n")
	for name, in := range map[string]string{
		"plain":             want,
		"BOM and CRLF":      "\ufeff" + crlf,
		"CR":                strings.ReplaceAll(want, "\n", "\r"),
		"UTF-16 LE":         encode(crlf, unicode.LittleEndian, unicode.UseBOM),
		"UTF-16 BE":         encode(crlf, unicode.BigEndian, unicode.UseBOM),
		"gzip":              compress(want),
		"two gzip members":  compress(want[:4]) + compress(want[4:]),
		"gzip of UTF-16":    compress(encode(crlf, unicode.LittleEndian, unicode.UseBOM)),
		"colors and titles": strings.ReplaceAll(want, "a ", "\x1b]0;tïtle\a\x1b[1;31ma\x1b(B\x1b[m\x1b]8;;\x1b\\ "),
		"unfinished escape": strings.ReplaceAll(want, "\n\n", "\x1b]0;title\n\n"),
		"odd spaces":        strings.ReplaceAll(want, "a ", "\u200ba\u00a0"),
	} {
		for _, r := range []io.Reader{strings.NewReader(in), iotest.OneByteReader(strings.NewReader(in))} {
			src, _ := Open(Stdin, r)
			if got, err := io.ReadAll(src); err != nil || string(got) != want {
				t.Errorf("%s: got %.40q, %v", name, got, err)
			}
		}
	}
}

func TestUTF16WithoutMarkIsNamed(t *testing.T) {
	src, _ := Open(Stdin, strings.NewReader(encode("a: 1\n", unicode.LittleEndian, unicode.IgnoreBOM)))

	_, err := io.ReadAll(src)

	const want = "standard input is not a text file, or is UTF-16 without a byte order mark; save it as UTF-8"
	if err == nil || err.Error() != want {
		t.Errorf("ReadAll() = %v, want %s", err, want)
	}
}

func TestLimitCountsDecompressedBytes(t *testing.T) {
	for _, text := range []string{"a", "\x1b[m"} {
		src, _ := Open(Stdin, strings.NewReader(compress(strings.Repeat(text, 2<<20))))
		if _, err := readLimited(src, 1<<20); err == nil || !strings.Contains(err.Error(), "larger than 1 MiB") {
			t.Errorf("%q: got %v", text, err)
		}
	}
}

func TestTruncatedGzip(t *testing.T) {
	whole := compress("some text\n")
	for _, n := range []int{2, 12, len(whole) - 1} {
		src, _ := Open(Stdin, strings.NewReader(whole[:n]))
		if _, err := io.ReadAll(src); err == nil || !strings.Contains(err.Error(), "cut off") {
			t.Errorf("%d bytes: got %v", n, err)
		}
	}
}

func TestLineIsReadBeforeTheNextArrives(t *testing.T) {
	for _, line := range []string{"x\n", "x\r", "x\r\n", encode("x\r\n", unicode.LittleEndian, unicode.UseBOM)} {
		src, _ := Open(Stdin, io.MultiReader(strings.NewReader(line), readerFunc(func([]byte) (int, error) {
			t.Errorf("%q: waited for more input", line)
			return 0, io.EOF
		})))
		lines := NewLines(src, MaxLine)
		if got, err := lines.Next(); string(got) != "x" || err != nil || !lines.Idle() {
			t.Errorf("%q: got %q, %v, idle %t", line, got, err, lines.Idle())
		}
	}
}

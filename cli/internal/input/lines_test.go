package input

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestLines(t *testing.T) {
	long := strings.Repeat("x", 200_000)
	in := "first\r\n\n  \nsecond\n" + long + "\nlast"
	for name, r := range map[string]io.Reader{
		"plain":    strings.NewReader(in),
		"byte":     iotest.OneByteReader(strings.NewReader(in)),
		"with end": iotest.DataErrReader(strings.NewReader(in)),
	} {
		lines := NewLines(r, 250_000)
		var got []string
		for {
			line, err := lines.Next()
			switch {
			case errors.Is(err, io.EOF):
			case err != nil:
				t.Fatalf("%s: %v", name, err)
			default:
				got = append(got, string(line))
				continue
			}
			break
		}
		want := []string{"first", "second", long, "last"}
		if strings.Join(got, "|") != strings.Join(want, "|") {
			t.Errorf("%s: %d lines, not %d", name, len(got), len(want))
		}
		if lines.Number < 6 {
			t.Errorf("%s: the last line has number %d", name, lines.Number)
		}
	}
}

func TestLinesPassesErrorsOn(t *testing.T) {
	broken := errors.New("broken cable")
	lines := NewLines(io.MultiReader(strings.NewReader("half a li"), iotest.ErrReader(broken)), MaxLine)
	if line, err := lines.Next(); !errors.Is(err, broken) || line != nil {
		t.Errorf("%q, %v", line, err)
	}
}

func TestLinesRefusesAnEndlessLine(t *testing.T) {
	const limit = 250_000
	read := 0
	endless := readerFunc(func(p []byte) (int, error) {
		read += len(p)
		if read > 2*limit {
			return 0, errors.New("read far past the limit")
		}
		return len(p), nil
	})

	_, err := NewLines(endless, limit).Next()
	if _, ok := errors.AsType[*LongLineError](err); !ok {
		t.Errorf("Next() = %v, want a LongLineError", err)
	}
}

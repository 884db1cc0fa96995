package limited

import (
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

func TestLinesKeepsNewlines(t *testing.T) {
	for _, text := range []string{"", "\n", "a\n\nbc\r\n", "a\ncut", strings.Repeat("x", 10_000) + "\ny\n"} {
		var got []string
		lines := Lines(iotest.OneByteReader(strings.NewReader(text)), 1<<20)
		for lines.Scan() {
			got = append(got, lines.Text())
		}

		want := slices.Collect(strings.Lines(text))
		if !slices.Equal(got, want) || lines.Err() != nil {
			t.Errorf("Lines(%.20q) = %.20q, %v, want %.20q", text, got, lines.Err(), want)
		}
	}
}

func TestSplitterSearchesEachByteOnce(t *testing.T) {
	var s splitter
	_, _, _ = s.split([]byte("abc"), false)

	// A scanner never changes what it has passed, so only a second search could
	// find this newline.
	_, line, _ := s.split([]byte("a\ncd"), false)
	if line != nil {
		t.Errorf("split() = %q, want no line", line)
	}
}

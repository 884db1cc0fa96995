package logs

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

func newTestOutput() (*Output, *logRecorder) {
	recorder := &logRecorder{}
	log := slog.New(slog.NewTextHandler(recorder, &slog.HandlerOptions{Level: slog.LevelDebug}))
	return NewOutput(log, &RateLimiter{}), recorder
}

func TestOutputDropsLinesAboveTheRateLimit(t *testing.T) {
	o, recorder := newTestOutput()
	now := time.Unix(1000, 0)

	for i := range 1000 {
		o.Line(now, fmt.Sprint("line ", i))
	}
	if n := len(recorder.all("line ")); n != maxLinesPerSecond {
		t.Errorf("%d lines were logged, want %d", n, maxLinesPerSecond)
	}
	if tail := o.Last(); !strings.HasSuffix(tail, "line 999\n") || len(tail) > tailSize {
		t.Errorf("the tail is %q, want at most %d bytes that end with line 999", tail, tailSize)
	}

	// The first line of the next second brings the warning.
	o.Line(now.Add(time.Second), "later")
	if said := recorder.all("dropped lines"); len(said) != 1 || !strings.Contains(said[0], "level=WARN") ||
		!strings.Contains(said[0], "lines=800") {
		t.Errorf("warnings = %q, want one about 800 dropped lines", said)
	}
	if len(recorder.all("later")) != 1 {
		t.Errorf("the next second's line was logged %d times, want 1", len(recorder.all("later")))
	}

	// The end of the output brings it too, and only once.
	for range 201 {
		o.Line(now.Add(time.Second), "more")
	}
	o.End()
	o.End()
	if said := recorder.all("dropped lines"); len(said) != 2 || !strings.Contains(said[1], "lines=2") {
		t.Errorf("warnings = %q, want a second one, about 2 dropped lines", said)
	}
}

// Two processes of one plugin share the log's rate limit, but each keeps its
// own recent output.
func TestOutputsShareTheRateLimit(t *testing.T) {
	a, recorder := newTestOutput()
	b := NewOutput(a.Log, a.limiter)

	for range maxLinesPerSecond {
		a.Line(time.Unix(1000, 0), "of a")
		b.Line(time.Unix(1000, 0), "of b")
	}

	if n := len(recorder.all("of ")); n != maxLinesPerSecond {
		t.Errorf("%d lines were logged, want %d", n, maxLinesPerSecond)
	}
	if strings.Contains(a.Last(), "of b") || strings.Contains(b.Last(), "of a") {
		t.Errorf("the tails are %q and %q, want only each process's own lines", a.Last(), b.Last())
	}
}

func TestOutputTailKeepsTheCauseOfACrash(t *testing.T) {
	causes := []string{
		"panic: boom", "fatal error: runtime: out of memory", "panic: " + strings.Repeat("x", 3*tailSize),
	}
	for _, cause := range causes {
		o, recorder := newTestOutput()

		o.Line(time.Unix(1000, 0), "before")
		o.Line(time.Unix(1000, 0), cause)
		for i := range 1000 {
			o.Line(time.Unix(1000, 0), fmt.Sprintf("goroutine %d", i))
		}
		o.End()

		tail := o.Last()
		if !strings.HasPrefix(tail, cause[:min(400, len(cause))]) || !strings.HasSuffix(tail, "goroutine 999\n") {
			t.Errorf("the tail is %q, want %.40q first and goroutine 999 last", tail, cause)
		}
		if len(tail) > tailSize {
			t.Errorf("the tail has %d bytes, want at most %d", len(tail), tailSize)
		}
		if warnings := recorder.all(" level=WARN "); len(warnings) > 0 {
			t.Errorf("warnings = %q, want none for a long stack", warnings)
		}
	}
}

func TestOutputTailKeepsOnlyTheFramesThatCrashed(t *testing.T) {
	const cause = "fatal error: out of memory\n"
	const own = "main.grow(...)\n\tmain.go:7\n"
	const frame = "runtime.mallocgc(0x10)\n\truntime/malloc.go:1 +0x1\n"
	const other = "goroutine 1 gp=0x1 m=nil [select]:\nmain.wait()\n\tmain.go:9\n" +
		"created by main.main in goroutine 1\n\tmain.go:3\n"
	o, _ := newTestOutput()

	o.Read(strings.NewReader(cause+"\nruntime stack:\n"+frame+"\ngoroutine 9 gp=0x2 m=0 [running]:\n"+
		frame+own+strings.Repeat(other, 50)), nil)

	if got := o.Last(); got != cause+own {
		t.Errorf("Last() = %q, want %q", got, cause+own)
	}
}

func TestOutputSplitsAndCleansLines(t *testing.T) {
	tests := map[string]struct{ in, logged, tail string }{
		"ends":             {in: "a\r\nb\n\n  \nc", logged: "a b c", tail: "a\nb\nc\n"},
		"invalid UTF-8":    {in: "a\xff\xfeb", logged: "a\uFFFDb", tail: "a\uFFFDb\n"},
		"control bytes":    {in: "\x1b[31mred\x00\ttab", logged: "\x1b[31mred\x00\ttab", tail: "?[31mred?\ttab\n"},
		"JSON's own lines": {in: `{"@message":"a\nb\u001b"}`, logged: "a\nb\x1b", tail: "a\nb?\n"},
	}

	for name, c := range tests {
		t.Run(name, func(t *testing.T) {
			o, recorder := newTestOutput()

			o.Read(strings.NewReader(c.in), nil)

			var logged []string
			for _, l := range recorder.all("msg=") {
				_, text, _ := strings.Cut(l, "msg=")
				if unquoted, err := unquote(text); err == nil {
					text = unquoted
				}
				logged = append(logged, text)
			}
			if got := strings.Join(logged, " "); got != c.logged {
				t.Errorf("logged %q, want %q", got, c.logged)
			}
			if o.Last() != c.tail {
				t.Errorf("the tail is %q, want %q", o.Last(), c.tail)
			}
		})
	}
}

func unquote(s string) (text string, err error) {
	_, err = fmt.Sscanf(s, "%q", &text)
	return text, err
}

func TestOutputTruncatesLongLines(t *testing.T) {
	o, recorder := newTestOutput()
	var seen []string
	see := func(line string) bool {
		seen = append(seen, line)
		return strings.HasSuffix(line, "end")
	}
	long := strings.Repeat("ä", 10*lineSize)

	o.Read(strings.NewReader(long+"\nshort\n"+long+"the end\nlast"), see)

	if len(seen) != 4 {
		t.Fatalf("the callback saw %d lines, want 4", len(seen))
	}
	if len(seen[0]) > 2*lineSize {
		t.Errorf("the first line has %d bytes, want at most %d", len(seen[0]), 2*lineSize)
	}
	if seen[1] != "short" || seen[3] != "last" {
		t.Errorf("the lines after the long ones are %q and %q, want short and last", seen[1], seen[3])
	}
	if !strings.HasSuffix(seen[2], "ääthe end") {
		t.Errorf("the third line is %q, want it to keep its end", seen[2])
	}

	if n := len(recorder.all("msg=")); n != 3 {
		t.Errorf("%d lines were logged, want the 3 that the callback did not take", n)
	}
	for _, l := range recorder.all("msg=") {
		if len(l) > lineSize+200 || !utf8.ValidString(l) {
			t.Errorf("a log line has %d bytes, want at most %d, in valid UTF-8", len(l), lineSize+200)
		}
	}
	if tail := o.Last(); len(tail) > tailSize || !utf8.ValidString(tail) {
		t.Errorf("the tail has %d bytes, want at most %d, in valid UTF-8", len(tail), tailSize)
	}
}

func TestOutputKeepsLinesBeforeAReadError(t *testing.T) {
	o, recorder := newTestOutput()

	o.Read(io.MultiReader(strings.NewReader("a\nb"), brokenReader{}), nil)

	if len(recorder.all("msg=a")) != 1 {
		t.Errorf("the log has %q, want the line before the error once", recorder.all(""))
	}

	if n, err := o.Write([]byte("x\n" + strings.Repeat("y", 2*lineSize))); n != 2+2*lineSize || err != nil {
		t.Errorf("Write = %d, %v, want %d, nil", n, err, 2+2*lineSize)
	}
}

type brokenReader struct{}

func (brokenReader) Read([]byte) (int, error) { return 0, errors.New("broken") }

func TestPrintable(t *testing.T) {
	tests := map[string]string{
		"":                        "",
		"a\tb\nc":                 "a\tb\nc",
		"\x1b]0;x\x07\x7f\u0085":  "?]0;x???",
		"\xff":                    "",
		strings.Repeat("x", 30):   strings.Repeat("x", 30),
		strings.Repeat("x", 31):   strings.Repeat("x", 15) + " ... (31 bytes)",
		strings.Repeat("ä", 16):   strings.Repeat("ä", 7) + " ... (32 bytes)",
		strings.Repeat("\x00", 9): strings.Repeat("?", 9),
	}

	for in, want := range tests {
		if got := Printable(in, 30); got != want {
			t.Errorf("Printable(%q, 30) = %q, want %q", in, got, want)
		}
	}
}

// A logRecorder records the lines that slog's text handler writes.
type logRecorder struct{ lines []string }

func (r *logRecorder) Write(p []byte) (int, error) {
	r.lines = append(r.lines, strings.TrimSpace(string(p)))
	return len(p), nil
}

// all returns the lines that contain the given text.
func (r *logRecorder) all(text string) []string {
	return slices.DeleteFunc(slices.Clone(r.lines), func(line string) bool { return !strings.Contains(line, text) })
}

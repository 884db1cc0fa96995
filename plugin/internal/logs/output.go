// Package logs carries a plugin's log records and other output into its
// application's log. The plugin writes through [NewHandler], and the
// application reads through an [Output], which limits the size and rate of what
// it passes on.
package logs

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/assignkit/assignkit/internal/lazy"
)

const (
	tailSize          = 2 << 10 // bytes of recent output kept for errors
	lineSize          = 8 << 10 // longer log lines are truncated
	causeSize         = 512     // bytes kept of a crash message
	maxLinesPerSecond = 200     // further lines are not logged
)

// An Output logs the lines that a plugin process writes, and keeps the most
// recent lines for error messages. It is safe for concurrent use.
type Output struct {
	Log     *slog.Logger
	limiter *RateLimiter

	mu    sync.Mutex
	tail  []byte
	cause string // the crash message, stored separately so that a long stack trace cannot displace it
	stack stackFilter
}

// NewOutput returns the output of one process. The processes of a plugin share
// the limiter.
func NewOutput(log *slog.Logger, limiter *RateLimiter) *Output {
	return &Output{Log: log, limiter: limiter}
}

// Line handles one line of output.
func (o *Output) Line(now time.Time, text string) {
	text = strings.ToValidUTF8(strings.TrimRight(text, "\r\n"), "\uFFFD")
	if strings.TrimSpace(text) == "" {
		return
	}

	// Errors quote the recent output, including lines that the log drops.
	parsed := parseLogLine(text)
	crashing := o.keep(parsed.message)
	logged, dropped := o.limiter.allow(now, crashing)
	o.reportDropped(dropped)
	if logged {
		parsed.log(context.Background(), o.Log)
	}
}

// keep adds a line to the recent output. It reports whether the process has
// printed a crash message. Long stack traces usually follow such a message.
func (o *Output) keep(text string) (crashing bool) {
	text = Printable(text, lineSize)
	o.mu.Lock()
	defer o.mu.Unlock()

	if o.cause == "" && isCause(text) {
		o.cause = Printable(text, causeSize)
	}
	if o.cause != "" && o.stack.drops(text) {
		return true
	}

	o.tail = append(o.tail, text...)
	o.tail = append(o.tail, '\n')
	if extra := len(o.tail) - tailSize; extra > 0 {
		o.tail = append(o.tail[:0], o.tail[extra:]...)
	}
	return o.cause != ""
}

// crashLine matches the start of a Go or cgo crash message, which precedes the
// goroutine stacks.
var crashLine = lazy.Regexp(`^(panic|fatal error|runtime|runtime/cgo|SIG[A-Z]+): `)

func isCause(line string) bool { return crashLine().MatchString(line) }

// Last returns up to tailSize bytes of recent output, including any crash
// message.
func (o *Output) Last() string {
	o.mu.Lock()
	defer o.mu.Unlock()

	tail := strings.ToValidUTF8(string(o.tail), "")
	if o.cause == "" || strings.Contains(tail, o.cause) {
		return tail
	}

	// Later output has displaced the crash message. Put it first, and shorten
	// the tail to make room.
	head := o.cause + "\n...\n"
	return head + strings.ToValidUTF8(tail[max(0, len(tail)-tailSize+len(head)):], "")
}

// End logs the number of dropped lines that have not been reported yet. It is
// called after the process has exited.
func (o *Output) End() { o.reportDropped(o.limiter.takeDropped()) }

func (o *Output) reportDropped(lines int) {
	if lines > 0 {
		o.Log.Warn("plugin output exceeds the rate limit; dropped lines", "lines", lines)
	}
}

// Read logs the lines from r until r ends. The optional callback gets each line
// first, and returns true to keep the line out of the log. If a line is too
// long, the callback gets the end of the line and the log gets the beginning.
func (o *Output) Read(r io.Reader, intercept func(line string) bool) {
	lines := bufio.NewReaderSize(r, lineSize)
	for {
		part, more, err := lines.ReadLine()
		if err != nil {
			return
		}

		// A long line arrives in parts. Keep the last two, because a handshake
		// at its end may span both.
		begin := string(part)
		end := begin
		for more && err == nil {
			before := end[max(0, len(end)-lineSize):]
			part, more, err = lines.ReadLine()
			if err == nil {
				end = before + string(part)
			}
		}

		intercepted := intercept != nil && intercept(end)
		if !intercepted {
			o.Line(time.Now(), begin)
		}
	}
}

// Write receives the output that go-plugin forwards after the handshake.
func (o *Output) Write(p []byte) (int, error) {
	for line := range strings.Lines(string(p)) {
		o.Line(time.Now(), line[:min(len(line), lineSize)])
	}
	return len(p), nil
}

var _ io.Writer = (*Output)(nil)

// A RateLimiter limits a plugin's log lines per second. It is safe for
// concurrent use.
type RateLimiter struct {
	mu      sync.Mutex
	began   time.Time // the start of the current one-second window
	lines   int       // lines seen in that window
	dropped int       // dropped lines that have not been reported yet
}

// allow counts one line of output. It returns whether to log the line, and how
// many dropped lines to report. Stack trace lines above the limit are not
// counted as dropped, because the failed call reports the crash.
func (l *RateLimiter) allow(now time.Time, stack bool) (logged bool, dropped int) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if now.Sub(l.began) >= time.Second {
		l.began = now
		l.lines = 0
	}
	l.lines++
	if l.lines > maxLinesPerSecond {
		if !stack {
			l.dropped++
		}
		return false, 0
	}

	dropped = l.dropped
	l.dropped = 0
	return true, dropped
}

// takeDropped returns and resets the number of unreported dropped lines.
func (l *RateLimiter) takeDropped() (dropped int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	dropped = l.dropped
	l.dropped = 0
	return dropped
}

// Printable truncates a plugin's text and makes it valid UTF-8, with no control
// characters except newlines and tabs.
func Printable(text string, limit int) string {
	suffix := ""
	if len(text) > limit {
		suffix = fmt.Sprintf(" ... (%d bytes)", len(text))
		text = text[:max(0, limit-len(suffix))]
	}

	text = strings.ToValidUTF8(text, "")
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return '?'
		}
		return r
	}, text) + suffix
}

// MessageSize is the length to which a plugin's error messages are truncated.
const MessageSize = 1 << 10

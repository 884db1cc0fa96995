package brokerlog

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/history"
)

// maxLine is how much of a line is looked at; maxEvents how many lines about the group are kept.
const (
	maxLine   = 64 << 10
	maxEvents = 1 << 20
)

// ErrFormat means: a file is no log of a broker, or is in a format that is not known.
var ErrFormat = errors.New("is no line of a broker's log")

// An Error says which line.
type Error struct {
	File string
	Line int
	Text string // how it begins
	Err  error
}

func (e *Error) Error() string {
	return fmt.Sprintf("%s:%d: %v, such as %q: %q", e.File, e.Line, e.Err, "[2026-12-01 03:31:49,307] INFO ...", e.Text)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// A Log is what files say of one group. Files may be read in any order, of several brokers as well.
type Log struct {
	group  string
	zone   *time.Location
	events []event

	Lines   int    // with a time and a level
	Unclear int    // that seem to tell of the group, and cannot be understood
	First   string // of these, with its file and number
	Dropped int    // lines about the group that there was no room for
}

// New returns a Log of a group. Times without a zone are of the one given.
func New(group string, zone *time.Location) *Log { return &Log{group: group, zone: zone} }

// head is how a line begins: a time, which may be in brackets, and a level.
var head = regexp.MustCompile(`^\[?(\d{4}-\d\d-\d\d)[ T](\d\d:\d\d:\d\d)[,.](\d{3})\d* ?(Z|[+-]\d\d:?\d\d)?\]? +\[?(?:TRACE|DEBUG|INFO|WARN|ERROR|FATAL)\]? +(.*)$`)

// class is how a line ends: with the logger that wrote it, which a thread may follow.
var class = regexp.MustCompile(` \((?:kafka|org\.apache\.kafka)\.[\w.$]+\)(?: \[[^\]]*\])?$`)

// Read reads a file; name is how errors call it. Lines that do not begin with a time belong to the one before, as traces of stacks do. A file of
// which no line begins so is an [*Error] about its first line.
func (l *Log) Read(name string, in io.Reader) error {
	r := bufio.NewReaderSize(in, maxLine)
	var first *Error
	before := l.Lines
	for number := 1; ; number++ {
		text, err := line(r)
		if err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("%s:%d: %w", name, number, err)
		}
		if number == 1 {
			text = bytes.TrimPrefix(text, []byte("\xef\xbb\xbf"))
		}
		switch parts := head.FindSubmatch(text); {
		case parts != nil:
			l.Lines++
			l.take(name, number, parts)
		case first == nil && len(bytes.TrimSpace(text)) > 0:
			first = &Error{File: name, Line: number, Text: string(text[:min(len(text), 80)]), Err: ErrFormat}
		}
		if err != nil {
			break
		}
	}
	if l.Lines == before && first != nil {
		return first
	}
	return nil
}

// line reads a line, of which what is too long is passed over.
func line(r *bufio.Reader) ([]byte, error) {
	text, err := r.ReadSlice('\n')
	text = bytes.TrimRight(bytes.Clone(text), "\r\n")
	for errors.Is(err, bufio.ErrBufferFull) {
		_, err = r.ReadSlice('\n')
	}
	return text, err
}

// take takes in a line, if it is about the group.
func (l *Log) take(name string, number int, parts [][]byte) {
	text := string(parts[5])
	if !strings.Contains(text, l.group) {
		return
	}
	at, err := l.time(parts)
	e, about := l.parse(class.ReplaceAllString(text, ""))
	switch {
	case about && (err != nil || e == nil):
		if l.Unclear++; l.First == "" {
			l.First = fmt.Sprintf("%s:%d", name, number)
		}
	case e == nil:
	case len(l.events) == maxEvents:
		l.Dropped++
	default:
		e.at = at
		l.events = append(l.events, *e)
	}
}

func (l *Log) time(parts [][]byte) (time.Time, error) {
	text := fmt.Sprintf("%s %s.%s", parts[1], parts[2], parts[3])
	if zone := strings.ReplaceAll(string(parts[4]), ":", ""); zone != "" {
		return time.Parse("2006-01-02 15:04:05.000Z0700", text+zone)
	}
	return time.ParseInLocation("2006-01-02 15:04:05.000", text, l.zone)
}

// Notes returns what was read, as notes on generations, in the order of time. A line that is in several files counts once.
func (l *Log) Notes() []*history.Note {
	slices.SortStableFunc(l.events, func(a, b event) int { return a.at.Compare(b.at) })
	c := collector{}
	var seen map[event]bool // in one millisecond
	for i, e := range l.events {
		if i == 0 || !e.at.Equal(l.events[i-1].at) {
			seen = map[event]bool{}
		}
		if e.at = e.at.UTC(); !seen[e] {
			seen[e] = true
			c.add(&l.events[i])
		}
	}
	return c.end()
}

package kafkacli

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/assignkit/assignkit/internal/lazy"
)

// Limits of a text.
const (
	MaxText = 64 << 20 // bytes
	MaxLine = 1 << 20  // bytes

	maxColumns    = 32        // of a table; the command prints ten at the most
	maxPartition  = 1_000_000 // the highest number; no Kafka cluster has as many in all
	maxIdle       = 100_000   // members that are only counted
	maxPartitions = 1 << 22   // of all topics of all groups
)

// An Error says which line of a text cannot be read.
type Error struct {
	File    string
	Line    int // from 1; 0 for the text as a whole
	Problem string
}

func (e *Error) Error() string {
	if e.Line == 0 {
		return fmt.Sprintf("%s: %s", e.File, e.Problem)
	}
	return fmt.Sprintf("%s:%d: %s", e.File, e.Line, e.Problem)
}

// Read returns the groups that a text describes, in the order in which they
// first appear. The text is UTF-8 with LF line ends. Whatever surrounds the
// data is skipped. A text without data, or with damaged data, is an [*Error];
// an error of r is returned as it is.
func Read(name string, r io.Reader) ([]Group, error) {
	data, err := io.ReadAll(io.LimitReader(r, MaxText+1))
	switch {
	case err != nil:
		return nil, err
	case len(data) > MaxText:
		return nil, &Error{File: name, Problem: fmt.Sprintf("is larger than %d MiB", MaxText>>20)}
	case bytes.IndexByte(data, 0) >= 0:
		return nil, &Error{File: name, Problem: "is not a text file"}
	}
	text := repair(data)
	p := &parser{file: name, groups: map[string]*history{}, topics: map[string]int32{}}
	for _, f := range formats {
		if p.line = 0; f.detect(text) {
			if err := f.parse(p, text); err != nil {
				return nil, err
			}
		}
	}
	p.line = 0
	groups, err := p.finish()
	if err == nil && len(groups) == 0 {
		refusal := p.fail("found no group or topic; --import reads traces and the output of %s", formatNames())
		if escapedHeader().MatchString(text) {
			refusal = p.fail(`the table is inside a string, with line ends written as \n; ` +
				"extract it first, for example with jq -r")
		}
		return nil, cmp.Or(p.failure, refusal)
	}
	return groups, err
}

var (
	escapedHeader = lazy.Regexp(`PARTITION.*\\n`)
	dashedHeader  = lazy.Regexp(`(?:CONSUMER|MEMBER|CURRENT|ASSIGNMENT)([‐-―−])[A-Z]`)
	htmlSpaces    = strings.NewReplacer("&nbsp;", " ", "&#160;", " ")
)

// repair restores the spaces and hyphens that web pages and word processors
// replace. It modifies data.
func repair(data []byte) string {
	for i, r := range string(data) {
		if r == utf8.RuneError && data[i] == 0xa0 { // the no-break space of Windows code pages
			data[i] = ' '
		}
	}
	text := htmlSpaces.Replace(string(data))
	if m := dashedHeader().FindStringSubmatch(text); m != nil { // otherwise a dash belongs to a name
		text = strings.ReplaceAll(text, m[1], "-")
	}
	return text
}

// A parser collects what the formats of one text say.
type parser struct {
	file    string
	line    int
	groups  map[string]*history
	order   []string         // of groups
	topics  map[string]int32 // partitions according to kafka-topics
	current string           // the group of rows that name none
	failure error            // the first error that a command printed
	notes   []string         // about all groups
	total   int              // partitions
}

func (p *parser) fail(format string, args ...any) error {
	return &Error{File: p.file, Line: p.line, Problem: fmt.Sprintf(format, args...)}
}

// clip shortens what an error quotes.
func clip(s string) string {
	const most = 200
	if len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most], "") + "..."
}

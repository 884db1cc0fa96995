package kafkacli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/assignkit/assignkit/internal/lazy"
	"github.com/assignkit/assignkit/internal/limited"
	"github.com/assignkit/assignkit/internal/words"
)

// Limits on the size of the input.
const (
	MaxText = 64 << 20 // bytes
	MaxLine = 1 << 20  // bytes

	maxColumns    = 32        // columns per table; Kafka prints at most ten
	maxPartition  = 1_000_000 // bound on partition numbers; no Kafka cluster has that many
	maxIdle       = 100_000   // members that are counted but not listed
	maxUptime     = 1e9       // seconds; keeps a duration from overflowing
	maxPartitions = 1 << 22   // partitions across all topics and groups
)

// An Error says which line of the input cannot be parsed.
type Error struct {
	File    string
	Line    int // the line number, counted from 1; 0 if the error concerns the whole input
	Problem string
}

func (e *Error) Error() string {
	if e.Line == 0 {
		return fmt.Sprintf("%s: %s", e.File, e.Problem)
	}
	return fmt.Sprintf("%s:%d: %s", e.File, e.Line, e.Problem)
}

// Read returns the groups described in r, in order of first appearance. The
// input must be UTF-8 with LF line endings. Text around the data is skipped.
// Read returns an [*Error] if the data is missing or damaged, and returns
// errors from r unchanged.
func Read(name string, r io.Reader) ([]Group, error) {
	data, err := limited.ReadAll(r, MaxText)
	switch {
	case errors.Is(err, limited.ErrTooLarge):
		return nil, &Error{File: name, Problem: err.Error()}
	case err != nil:
		return nil, err
	case bytes.IndexByte(data, 0) >= 0:
		return nil, &Error{File: name, Problem: "is not a text file"}
	}

	// One input can hold the output of several tools, so every format gets a
	// turn.
	text := repair(data)
	state := &parser{file: name, groups: map[string]*history{}, topics: map[string]int32{}}
	for _, f := range formats {
		state.line = 0
		if f.detect(text) {
			if err := f.parse(state, text); err != nil {
				return nil, err
			}
		}
	}

	// Errors from here on concern the whole input, not a line.
	state.line = 0
	groups, err := state.finish()
	if err == nil && len(groups) == 0 {
		return nil, state.nothingFound(text)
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
	if m := dashedHeader().FindStringSubmatch(text); m != nil { // replace only the kind of dash found in a header
		text = strings.ReplaceAll(text, m[1], "-")
	}
	return text
}

// A parser collects the groups and topics found in one input, in any format.
type parser struct {
	file    string
	line    int
	groups  map[string]*history
	order   []string         // group names, in order of appearance
	topics  map[string]int32 // partition counts printed by kafka-topics
	current string           // the group for rows without a group name
	failure error            // the first error that a command printed, or that a broken header caused
	notes   []string         // remarks that apply to all groups
	total   int              // partitions counted so far, across all groups
}

func (p *parser) fail(format string, args ...any) error {
	return &Error{File: p.file, Line: p.line, Problem: fmt.Sprintf(format, args...)}
}

// clip shortens s for quoting in an error message.
func clip(s string) string { return words.Clip(s, 200) }

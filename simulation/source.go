package simulation

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/assignkit/assignkit/internal/format/plaintext"
	"github.com/assignkit/assignkit/internal/limited"
	"github.com/assignkit/assignkit/internal/words"
)

// A node is a value in a YAML document, with its position in the file.
type node struct {
	kind         kind
	line, column int
	text         string  // a scalar's value
	quoted       bool    // a quoted or block scalar, which is always a string
	comment      string  // the comment after an unquoted scalar
	items        []*node // a list's items
	pairs        []pair  // a mapping's entries

	origin *yaml.Node // the YAML library's node, for a scalar
}

type pair struct{ key, value *node }

type kind uint8

const (
	scalar kind = iota
	null
	list
	mapping
)

// String describes the value for an error message.
func (n *node) String() string {
	switch n.kind {
	case null:
		return "nothing"
	case list:
		return "a list"
	case mapping:
		if len(n.pairs) == 0 {
			return "an empty mapping"
		}
		return "a mapping"
	}

	if n.quoted {
		return fmt.Sprintf("%q", clip(n.text))
	}
	return clip(n.text)
}

// clip truncates a value for an error message.
func clip(text string) string { return words.Clip(text, 60) }

// source is a file that is being read.
type source struct {
	file string
	text string
}

// fail returns a SyntaxError at a position.
func (s *source) fail(line, column int, format string, args ...any) error {
	return &SyntaxError{
		File:    s.file,
		Line:    line,
		Column:  column,
		Problem: oneLine(fmt.Sprintf(format, args...)),
		Excerpt: s.line(line),
	}
}

// whole returns a SyntaxError without a position.
func (s *source) whole(format string, args ...any) error {
	return &SyntaxError{File: s.file, Problem: oneLine(fmt.Sprintf(format, args...))}
}

// at returns a SyntaxError at the position of a node.
func (s *source) at(n *node, format string, args ...any) error {
	return s.fail(n.line, n.column, format, args...)
}

// line returns a line of the file, counted from 1. It returns "" if the line
// does not exist or is too long to quote.
func (s *source) line(number int) string {
	if number < 1 {
		return ""
	}

	rest := s.text
	for range number - 1 {
		_, after, ok := strings.Cut(rest, "\n")
		if !ok {
			return ""
		}
		rest = after
	}

	line, _, _ := strings.Cut(rest, "\n")
	if len(line) > 200 {
		return ""
	}
	return line
}

// oneLine collapses whitespace and replaces control characters, so that text
// from a file is safe to print.
func oneLine(s string) string {
	collapsed := strings.Join(strings.Fields(s), " ")
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return '?'
		}
		return r
	}, collapsed)
}

// load reads and normalizes a text file. It rejects binary or oversized input.
func load(file string, r io.Reader) (*source, error) {
	src := &source{file: file}

	data, err := limited.ReadAll(r, MaxFile)
	if errors.Is(err, limited.ErrTooLarge) {
		return nil, src.whole("%v", err)
	}
	if err != nil {
		return nil, err
	}
	text, err := plaintext.Decode(data)
	if err != nil {
		return nil, src.whole("%v", err)
	}

	src.text = string(plaintext.Clean(text))
	if strings.ContainsRune(src.text, 0) {
		return nil, src.whole("is not a text file")
	}
	for i, line := range strings.Split(src.text, "\n") {
		if !utf8.ValidString(line) {
			return nil, src.whole("is not a text file in UTF-8 or UTF-16 (line %d); save it as UTF-8", i+1)
		}
	}
	return src, nil
}

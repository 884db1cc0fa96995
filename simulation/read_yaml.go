package simulation

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/internal/format/plaintext"
	"github.com/assignkit/assignkit/internal/format/strictyaml"
	"github.com/assignkit/assignkit/internal/limited"
	"github.com/assignkit/assignkit/internal/words"
)

// A node is a value in a YAML document, with its position in the file. It is
// the library's own node, because a copy of a large tree takes too much memory.
type node yaml.Node

type pair struct{ key, value *node }

type kind uint8

const (
	scalar kind = iota
	null
	list
	mapping
)

func (n *node) kind() kind {
	switch {
	case n.Kind == yaml.MappingNode:
		return mapping
	case n.Kind == yaml.SequenceNode:
		return list
	case (*yaml.Node)(n).ShortTag() == "!!null":
		return null
	}
	return scalar
}

// quoted reports whether n is a quoted or block scalar, which is always a string.
func (n *node) quoted() bool {
	return n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle|yaml.LiteralStyle|yaml.FoldedStyle) != 0
}

// items returns a list's items. The caller checks that n is a list.
func (n *node) items() (items []*node) {
	items = slices.Grow(items, len(n.Content))
	for _, item := range n.Content {
		items = append(items, (*node)(item))
	}
	return items
}

// pairs returns a mapping's entries, or nil for any other value.
func (n *node) pairs() (pairs []pair) {
	if n.kind() != mapping {
		return nil
	}
	pairs = slices.Grow(pairs, len(n.Content)/2)
	for entry := range slices.Chunk(n.Content, 2) {
		pairs = append(pairs, pair{(*node)(entry[0]), (*node)(entry[1])})
	}
	return pairs
}

// String describes the value for an error message.
func (n *node) String() string {
	switch n.kind() {
	case null:
		return "nothing"
	case list:
		return "a list"
	case mapping:
		if len(n.pairs()) == 0 {
			return "an empty mapping"
		}
		return "a mapping"
	}

	if n.quoted() {
		return fmt.Sprintf("%q", clip(n.Value))
	}
	return clip(n.Value)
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
	return s.fail(n.Line, n.Column, format, args...)
}

// line returns a line of the file, counted from 1. It returns "" if the line
// does not exist or is too long to quote.
func (s *source) line(number int) string {
	lines := strings.SplitN(s.text, "\n", number+1)
	if number < 1 || number > len(lines) || len(lines[number-1]) > 200 {
		return ""
	}
	return lines[number-1]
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

// parse converts the text to nodes, or to nil for an empty document. It rejects
// anchors, aliases, merge keys, tags, non-scalar keys and a second document.
func (s *source) parse() (*node, error) {
	// Count delimiters first, because the YAML library allocates hundreds of
	// bytes per delimiter.
	delimiters := 0
	for i := range len(s.text) {
		if strings.IndexByte("\n,:\"'[]{}", s.text[i]) >= 0 {
			delimiters++
		}
	}
	if delimiters > maxDelimiters {
		return nil, s.whole("has more than %d lines, commas, colons, quotes and brackets", maxDelimiters)
	}

	root, err := s.reader().Load([]byte(s.text))
	if err != nil {
		return nil, s.blameComment(err)
	}
	if root == nil {
		return nil, nil
	}
	if err := s.checkFormat(root); err != nil {
		return nil, err
	}
	return (*node)(root), s.check(root)
}

var format = strictyaml.Format{
	Name:   aScenario,
	Keys:   []string{"topics", "members", "pods", "host_label", "events", "assert"},
	Common: []string{"group", "strategy"},
}

// checkFormat refuses a file of another kind, without quoting it.
func (s *source) checkFormat(root *yaml.Node) error {
	if root.ShortTag() == "!!null" {
		return nil // the decoder reports an empty file
	}

	reader := s.reader()
	if root.Kind == yaml.MappingNode && len(root.Content) > 0 && slices.Contains(rulesFields, root.Content[0].Value) {
		reader.Fail = func(line, column int, problem string, args ...any) error {
			return s.fail(line, column, problem+rulesHint+"%s", append(args, s.file)...)
		}
	}
	return reader.CheckFormat(root, format)
}

// blameComment replaces a YAML error if a comment has cut an assertion short.
// In a [...] list, that also hides the closing bracket from YAML.
func (s *source) blameComment(err error) error {
	if !strings.Contains(s.text, "assert:") { // the file may be of another kind, so quote nothing
		return err
	}

	for i, line := range strings.Split(s.text, "\n") {
		code, comment, _ := strings.Cut(line, " #")
		// In quotes, in a block and in a comment, " #" does no harm.
		if !unquotedAssertion.MatchString(code) {
			continue
		}

		cutErr := expression.CheckComment(code, comment)
		if cutErr != nil {
			// The column is that of the "#".
			return s.fail(i+1, utf8.RuneCountInString(code)+2, "assert: %v", cutErr)
		}
	}
	return err
}

var unquotedAssertion = regexp.MustCompile(`^\s*(assert:|-) [^'"]*\([^'"]*$`)

func (s *source) reader() strictyaml.Reader {
	return strictyaml.Reader{Fail: s.fail, Depth: maxNesting}
}

// check rejects what scenarios do not support, in a value and its children. It
// also empties the text of each null. The loader has already limited the depth.
func (s *source) check(value *yaml.Node) error {
	if err := s.reader().Plain(value); err != nil {
		return err
	}

	switch (*node)(value).kind() {
	case mapping:
		return s.reader().Each(value, s.checkPair)
	case list:
		for _, item := range value.Content {
			if err := s.check(item); err != nil {
				return err
			}
		}
	case null:
		value.Value = ""
	}
	return nil
}

// checkPair checks an entry of a mapping.
func (s *source) checkPair(key, value *yaml.Node) error {
	if key.ShortTag() == "!!merge" {
		return s.fail(key.Line, key.Column, "merge keys are not supported in scenarios")
	}
	if err := s.check(key); err != nil {
		return err
	}
	if name := (*node)(key); name.kind() != scalar {
		return s.at(name, "a key must be a string, not %s", name)
	}
	return s.check(value)
}

package simulation

import (
	"regexp"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/internal/format/strictyaml"
)

// parse converts the text to nodes, or to nil for an empty document. It rejects
// anchors, aliases, merge keys, tags, non-scalar keys and a second document.
func (s *source) parse() (*node, error) {
	// Count delimiters first, because the YAML library allocates hundreds of
	// bytes per delimiter.
	signs := 0
	for i := range len(s.text) {
		if strings.IndexByte("\n,:\"'[]{}", s.text[i]) >= 0 {
			signs++
		}
	}
	if signs > maxDelimiters {
		return nil, s.whole("has more than %d lines, commas, colons, quotes and brackets", maxDelimiters)
	}
	root, err := s.reader().Load([]byte(s.text))
	if err != nil {
		return nil, s.blameComment(err)
	}
	if root == nil {
		return nil, nil
	}
	return s.node(root)
}

// blameComment replaces a YAML error if a comment has cut an assertion short.
// In a [...] list, that also hides the closing bracket from YAML.
func (s *source) blameComment(err error) error {
	for i, line := range strings.Split(s.text, "\n") {
		code, comment, _ := strings.Cut(line, " #")
		// In quotes, in a block and in a comment, " #" does no harm.
		if !unquotedAssertion.MatchString(code) {
			continue
		}
		cut := expression.CheckComment(code, comment)
		if cut != nil {
			return s.fail(i+1, utf8.RuneCountInString(code)+2, "assert: %v", cut)
		}
	}
	return err
}

var unquotedAssertion = regexp.MustCompile(`^\s*(assert:|-) [^'"]*\([^'"]*$`)

func (s *source) reader() strictyaml.Reader {
	return strictyaml.Reader{Fail: s.fail, Depth: maxNesting}
}

// node converts a YAML library node. The loader has already limited its depth.
func (s *source) node(y *yaml.Node) (*node, error) {
	n := &node{line: y.Line, column: y.Column}
	if err := s.reader().Plain(y); err != nil {
		return nil, err
	}
	switch y.Kind {
	case yaml.MappingNode:
		n.kind = mapping
		return n, s.reader().Each(y, func(key, value *yaml.Node) error { return s.addPair(n, key, value) })
	case yaml.SequenceNode:
		n.kind = list
		for _, c := range y.Content {
			item, err := s.node(c)
			if err != nil {
				return nil, err
			}
			n.items = append(n.items, item)
		}
	case yaml.ScalarNode:
		n.text, n.origin = y.Value, y
		n.quoted = y.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle|yaml.LiteralStyle|yaml.FoldedStyle) != 0
		if !n.quoted {
			n.comment = y.LineComment
		}
		if y.ShortTag() == "!!null" {
			n.kind, n.text = null, ""
		}
	default:
		return nil, s.at(n, "unsupported kind of YAML node")
	}
	return n, nil
}

func (s *source) addPair(n *node, k, v *yaml.Node) error {
	if k.ShortTag() == "!!merge" {
		return s.fail(k.Line, k.Column, "merge keys are not supported in scenarios")
	}
	key, err := s.node(k)
	if err != nil {
		return err
	}
	if key.kind != scalar {
		return s.at(key, "a key must be a string, not %s", key)
	}
	value, err := s.node(v)
	n.pairs = append(n.pairs, pair{key, value})
	return err
}

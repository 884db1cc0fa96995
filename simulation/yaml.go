package simulation

import (
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/assignkit/assignkit/internal/format/strictyaml"
)

// parse turns the text into nodes; nil is an empty document. What scenarios do not need is refused: anchors, aliases, merge keys, tags,
// keys that are more than a word, a second document.
func (s *source) parse() (*node, error) {
	// Before the library takes a few hundred bytes for each.
	signs := 0
	for i := range len(s.text) {
		if strings.IndexByte("\n,:\"'[]{}", s.text[i]) >= 0 {
			signs++
		}
	}
	if signs > maxSigns {
		return nil, s.whole("has more than %d lines, commas, colons, quotes and brackets", maxSigns)
	}
	root, err := s.reader().Load([]byte(s.text))
	if root == nil {
		return nil, err
	}
	return s.node(root)
}

func (s *source) reader() strictyaml.Reader {
	return strictyaml.Reader{Fail: s.fail, Depth: maxNesting}
}

// node turns a value of the library into one of ours. Its depth is bounded by the loader.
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
		n.text = y.Value
		n.quoted = y.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle|yaml.LiteralStyle|yaml.FoldedStyle) != 0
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

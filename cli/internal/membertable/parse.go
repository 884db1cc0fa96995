package membertable

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/assignkit/assignkit/internal/format/plaintext"
	"github.com/assignkit/assignkit/internal/suggest"
	"github.com/assignkit/assignkit/strategy"
)

// Parse reads the text of a table. Errors start with file, line and column.
func Parse(file string, text []byte) (*Table, error) {
	t, err := parse(plaintext.Unfence(plaintext.Decode(text)))
	if err != nil {
		return nil, fmt.Errorf("%s:%w", file, err)
	}
	return t, nil
}

func errorAt(n *yaml.Node, format string, args ...any) error {
	return fmt.Errorf("%d:%d: %s", max(1, n.Line), max(1, n.Column), fmt.Sprintf(format, args...))
}

func parse(text []byte) (*Table, error) {
	root, err := document(text)
	if err != nil {
		return nil, err
	}
	t := &Table{}
	if root.Kind != yaml.MappingNode || len(root.Content) == 0 {
		return nil, errorAt(root, `a member table starts with "members:"; write "members: []" for an empty one`)
	}
	return t, fields(root, []string{"members"}, func(_, list *yaml.Node) error {
		if list.Kind != yaml.SequenceNode {
			return errorAt(list, `members must be a list of entries, such as "- {instance: a, capacity: 2}"`)
		}
		for _, n := range list.Content {
			e, err := parseEntry(n)
			if err != nil {
				return err
			}
			t.entries = append(t.entries, e)
		}
		return nil
	})
}

// document returns the root of the only YAML document in text.
func document(text []byte) (*yaml.Node, error) {
	var first, second yaml.Node
	loader, err := yaml.NewLoader(bytes.NewReader(text))
	if err == nil {
		err = loader.Load(&first)
	}
	if err == nil {
		err = loader.Load(&second)
	}
	switch {
	case err == nil:
		return nil, errorAt(&second, "unexpected second YAML document")
	case !errors.Is(err, io.EOF):
		return nil, notYAML(err)
	case len(first.Content) == 0:
		return &first, nil
	}
	return first.Content[0], nil
}

func notYAML(err error) error {
	e, ok := errors.AsType[*yaml.LoadError](err)
	if !ok {
		return errorAt(&yaml.Node{}, "invalid YAML: %v", err)
	}
	at, hint := cmp.Or(e.Mark, e.ContextMark), ""
	if strings.Contains(e.Message+e.ContextMsg, "alias") || strings.Contains(e.Message, "anchor") {
		hint = "; quote a pattern that begins with *"
	} else if strings.Contains(e.Message, "cannot start any token") {
		hint = "; indent with spaces, not tabs"
	}
	return errorAt(&yaml.Node{Line: at.Line, Column: at.Column}, "invalid YAML: %s%s", e.Message, hint)
}

// fields calls f for each key of a mapping. If known is nil, any key is valid.
func fields(n *yaml.Node, known []string, f func(key, value *yaml.Node) error) error {
	lines := map[string]int{}
	for pair := range slices.Chunk(n.Content, 2) {
		key, value := pair[0], pair[1]
		switch {
		case key.Kind == yaml.AliasNode || value.Kind == yaml.AliasNode || key.ShortTag() == "!!merge":
			return errorAt(key, "aliases and merge keys are not supported")
		case key.Kind != yaml.ScalarNode || key.Value == "":
			return errorAt(key, "expected a name")
		case known != nil && !slices.Contains(known, key.Value):
			hint := "choose from " + strings.Join(known, ", ")
			if near := suggest.Nearest(key.Value, known); near != "" {
				hint = fmt.Sprintf("did you mean %q?", near)
			}
			return errorAt(key, "unknown field %.40q; %s", key.Value, hint)
		case lines[key.Value] != 0:
			return errorAt(key, "duplicate key %.40q, first defined in line %d", key.Value, lines[key.Value])
		}
		lines[key.Value] = key.Line
		if err := f(key, value); err != nil {
			return err
		}
	}
	return nil
}

func parseEntry(n *yaml.Node) (e entry, err error) {
	if n.Kind != yaml.MappingNode {
		return e, errorAt(n, "an entry must be a mapping, such as {instance: a, capacity: 2}")
	}
	err = fields(n, []string{"instance", "rack", "labels", "capacity"}, func(key, value *yaml.Node) (err error) {
		switch key.Value {
		case "instance":
			e.instance, err = parsePattern(key, value)
		case "rack":
			e.rack, err = parsePattern(key, value)
		case "labels":
			e.labels, err = parseLabels(value)
		default:
			e.capacity, err = parseCapacity(value)
		}
		return err
	})
	if err == nil && len(e.labels) == 0 && e.capacity == 0 {
		err = errorAt(n, "the entry sets neither labels nor capacity")
	}
	return e, err
}

func isText(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.ShortTag() != "!!null" }

func parsePattern(key, n *yaml.Node) (pattern, error) {
	if !isText(n) || n.Value == "" {
		return pattern{}, errorAt(n, "%s must be one name or pattern; quote it if it begins with [", key.Value)
	}
	p, err := newPattern(n.Value)
	if err != nil {
		return p, errorAt(n, "%s %.40q is a malformed pattern", key.Value, n.Value)
	}
	return p, checkSpaces(key, n)
}

// checkSpaces rejects a typing error that is hard to see.
func checkSpaces(key, n *yaml.Node) error {
	if strings.TrimSpace(n.Value) != n.Value {
		return errorAt(n, "%s %.40q begins or ends with a space", key.Value, n.Value)
	}
	return nil
}

func parseLabels(n *yaml.Node) (map[string]string, error) {
	if n.Kind != yaml.MappingNode {
		return nil, errorAt(n, "labels must be a mapping, such as {tier: gold}")
	}
	labels := map[string]string{}
	return labels, fields(n, nil, func(key, value *yaml.Node) error {
		if !isText(value) {
			return errorAt(key, "label %.40q needs one value, as in {tier: gold}", key.Value)
		}
		labels[key.Value] = value.Value
		return checkSpaces(key, value)
	})
}

func parseCapacity(n *yaml.Node) (int32, error) {
	capacity, err := strconv.ParseInt(n.Value, 10, 32)
	if err != nil || capacity < 1 || capacity > strategy.MaxCapacity {
		return 0, errorAt(n, "capacity %.40q is not an integer from 1 to %d", n.Value, strategy.MaxCapacity)
	}
	return int32(capacity), nil
}

package membertable

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/assignkit/assignkit/internal/format/plaintext"
	"github.com/assignkit/assignkit/internal/format/strictyaml"
	"github.com/assignkit/assignkit/strategy"
)

// Parse reads the text of a table. Errors start with file, line and column.
func Parse(file string, data []byte) (*Table, error) {
	text, err := plaintext.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%s:1:1: the file %w", file, err)
	}

	t, err := parse(plaintext.Unfence(plaintext.Clean(text)))
	if err != nil {
		return nil, fmt.Errorf("%s:%w", file, err)
	}
	t.file = file
	return t, nil
}

var reader = strictyaml.Reader{Fail: func(line, column int, format string, args ...any) error {
	return fmt.Errorf("%d:%d: %s", max(1, line), max(1, column), fmt.Sprintf(format, args...))
}}

var format = strictyaml.Format{Name: "a member table", Keys: []string{"members"}}

func parse(text []byte) (*Table, error) {
	root, err := reader.Load(text)
	if err != nil {
		return nil, err
	}
	t := &Table{}
	root = cmp.Or(root, &yaml.Node{})
	if root.Kind != yaml.MappingNode || len(root.Content) == 0 {
		return nil, reader.At(root, `a member table starts with "members:"; write "members: []" for an empty one`)
	}
	if err := reader.CheckFormat(root, format); err != nil {
		return nil, err
	}
	return t, fields(root, []string{"members"}, func(_, list *yaml.Node) error {
		if list.Kind != yaml.SequenceNode {
			return reader.At(list, `members must be a list of entries, such as "- {instance: a, capacity: 2}"`)
		}
		for _, n := range list.Content {
			e, err := parseEntry(n)
			if err != nil {
				return err
			}
			e.line = n.Line
			t.entries = append(t.entries, e)
		}
		return nil
	})
}

// fields calls f for each key of a mapping. If known is nil, any key is valid.
func fields(n *yaml.Node, known []string, f func(key, value *yaml.Node) error) error {
	return reader.Each(n, func(key, value *yaml.Node) error {
		switch {
		case value.Kind == yaml.AliasNode || key.ShortTag() == "!!merge":
			return reader.At(key, "aliases and merge keys are not supported")
		case key.Value == "":
			return reader.At(key, "expected a name")
		case known != nil && !slices.Contains(known, key.Value):
			return reader.At(key, "unknown field %.40q; %s", key.Value, strictyaml.Suggest(key.Value, known))
		}
		return f(key, value)
	})
}

func parseEntry(n *yaml.Node) (e entry, err error) {
	if n.Kind != yaml.MappingNode {
		return e, reader.At(n, "an entry must be a mapping, such as {instance: a, capacity: 2}")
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
		err = reader.At(n, "the entry sets neither labels nor capacity")
	}
	return e, err
}

func isText(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.ShortTag() != "!!null" }

func parsePattern(key, n *yaml.Node) (pattern, error) {
	if !isText(n) || n.Value == "" {
		return pattern{}, reader.At(n, "%s must be one name or pattern; quote it if it begins with [", key.Value)
	}
	p, err := newPattern(n.Value)
	if err != nil {
		return p, reader.At(n, "%s %.40q is a malformed pattern", key.Value, n.Value)
	}
	return p, checkSpaces(key, n)
}

// checkSpaces rejects leading or trailing whitespace, which is easy to
// overlook.
func checkSpaces(key, n *yaml.Node) error {
	if strings.TrimSpace(n.Value) != n.Value {
		return reader.At(n, "%s %.40q begins or ends with a space", key.Value, n.Value)
	}
	return nil
}

func parseLabels(n *yaml.Node) (map[string]string, error) {
	if n.Kind != yaml.MappingNode {
		return nil, reader.At(n, "labels must be a mapping, such as {tier: gold}")
	}
	labels := map[string]string{}
	return labels, fields(n, nil, func(key, value *yaml.Node) error {
		if !isText(value) {
			return reader.At(key, "label %.40q needs one value, as in {tier: gold}", key.Value)
		}
		labels[key.Value] = value.Value
		return checkSpaces(key, value)
	})
}

func parseCapacity(n *yaml.Node) (int32, error) {
	capacity, err := strconv.ParseInt(n.Value, 10, 32)
	if err != nil || capacity < 1 || capacity > strategy.MaxCapacity {
		return 0, reader.At(n, "capacity %.40q is not an integer from 1 to %d", n.Value, strategy.MaxCapacity)
	}
	return int32(capacity), nil
}

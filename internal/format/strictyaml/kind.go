package strictyaml

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/assignkit/assignkit/internal/suggest"
)

// A Format says how to recognise one kind of file by its top-level keys.
type Format struct {
	Name string // such as "a scenario"
	// Keys are evidence of the format, even with a typing mistake.
	Keys []string
	// Common keys belong to the format too, but many other files have them.
	Common []string
	// Nested keys belong deeper in the file. At the top they are evidence too.
	Nested []string
}

// CheckFormat returns an error unless root is a mapping that has one of the
// format's Keys, or no unknown key. The error quotes nothing, because a file of
// another kind may hold secrets. Call it before any check that quotes the file.
func (r Reader) CheckFormat(root *yaml.Node, format Format) error {
	known := slices.Sorted(slices.Values(slices.Concat(format.Keys, format.Common)))
	refuse := func(n *yaml.Node, found string) error {
		return r.At(n, "not %s: found %s, and expected the fields %s", format.Name, found, strings.Join(known, ", "))
	}
	if root.Kind != yaml.MappingNode {
		return refuse(root, Kind(root))
	}

	var unknown *yaml.Node
	for pair := range slices.Chunk(root.Content, 2) {
		key := pair[0]
		resembles := func(name string) bool { return suggest.IsTypo(key.Value, name) }
		if slices.ContainsFunc(format.Keys, resembles) || slices.Contains(format.Nested, key.Value) {
			return nil
		}
		if unknown == nil && !slices.Contains(format.Common, key.Value) {
			unknown = key
		}
	}

	if unknown == nil {
		return nil
	}
	if near := suggest.Nearest(unknown.Value, known); near != "" {
		return r.At(unknown, "not %s: found an unknown field; did you mean %q?", format.Name, near)
	}
	return refuse(unknown, "an unknown field")
}

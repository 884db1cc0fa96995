// Package strictyaml reads YAML files that hold one document without duplicate
// keys. Syntax errors have a position and show no value, since a value may be
// a misplaced password.
//
// The parser is go.yaml.in/yaml. The YAML organisation maintains it. It limits
// depth, takes linear time, and reports line and column. goccy/go-yaml takes
// quadratic time in the keys of a mapping.
package strictyaml

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
	"go.yaml.in/yaml/v4/plugin/loaderlimits"

	"github.com/assignkit/assignkit/internal/suggest"
)

// A Reader parses YAML with the settings of one file format.
type Reader struct {
	// Fail builds an error of the caller's own type. The line is 0 if it is
	// unknown.
	Fail func(line, column int, format string, args ...any) error
	// Depth limits nesting. 0 keeps the library's limit.
	Depth int
	// Quoting is advice for errors that missing quotes can cause. It is optional.
	Quoting string
}

// At returns an error at the position of n.
func (r Reader) At(n *yaml.Node, format string, args ...any) error {
	return r.Fail(n.Line, n.Column, format, args...)
}

// Load returns the root of the only document in text, or nil if there is none.
func (r Reader) Load(text []byte) (*yaml.Node, error) {
	var options []yaml.Option
	if r.Depth > 0 {
		options = append(options, yaml.WithPlugin(loaderlimits.New(loaderlimits.DepthValue(r.Depth))))
	}

	// A bracket at the start of a line might begin a key, so the library keeps
	// every token until the bracket closes. That takes several times the memory
	// of the nodes. No key can begin on the line of a document marker.
	start := flowRoot.Find(text[:min(len(text), 64<<10)]) // a longer search is slow
	marked := append(flowRoot.ReplaceAll(start, []byte("${before}${after}"+marker+"${bracket}")), text[len(start):]...)

	var first, second yaml.Node
	loader, err := yaml.NewLoader(bytes.NewReader(marked), options...)
	if err == nil {
		err = loader.Load(&first)
	}
	if err == nil {
		err = loader.Load(&second)
	}
	if start != nil {
		restoreColumns(1+bytes.Count(start, []byte("\n")), &first, err)
	}

	switch {
	case err == nil:
		return nil, r.At(&second, "unexpected second YAML document")
	case !errors.Is(err, io.EOF):
		return nil, r.Explain(text, err)
	case len(first.Content) == 0:
		return nil, nil
	}
	return first.Content[0], nil
}

const marker = "--- "

// flowRoot matches the start of a document that is in braces or brackets, as
// JSON is. Comments may stand before and after the document's own marker.
var flowRoot = regexp.MustCompile(
	`(?m)\A(?<before>(?:\s*#.*\n)*\s*?)(?:^---\r?$)?(?<after>(?:\s*#.*\n)*\s*?)^(?<bracket> *[\[{])`)

// restoreColumns undoes the shift that a marker has caused on one line, in a
// tree and in a syntax error.
func restoreColumns(markedLine int, tree *yaml.Node, err error) {
	restore := func(line int, column *int) {
		if line == markedLine && *column > len(marker) {
			*column -= len(marker)
		}
	}
	if failure, ok := errors.AsType[*yaml.LoadError](err); ok {
		restore(failure.Mark.Line, &failure.Mark.Column)
		restore(failure.ContextMark.Line, &failure.ContextMark.Column)
	}

	restore(tree.Line, &tree.Column)
	for _, child := range tree.Content {
		restoreColumns(markedLine, child, nil)
	}
}

// Explain converts an error that the YAML library returned for text.
func (r Reader) Explain(text []byte, err error) error {
	e, ok := errors.AsType[*yaml.LoadError](err)
	if !ok {
		return r.Fail(0, 0, "invalid YAML: %v", err)
	}
	at := e.Mark
	if at.Line == 0 {
		at = e.ContextMark
	}
	message, _, _ := strings.Cut(e.Message, " in type ") // drop the name of the Go type
	says := func(part string) bool { return strings.Contains(e.ContextMsg+" "+e.Message, part) }
	switch {
	case says("anchor '"), says("scanning an alias"), says("scanning an anchor"):
		return r.Fail(at.Line, at.Column, "%s", r.noAliases())
	case says("cannot start any token") && indentedWithTab(text, at.Line):
		return r.Fail(at.Line, at.Column, "tabs cannot be used for indentation; use spaces")
	case says("unknown escape character"):
		message += "; YAML reads backslashes in double quotes, so use single quotes or a | block"
	case e.ContextMsg != "" && e.ContextMark.Line > 0 && !says("max depth"):
		message = fmt.Sprintf("%s that begins in line %d, column %d: %s",
			e.ContextMsg, e.ContextMark.Line, e.ContextMark.Column, message)
	}
	if r.Quoting != "" && (says("values are not allowed") || says("did not find expected") || says("any token")) {
		message += "; " + r.Quoting
	}
	return r.Fail(at.Line, max(at.Column, min(at.Line, 1)), "%s", message)
}

func indentedWithTab(text []byte, number int) bool {
	for line := range bytes.Lines(text) {
		number--
		if number == 0 {
			return bytes.HasPrefix(bytes.TrimLeft(line, " "), []byte("\t"))
		}
	}
	return false
}

func (r Reader) noAliases() string {
	return "anchors and aliases are not supported; " + cmp.Or(r.Quoting, "quote a string that begins with * or &")
}

// Plain returns an error if n is an alias, or has an anchor or a tag. It does
// not check n's children.
func (r Reader) Plain(n *yaml.Node) error {
	switch {
	case n.Kind == yaml.AliasNode, n.Anchor != "":
		return r.At(n, "%s", r.noAliases())
	case n.Style&yaml.TaggedStyle != 0:
		return r.At(n, "tags are not supported; %s", cmp.Or(r.Quoting, "quote a string that begins with !"))
	}
	return nil
}

// Each calls f for each pair of the mapping n, until the first error. Keys must
// be distinct scalars.
func (r Reader) Each(n *yaml.Node, f func(key, value *yaml.Node) error) error {
	lines := make(map[string]int, len(n.Content)/2)
	for pair := range slices.Chunk(n.Content, 2) {
		key := pair[0]
		if key.Kind != yaml.ScalarNode {
			return r.At(key, "a key must be a string, not %s", Kind(key))
		}
		if line, twice := lines[key.Value]; twice {
			return r.At(key, "duplicate key %.40q, first defined in line %d", key.Value, line)
		}
		lines[key.Value] = key.Line
		if err := f(key, pair[1]); err != nil {
			return err
		}
	}
	return nil
}

// Suggest returns advice for an unknown key: the nearest known key, or a list
// of all known keys.
func Suggest(key string, known []string) string {
	if near := suggest.Nearest(key, known); near != "" {
		return fmt.Sprintf("did you mean %q?", near)
	}
	return "choose from " + strings.Join(known, ", ")
}

// Kind names the type of a YAML value without revealing its content.
func Kind(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "a mapping"
	case yaml.SequenceNode:
		return "a list"
	case yaml.AliasNode:
		return "an alias"
	}
	switch n.ShortTag() {
	case "!!null":
		return "nothing"
	case "!!bool":
		return "a boolean"
	case "!!int", "!!float":
		return "a number"
	}
	return "a text"
}

package simulation

import (
	"errors"
	"strings"
	"sync"

	"go.yaml.in/yaml/v4"

	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/internal/format/strictyaml"
)

// assertions decodes a single expression or a list of expressions.
func (d *decoder) assertions(value *node) ([]*Assertion, error) {
	list := items(value)
	if len(list) > MaxAssertions {
		return nil, d.at(value, "more than %d assertions", MaxAssertions)
	}

	lines := sync.OnceValue(func() []string { return strings.Split(d.text, "\n") })
	return decodeEach(list, func(item *node) (*Assertion, error) { return d.assertion(item, lines) })
}

// assertion compiles one expression. lines returns the lines of the file.
func (d *decoder) assertion(item *node, lines func() []string) (*Assertion, error) {
	switch item.kind() {
	case scalar:
	case mapping: // YAML parses "a ? b : c" as a mapping
		return nil, d.at(item, "an assertion must be an expression, not %s; quote it if it contains a colon", item)
	default:
		return nil, d.at(item, "an assertion must be an expression, not %s", item)
	}

	// YAML can change an expression's meaning. It takes " #" for a comment,
	// folds the newline that would end a "//" comment, and takes a leading "! "
	// for a tag.
	if err := expression.CheckComment(item.Value, item.LineComment); err != nil && !item.quoted() {
		return nil, d.at(item, "assert: %v", err)
	}
	unfolded := item.Value
	if strings.Contains(item.Value, "//") {
		unfolded = strictyaml.Unfold((*yaml.Node)(item), lines())
	}
	if strictyaml.DroppedNot((*yaml.Node)(item)) {
		item.Value = "! " + item.Value
		unfolded = "! " + unfolded
	}

	start, indent, exact := d.textAt(item)
	assertion, err := compileAssertion(item.Value, start, unfolded)
	var compileErr *expression.Error
	switch {
	case err == nil:
		return assertion, nil
	case !errors.As(err, &compileErr):
		return nil, d.at(item, "assert: %v", err)
	}

	// Point into the expression only if its text matches the file. YAML has
	// removed the indentation of a block's later lines, so add it back.
	line, column := item.Line, item.Column
	if exact && compileErr.Line > 0 {
		line, column = compileErr.Line, compileErr.Column
		if line > start.Line {
			column += indent
		}
	}

	problem := compileErr.Problem
	if compileErr.Hint != "" {
		problem += "; " + compileErr.Hint
	}
	return nil, d.fail(line, column, "assert: %s", problem)
}

// textAt returns the position and indentation of a scalar's text. The last
// result is false if escapes or line folding make the text differ from the
// file.
func (d *decoder) textAt(value *node) (start expression.Position, indent int, exact bool) {
	// Only the scalar's own line and the next one are needed.
	lines := strings.SplitN(d.text, "\n", value.Line+2)
	if value.Line > len(lines) {
		return start, 0, false
	}

	// The text usually begins at the node, or after its opening quote.
	line := []rune(lines[value.Line-1])
	start = expression.Position{Line: value.Line, Column: value.Column}
	if value.quoted() {
		start.Column++
	}
	if rest := line[min(len(line), start.Column-1):]; strings.HasPrefix(string(rest), value.Value) {
		return start, 0, true
	}

	// The text of a block scalar begins on the line after the | or >.
	first, _, _ := strings.Cut(value.Value, "\n")
	if value.Line < len(lines) {
		below := strings.TrimLeft(lines[value.Line], " ")
		indent = len(lines[value.Line]) - len(below)
		if strings.HasPrefix(below, first) {
			return expression.Position{Line: value.Line + 1, Column: indent + 1}, indent, true
		}
	}
	return start, 0, false
}

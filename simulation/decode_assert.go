package simulation

import (
	"errors"
	"strings"
	"sync"

	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/internal/format/strictyaml"
)

// assertions decodes a single expression or a list of expressions.
func (d *decoder) assertions(n *node) ([]*Assertion, error) {
	list := items(n)
	if len(list) > MaxAssertions {
		return nil, d.at(n, "more than %d assertions", MaxAssertions)
	}
	lines := sync.OnceValue(func() []string { return strings.Split(d.text, "\n") })
	out := make([]*Assertion, len(list))
	for i, item := range list {
		switch item.kind {
		case scalar:
		case mapping: // YAML parses "a ? b : c" as a mapping
			return nil, d.at(item, "an assertion must be an expression, not %s; quote it if it contains a colon", item)
		default:
			return nil, d.at(item, "an assertion must be an expression, not %s", item)
		}
		err := expression.CheckComment(item.text, item.comment)
		if err != nil {
			return nil, d.at(item, "assert: %v", err)
		}
		unfolded := item.text
		if strings.Contains(item.text, "//") {
			unfolded = strictyaml.Unfold(item.origin, lines())
		}
		if strictyaml.DroppedNot(item.origin) {
			item.text, unfolded = "! "+item.text, "! "+unfolded
		}
		at, indent, exact := d.textAt(item)
		a, err := compileAssertion(item.text, at, unfolded)
		var known *expression.Error
		switch {
		case err == nil:
			out[i] = a
			continue
		case !errors.As(err, &known):
			return nil, d.at(item, "assert: %v", err)
		}
		line, column := item.line, item.column
		if exact && known.Line > 0 {
			line, column = known.Line, known.Column
			if line > at.Line {
				column += indent
			}
		}
		problem := known.Problem
		if known.Hint != "" {
			problem += "; " + known.Hint
		}
		return nil, d.fail(line, column, "assert: %s", problem)
	}
	return out, nil
}

// textAt returns the position and indentation of a scalar's text. The last
// result is false if escapes or line folding make the text differ from the
// file.
func (d *decoder) textAt(n *node) (at expression.Position, indent int, exact bool) {
	lines := strings.SplitN(d.text, "\n", n.line+2)
	if n.line > len(lines) {
		return at, 0, false
	}
	line := []rune(lines[n.line-1])
	at = expression.Position{Line: n.line, Column: n.column}
	if n.quoted {
		at.Column++
	}
	if rest := line[min(len(line), at.Column-1):]; strings.HasPrefix(string(rest), n.text) {
		return at, 0, true
	}
	first, _, _ := strings.Cut(n.text, "\n")
	if n.line < len(lines) { // a block scalar, after | or >
		below := strings.TrimLeft(lines[n.line], " ")
		indent = len(lines[n.line]) - len(below)
		if strings.HasPrefix(below, first) {
			return expression.Position{Line: n.line + 1, Column: indent + 1}, indent, true
		}
	}
	return at, 0, false
}

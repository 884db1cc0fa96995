package expression

import (
	"errors"
	"regexp/syntax"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"
)

// checkPatterns checks the patterns of "matches" before the compiler expands
// repetitions such as {1000}. It leaves the expression's syntax errors to the
// compiler.
func checkPatterns(source string, at Position) error {
	p := &patterns{}
	if tree, err := parser.Parse(source); err == nil {
		ast.Walk(&tree.Node, p)
	}
	if p.problem == "" {
		return nil
	}
	line, column := place(source, p.offset)
	return fault(source, at, line, column, p.problem, p.hint)
}

var patternHints = map[syntax.ErrorCode]string{
	syntax.ErrMissingRepeatArgument: "a pattern is a regular expression, with .* for any text",
	syntax.ErrInvalidPerlOp:         `there is no lookahead; use "not matches" or &&`,
}

// patterns is a visitor that records the first regular expression that is not
// allowed.
type patterns struct {
	problem, hint string
	offset        int // position of the problem, in characters
}

// Visit implements [ast.Visitor].
func (p *patterns) Visit(n *ast.Node) {
	node, ok := (*n).(*ast.BinaryNode)
	if !ok || node.Operator != "matches" || p.problem != "" {
		return
	}
	text, ok := node.Right.(*ast.StringNode)
	if !ok {
		p.problem, p.hint = `the pattern after "matches" must be a literal`, `for example, x matches "^a.*"`
		p.offset = node.Location().From
		return
	}
	p.offset = node.Right.Location().From
	parsed, err := syntax.Parse(text.Value, syntax.Perl)
	switch {
	case err != nil:
		p.problem = err.Error()
		if cause, ok := errors.AsType[*syntax.Error](err); ok {
			p.hint = patternHints[cause.Code]
		}
	case strings.Contains(text.Value, "\b"):
		// The other escapes of quoted text mean the same in a pattern.
		p.problem = `in quotes, \b is a backspace and not a word boundary`
		p.hint = backslashHint + ", and keep the rule out of YAML's double quotes"
	case weigh(parsed) > maxPattern:
		p.problem, p.hint = "the pattern is too large", "use smaller repetition counts"
	}
}

// weigh estimates the size of a pattern with its repetitions expanded.
func weigh(p *syntax.Regexp) int {
	size := 1 + len(p.Rune)/16
	for _, sub := range p.Sub {
		size += weigh(sub)
	}
	if p.Op == syntax.OpRepeat {
		size *= max(1, p.Min, p.Max)
	}
	return min(size, 1<<20) // the cap prevents overflow
}

package expression

import (
	"errors"
	"strings"

	"github.com/expr-lang/expr/parser"
)

// CheckComment returns an error if the YAML comment after an unquoted
// expression is really the rest of it. A "#" can only stand in brackets or in a
// string, so such a comment closes what the source leaves open.
func CheckComment(source, comment string) error {
	var n nesting
	for _, r := range source {
		n.read(r)
	}
	if comment == "" || !n.isOpen() {
		return nil
	}
	_, err := parser.Parse(source)
	if err == nil { // the bracket or quote is in a comment of the expression's own
		return nil
	}
	for _, r := range comment {
		n.read(r)
		if !n.isOpen() {
			return errors.New(`YAML reads " #" as the start of a comment, which cuts the expression short; ` +
				"quote the whole expression, or put it in a | block")
		}
	}
	return nil
}

// A nesting tracks the open brackets and the open string of an expression.
type nesting struct {
	brackets int
	quote    rune // 0 outside a string
	escaped  bool
}

func (n *nesting) isOpen() bool { return n.brackets > 0 || n.quote != 0 }

func (n *nesting) read(r rune) {
	switch {
	case n.escaped:
		n.escaped = false
	case r == n.quote:
		n.quote = 0
	case n.quote != 0:
		n.escaped = r == '\\' && n.quote != '`'
	case strings.ContainsRune("\"'`", r):
		n.quote = r
	case strings.ContainsRune("([{", r):
		n.brackets++
	case strings.ContainsRune(")]}", r):
		n.brackets--
	}
}

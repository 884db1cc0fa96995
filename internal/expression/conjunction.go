package expression

import (
	"reflect"

	"github.com/expr-lang/expr/ast"
)

// conjunctions is a visitor that turns "a; b" into "a && b" for conditions. The
// expr library would drop the result of a.
type conjunctions struct{}

// Visit implements [ast.Visitor].
func (conjunctions) Visit(n *ast.Node) {
	sequence, ok := (*n).(*ast.SequenceNode)
	if !ok {
		return
	}
	joined := sequence.Nodes[0]
	for _, next := range sequence.Nodes[1:] {
		if !isCondition(joined) || !isCondition(next) {
			return
		}
		joined = &ast.BinaryNode{Operator: "&&", Left: joined, Right: next}
		joined.SetNature(*next.Nature())
	}
	ast.Patch(n, joined)
}

func isCondition(n ast.Node) bool { return n.Type().Kind() == reflect.Bool }

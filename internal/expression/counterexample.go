package expression

import (
	"slices"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"
)

// decisiveLoops returns the places of the calls of all and none that make the whole
// expression false if they are.
func decisiveLoops(n ast.Node) []file.Location {
	switch node := n.(type) {
	case *ast.BuiltinNode:
		if node.Name == "all" || node.Name == "none" {
			return []file.Location{node.Location()}
		}
	case *ast.VariableDeclaratorNode:
		return decisiveLoops(node.Expr)
	case *ast.ConditionalNode:
		return append(decisiveLoops(node.Exp1), decisiveLoops(node.Exp2)...)
	case *ast.BinaryNode:
		switch node.Operator {
		case "&&", "and":
			return append(decisiveLoops(node.Left), decisiveLoops(node.Right)...)
		case "||", "or":
			return decisiveLoops(node.Right)
		}
	}
	return nil
}

// counterexamples makes the conditions of the decisive loops report to
// [Options.Counterexample].
type counterexamples struct {
	guard   *guard
	options Options
}

// Visit implements [ast.Visitor].
func (c counterexamples) Visit(n *ast.Node) {
	loop, ok := (*n).(*ast.BuiltinNode)
	if !ok || c.options.Counterexample == nil || !slices.Contains(c.guard.decisive, loop.Location()) {
		return
	}
	condition, ok := loop.Arguments[1].(*ast.PredicateNode)
	if ok {
		wanted := &ast.BoolNode{Value: loop.Name == "all"}
		condition.Node = c.guard.hidden(testName, wanted, &ast.PointerNode{}, condition.Node)
	}
}

// tested takes the environment, the wanted result, an element and its result. It
// returns that result.
func (o Options) tested(arguments ...any) (any, error) {
	result := arguments[3]
	if result != arguments[1] {
		o.Counterexample(arguments[0], arguments[2])
	}
	return result, nil
}

package expression

import (
	"slices"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"
)

// decisiveLoops returns the source locations of the calls of all and none that
// explain a false result. If such a call runs and is false, the whole
// expression is false, so the element that it fails for can be shown as the
// cause.
//
// It descends only into operands whose false result becomes that of n. Under
// "not", for example, a false call makes the expression true.
func decisiveLoops(n ast.Node) []file.Location {
	switch node := n.(type) {
	case *ast.BuiltinNode:
		if node.Name == "all" || node.Name == "none" {
			return []file.Location{node.Location()}
		}
	case *ast.VariableDeclaratorNode: // "let x = v; body" has the result of its body
		return decisiveLoops(node.Expr)
	case *ast.ConditionalNode: // it has the result of the branch that runs
		return append(decisiveLoops(node.Exp1), decisiveLoops(node.Exp2)...)
	case *ast.BinaryNode:
		switch node.Operator {
		case "&&", "and":
			return append(decisiveLoops(node.Left), decisiveLoops(node.Right)...)
		case "||", "or":
			// A false left side decides nothing, as the right may still be
			// true. The right side runs only after a false left, so its result
			// is that of the whole.
			return decisiveLoops(node.Right)
		}
	}
	return nil
}

// counterexamples rewrites the calls that [decisiveLoops] has found, so that
// they report the element that they fail for to [Options.Counterexample].
type counterexamples struct {
	guard   *guard
	options Options
}

// Visit implements [ast.Visitor]. It wraps the condition of a decisive loop in
// a call of [Options.tested]. Each element must be true for all, and false for
// none.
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

// tested reports an element whose condition has the wrong result, and passes
// that result on. The loop stops there, so the element is its first such. The
// arguments are the environment, the wanted result, the element and its result.
func (o Options) tested(arguments ...any) (any, error) {
	result := arguments[3]
	if result != arguments[1] {
		o.Counterexample(arguments[0], arguments[2])
	}
	return result, nil
}

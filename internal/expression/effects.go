package expression

import "github.com/expr-lang/expr/ast"

// effects says for each node what it does to a condition if the node grows: turns
// true, rises, gets more elements or, for a map's entry, exists. A node that is
// not listed has an [Unclear] effect.
type effects map[ast.Node]Effect

// Visit marks the values that have a default, as the author expects their absence.
func (e effects) Visit(node *ast.Node) {
	if n, ok := (*node).(*ast.BinaryNode); ok && n.Operator == "??" {
		e[n.Left] = Exempts
	}
}

func (e effects) mark(node ast.Node, effect Effect) {
	e[node] = effect
	switch n := node.(type) {
	case *ast.UnaryNode:
		if n.Operator == "!" || n.Operator == "not" {
			e.mark(n.Node, -effect)
		}
	case *ast.BinaryNode:
		e.markOperands(n, effect)
	case *ast.BuiltinNode:
		e.markArguments(n, effect)
	case *ast.PredicateNode:
		e.mark(n.Node, effect)
	case *ast.VariableDeclaratorNode:
		e.mark(n.Expr, effect)
	case *ast.ConditionalNode:
		e.mark(n.Exp1, effect)
		e.mark(n.Exp2, effect)
		if isTrue(n.Exp1) {
			e.mark(n.Cond, effect)
		} else if isTrue(n.Exp2) {
			e.mark(n.Cond, -effect)
		}
	}
}

func (e effects) markOperands(n *ast.BinaryNode, effect Effect) {
	switch n.Operator {
	case "&&", "and", "||", "or":
		e.mark(n.Left, effect)
		e.mark(n.Right, effect)
	case "<", "<=":
		e.mark(n.Left, -effect)
		e.mark(n.Right, effect)
	case ">", ">=":
		e.mark(n.Left, effect)
		e.mark(n.Right, -effect)
	case "==", "in":
		e.mark(n.Left, effect*towards(n.Right))
		e.mark(n.Right, effect*towards(n.Left))
	case "!=":
		e.mark(n.Left, -effect*towards(n.Right))
		e.mark(n.Right, -effect*towards(n.Left))
	}
}

// towards returns the effect of a value that grows on its equality with n.
func towards(n ast.Node) Effect {
	switch n := n.(type) {
	case *ast.StringNode:
		if n.Value == "" {
			return Obliges
		}
		return Exempts
	case *ast.IntegerNode:
		if n.Value == 0 {
			return Obliges
		}
	}
	return Unclear
}

// argumentEffects has the effects of a builtin's list and predicate on its result.
var argumentEffects = map[string][]Effect{
	"all":    {Obliges, Exempts},
	"none":   {Obliges, Obliges},
	"any":    {Exempts, Exempts},
	"filter": {Exempts, Exempts},
	"count":  {Exempts, Exempts},
	"len":    {Exempts},
}

func (e effects) markArguments(n *ast.BuiltinNode, effect Effect) {
	for i, own := range argumentEffects[n.Name] {
		if i < len(n.Arguments) {
			e.mark(n.Arguments[i], effect*own)
		}
	}
}

func isTrue(n ast.Node) bool {
	b, ok := n.(*ast.BoolNode)
	return ok && b.Value
}

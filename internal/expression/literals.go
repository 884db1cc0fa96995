package expression

import (
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"
)

// A Literal is a string that an expression compares with a field, or uses as a
// field's key.
type Literal struct {
	// Field is "f" for the string "a" in .f == "a", x.f in ["a"], f(x) == "a" and
	// .f.a. It is "f.k" in .f.k == "a".
	Field    string
	Operator string // "==", "startsWith", "endsWith" or "contains"
	Text     string
	Effect   Effect
}

// An Effect says what a value that matches a [Literal] can do to the expression.
// A negation changes its sign.
type Effect int

// Values of [Effect].
const (
	Obliges Effect = -1 // it can only make the expression false
	Unclear Effect = 0
	Exempts Effect = 1 // it can only make the expression true, so a typo hides no failure
)

// Matches reports whether a value of the field matches the literal.
func (l Literal) Matches(value string) bool {
	switch l.Operator {
	case "startsWith":
		return strings.HasPrefix(value, l.Text)
	case "endsWith":
		return strings.HasSuffix(value, l.Text)
	case "contains":
		return strings.Contains(value, l.Text)
	}
	return value == l.Text
}

// Literals returns the expression's literals. The caller must not modify them.
func (p *Program) Literals() []Literal { return p.literals() }

func findLiterals(source string) []Literal {
	tree, err := parser.Parse(source)
	if err != nil {
		return nil // unreachable, as the source has compiled
	}
	finder := literalFinder{effects: effects{}}
	finder.effects.mark(tree.Node, Exempts)
	ast.Walk(&tree.Node, finder.effects)
	ast.Walk(&tree.Node, &finder)
	return finder.found
}

type literalFinder struct {
	effects effects
	found   []Literal
}

func (f *literalFinder) Visit(node *ast.Node) {
	effect := f.effects[*node]
	switch n := (*node).(type) {
	case *ast.MemberNode:
		f.add(n.Node, "==", n.Property, effect)
	case *ast.BinaryNode:
		switch n.Operator {
		case "==", "!=", "in":
			if n.Operator == "!=" {
				effect = -effect
			}
			f.add(n.Left, "==", n.Right, effect)
			f.add(n.Right, "==", n.Left, effect)
		case "startsWith", "endsWith", "contains":
			f.add(n.Left, n.Operator, n.Right, effect)
		}
	}
}

// add notes the strings in value, if subject is a field.
func (f *literalFinder) add(subject ast.Node, operator string, value ast.Node, effect Effect) {
	switch v := value.(type) {
	case *ast.StringNode:
		if field := fieldOf(subject); field != "" {
			f.found = append(f.found, Literal{field, operator, v.Value, effect})
		}
	case *ast.ArrayNode:
		for _, element := range v.Nodes {
			f.add(subject, operator, element, effect)
		}
	}
}

// fieldOf returns the [Literal.Field] that n reads, or "".
func fieldOf(n ast.Node) string {
	switch n := n.(type) {
	case *ast.BinaryNode:
		if text, ok := n.Right.(*ast.StringNode); ok && n.Operator == "??" && text.Value == "" {
			return fieldOf(n.Left)
		}
	case *ast.CallNode:
		return path(n.Callee)
	case *ast.MemberNode:
		name, ok := n.Property.(*ast.StringNode)
		if !ok {
			return ""
		}
		if is[*ast.MemberNode](n.Node) { // a map's entry, as in .labels.topic
			return fieldOf(n.Node) + "." + name.Value
		}
		return name.Value
	}
	return ""
}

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

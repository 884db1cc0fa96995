package expression

// This file extends [missing] to the elements of lists. A list that is tested
// for nil is traced to the values that it was made of, because only those tell
// an empty label from an absent one.

import (
	"reflect"
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"
)

// listTwin begins the name of a variable's twin whose elements may be nil.
const listTwin = "·[]"

// visitFunc adapts a function to [ast.Visitor].
type visitFunc func(*ast.Node)

// Visit implements [ast.Visitor].
func (v visitFunc) Visit(slot *ast.Node) { v(slot) }

// loop lets a loop's elements be nil if its body tests them for that. Other
// uses of an element still see "".
func (m missing) loop(slot *ast.Node, loop *ast.BuiltinNode) {
	if len(loop.Arguments) != 2 || !is[*ast.PredicateNode](loop.Arguments[1]) {
		return
	}

	// Inner loops were visited first, and have taken their own tests.
	var test ast.Node
	ast.Walk(&loop.Arguments[1], visitFunc(func(n *ast.Node) {
		if m.elementTests[*n] {
			test = *n
			m.elementTests[*n] = false
		}
	}))
	if test == nil {
		return
	}

	m.nullableLoop(loop)
	if selects(loop) && isText(test) {
		each := &ast.PredicateNode{Node: m.orEmpty(&ast.PointerNode{})}
		*slot = &ast.BuiltinNode{Name: "map", Arguments: []ast.Node{loop, each}}
		m.withNil[*slot] = loop
	}
}

// selects reports whether a loop returns elements of its list.
func selects(loop *ast.BuiltinNode) bool { return loop.Name == "filter" || loop.Name == "sortBy" }

func isText(n ast.Node) bool { return n.Type().Kind() == reflect.String }

// nullableLoop makes a loop's list nullable. Its body may be shared with the
// original of a copied loop, where the added defaults change nothing.
func (m missing) nullableLoop(loop *ast.BuiltinNode) {
	m.nullableList(&loop.Arguments[0])
	ast.Walk(&loop.Arguments[1], visitFunc(func(n *ast.Node) {
		if _, done := m.elementTests[*n]; !done && is[*ast.PointerNode](*n) && isText(*n) {
			*n = m.orEmpty(*n)
		}
	}))
}

// orEmpty returns a node that reads a loop's element, with "" in place of nil.
func (m missing) orEmpty(element ast.Node) ast.Node {
	text := &ast.BinaryNode{Operator: "??", Left: element, Right: &ast.StringNode{}}
	text.SetNature(*element.Nature())
	m.elementTests[element] = false
	m.withNil[text] = element
	return text
}

// nullableList replaces *slot with a list that has nil for each absent value.
// Like [missing.nullable], it does not modify the original node.
func (m missing) nullableList(slot *ast.Node) {
	if original := m.withNil[*slot]; original != nil {
		*slot = original
		return
	}

	switch node := (*slot).(type) {
	case *ast.ArrayNode:
		clone := *node
		clone.Nodes = slices.Clone(node.Nodes)
		for i := range clone.Nodes {
			m.nullable(&clone.Nodes[i])
		}
		*slot = &clone
	case *ast.IdentifierNode:
		if m.declared[node.Value] {
			m.tested[listTwin+node.Value] = true
			*slot = &ast.IdentifierNode{Value: listTwin + node.Value}
		}
	case *ast.SliceNode:
		clone := *node
		m.nullableList(&clone.Node)
		*slot = &clone
	case *ast.ConditionalNode:
		clone := *node
		m.nullableList(&clone.Exp1)
		m.nullableList(&clone.Exp2)
		*slot = &clone
	case *ast.BuiltinNode:
		clone := *node
		clone.Arguments = slices.Clone(node.Arguments)
		*slot = &clone
		if selects(node) {
			m.nullableLoop(&clone)
		} else if node.Name == "map" {
			m.nullableBody(&clone.Arguments[1])
			m.loop(slot, &clone)
		}
	}
}

// nullableBody makes the result of a map's body nullable, if that is text.
func (m missing) nullableBody(slot *ast.Node) {
	// The guard has put a step counter before each body.
	body, ok := (*slot).(*ast.PredicateNode)
	if !ok || !is[*ast.SequenceNode](body.Node) {
		return
	}
	parts := body.Node.(*ast.SequenceNode).Nodes
	result := parts[1]
	if !isText(result) {
		return
	}

	m.nullable(&result)
	if result == parts[1] { // calculated text
		m.nullableText(&result)
	}
	*slot = &ast.PredicateNode{Node: &ast.SequenceNode{Nodes: []ast.Node{parts[0], result}}}
}

// declareListTwin declares the twin that the tests of a list's elements read.
func (m missing) declareListTwin(node *ast.VariableDeclaratorNode) {
	// Copying twins would double the size of the tree for each nested "let".
	hasTwin := ast.Find(node.Value, func(n ast.Node) bool {
		inner, ok := n.(*ast.VariableDeclaratorNode)
		return ok && strings.HasPrefix(inner.Name, "·")
	}) != nil

	twin := &ast.VariableDeclaratorNode{Name: listTwin + node.Name, Value: node.Value, Expr: node.Expr}
	if hasTwin {
		twin.Value = &ast.IdentifierNode{Value: node.Name}
		m.refuse(node, "the elements of "+node.Name+" cannot be tested for nil", "test them where the list is made")
	} else {
		m.nullableList(&twin.Value)
	}
	node.Expr = twin
}

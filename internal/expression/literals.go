package expression

import (
	"slices"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"
)

// Literals returns the strings that the expression compares with any field of
// this name, or uses as that field's keys. It finds "a" for the field f in
// .f == "a", x.f in ["a"] and .f.a.
func (p *Program) Literals(field string) []string {
	tree, err := parser.Parse(p.source)
	if err != nil {
		return nil // unreachable, as the source has compiled
	}
	finder := literalFinder{field: field}
	ast.Walk(&tree.Node, &finder)
	slices.Sort(finder.found)
	return slices.Compact(finder.found)
}

type literalFinder struct {
	field string
	found []string
}

func (f *literalFinder) Visit(node *ast.Node) {
	switch n := (*node).(type) {
	case *ast.MemberNode:
		f.add(n.Node, n.Property)
	case *ast.BinaryNode:
		if n.Operator == "==" || n.Operator == "!=" || n.Operator == "in" {
			f.add(n.Left, n.Right)
			f.add(n.Right, n.Left)
		}
	}
}

// add notes the strings in value, if subject is the field.
func (f *literalFinder) add(subject, value ast.Node) {
	member, ok := subject.(*ast.MemberNode)
	if !ok {
		return
	}
	if name, ok := member.Property.(*ast.StringNode); !ok || name.Value != f.field {
		return
	}
	if _, nested := member.Node.(*ast.MemberNode); nested { // a map's key, as in .labels.topic
		return
	}
	switch v := value.(type) {
	case *ast.StringNode:
		f.found = append(f.found, v.Value)
	case *ast.ArrayNode:
		for _, element := range v.Nodes {
			f.add(subject, element)
		}
	}
}

package expression

import (
	"reflect"

	"github.com/expr-lang/expr/ast"
)

const checkName = "·check"

// checks is a visitor that puts each of [Options.Checks] before the reads of its
// path. A read that the evaluation skips is thus not checked.
type checks struct {
	guard   *guard
	options Options
}

// Visit implements [ast.Visitor].
func (c checks) Visit(n *ast.Node) {
	if b, ok := (*n).(*ast.BinaryNode); ok && b.Operator == "??" {
		c.uncheck(&b.Left)
	}
	read, inList := c.pathOf(*n)
	if c.options.Checks[read] == nil {
		return
	}
	var element ast.Node = &ast.NilNode{}
	if inList {
		holder := (*n).(*ast.MemberNode).Node
		if is[*ast.PointerNode](holder) || is[*ast.IdentifierNode](holder) { // anything else would be computed twice
			element = holder
		}
	}
	call := c.guard.hidden(checkName, &ast.StringNode{Value: read}, element)
	checked := &ast.SequenceNode{Nodes: []ast.Node{call, *n}}
	checked.SetNature(*(*n).Nature())
	ast.Patch(n, checked)
}

// uncheck removes the check from the read of an element's field.
func (c checks) uncheck(n *ast.Node) {
	switch node := (*n).(type) {
	case *ast.ChainNode:
		c.uncheck(&node.Node)
	case *ast.SequenceNode:
		read := node.Nodes[len(node.Nodes)-1]
		if path, inList := c.pathOf(read); inList && c.options.Checks[path] != nil {
			*n = read
		}
	}
}

// pathOf finds a field's variable by its type, because "let" may rename it.
// A field of a list's element has the path "list.field".
func (c checks) pathOf(n ast.Node) (read string, inList bool) {
	member, ok := n.(*ast.MemberNode)
	if !ok || len(c.options.Checks) == 0 {
		return path(n), false
	}
	field, named := member.Property.(*ast.StringNode)
	env := reflect.Indirect(reflect.ValueOf(c.options.Env)).Type()
	for variable := range env.Fields() {
		holder := variable.Type
		if holder.Kind() == reflect.Slice {
			holder = holder.Elem()
		}
		if named && holder == member.Node.Type() {
			return variable.Tag.Get("expr") + "." + field.Value, holder != variable.Type
		}
	}
	return "", false
}

// check runs a check. Its arguments are the environment, the path and the element.
func (o Options) check(x ...any) (any, error) { return true, o.Checks[x[1].(string)](x[0], x[2]) }

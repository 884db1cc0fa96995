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
	read := c.pathOf(*n)
	if c.options.Checks[read] == nil {
		return
	}
	call := c.guard.hidden(checkName, &ast.StringNode{Value: read})
	checked := &ast.SequenceNode{Nodes: []ast.Node{call, *n}}
	checked.SetNature(*(*n).Nature())
	ast.Patch(n, checked)
}

// pathOf finds a field's variable by its type, because "let" may rename it.
// A field of a list's element has the path "list.field".
func (c checks) pathOf(n ast.Node) string {
	member, ok := n.(*ast.MemberNode)
	if !ok || len(c.options.Checks) == 0 {
		return path(n)
	}
	field, named := member.Property.(*ast.StringNode)
	env := reflect.Indirect(reflect.ValueOf(c.options.Env)).Type()
	for i := range env.NumField() {
		variable := env.Field(i)
		holder := variable.Type
		if holder.Kind() == reflect.Slice {
			holder = holder.Elem()
		}
		if named && holder == member.Node.Type() {
			return variable.Tag.Get("expr") + "." + field.Value
		}
	}
	return ""
}

// check runs a check. Its arguments are the environment and the path.
func (o Options) check(x ...any) (any, error) { return true, o.Checks[x[1].(string)](x[0]) }

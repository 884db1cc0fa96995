package expression

import (
	"reflect"
	"slices"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/vm/runtime"
)

const containsName = "·contains"

// textLists is a visitor that replaces "x in list" with a call of [contains],
// if the list holds text. The expr library reads each element by reflection,
// which makes examples/rules/subset.yaml four times slower with 1,000 hosts.
type textLists struct{}

// Visit implements [ast.Visitor].
func (textLists) Visit(slot *ast.Node) {
	test, ok := (*slot).(*ast.BinaryNode)
	if ok && test.Operator == "in" && test.Right.Type() == reflect.TypeFor[[]string]() {
		*slot = call(containsName, test, test.Left, test.Right)
	}
}

// contains reports whether its first argument is in its second.
func contains(arguments ...any) (any, error) {
	text, isText := arguments[0].(string)
	list, isList := arguments[1].([]string)
	if isText && isList {
		return slices.Contains(list, text), nil
	}
	return runtime.In(arguments[0], arguments[1]), nil
}

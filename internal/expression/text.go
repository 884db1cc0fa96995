package expression

import (
	"math"
	"reflect"
	"strings"
	"unicode/utf8"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/vm/runtime"
)

// characters is a visitor that makes string slicing, indexOf and lastIndexOf
// count characters, as len does. The expr library's versions count bytes.
type characters struct{}

// Visit implements [ast.Visitor].
func (characters) Visit(n *ast.Node) {
	switch node := (*n).(type) {
	case *ast.SliceNode:
		if node.Type().Kind() == reflect.Slice {
			return
		}
		from, to := node.From, node.To
		if from == nil {
			from = &ast.IntegerNode{}
		}
		if to == nil {
			to = &ast.IntegerNode{Value: math.MaxInt}
		}
		*n = call("·slice", node, node.Node, from, to)
	case *ast.BuiltinNode:
		if node.Name == "indexOf" || node.Name == "lastIndexOf" {
			*n = call("·"+node.Name, node, node.Arguments...)
		}
	}
}

// characterFunctions declares the string functions that count characters
// instead of bytes.
func characterFunctions() []expr.Option {
	index := func(name string, find func(text, part string) int) expr.Option {
		return expr.Function(name, func(x ...any) (any, error) {
			text := x[0].(string)
			if i := find(text, x[1].(string)); i >= 0 {
				return utf8.RuneCountInString(text[:i]), nil
			}
			return -1, nil
		}, (func(any, any) int)(nil))
	}
	return []expr.Option{
		index("·indexOf", strings.Index), index("·lastIndexOf", strings.LastIndex),
		expr.Function("·slice", slice, (func(any, any, any) any)(nil)),
	}
}

func slice(x ...any) (any, error) {
	if text, ok := x[0].(string); ok && utf8.RuneCountInString(text) != len(text) {
		return string(runtime.Slice([]rune(text), x[1], x[2]).([]rune)), nil
	}
	return runtime.Slice(x[0], x[1], x[2]), nil
}

package expression

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/builtin"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/vm/runtime"
)

var (
	errZeroDivisor = errors.New("division by zero")
	errNotFinite   = errors.New("the calculation has no finite result")
	errOverflow    = errors.New("a whole number overflows 64 bits")
)

// arithmetic replaces operators and builtins with checked functions. The expr
// library's versions overflow silently or return Inf and NaN. A later
// comparison would hide such a result.
type arithmetic struct {
	// root locates the outermost node. A division at the root needs no added
	// check, because the evaluator checks the final result.
	root file.Location

	comparisons map[file.Location]comparison
}

// arithmeticFunctions declares the checked functions that the [arithmetic]
// visitor substitutes for operators and builtins.
func arithmeticFunctions(o Options) []expr.Option {
	untyped := (func(any, any) any)(nil)
	return []expr.Option{
		expr.Function("·+", func(a ...any) (any, error) { return add(a[0], a[1]) }, untyped),
		expr.Function("·-", func(a ...any) (any, error) { return add(a[0], runtime.Negate(a[1])) }, untyped),
		expr.Function("·*", multiply, untyped),
		expr.Function("·/", divide, (func(any, any) float64)(nil)),
		expr.Function("·compare", compare, (func(any, any, any, any) int)(nil)),
		expr.Function("·sum", sum, (func(any) any)(nil)),
		expr.Function("·finite", func(a ...any) (any, error) { return finite(a[0]) }, (func(any) any)(nil)),
		expr.Function("·int", o.toInt, (func(any) int)(nil)),
		expr.Function("·float", o.toFloat, (func(any) float64)(nil)),
		expr.Function("·string", toString, (func(any) string)(nil)),
	}
}

// Visit implements [ast.Visitor].
func (a arithmetic) Visit(slot *ast.Node) {
	switch node := (*slot).(type) {
	case *ast.BinaryNode:
		switch node.Operator {
		case "+", "-", "*", "/":
			if node.Operator != "/" || node.Location() != a.root {
				*slot = call("·"+node.Operator, node, node.Left, node.Right)
			}
		case "^", "**":
			*slot = call("·finite", node, node)
		case "<", "<=", ">", ">=":
			// The operands may be numbers in text, such as labels. So a < b
			// becomes compare(a, b) < 0.
			if !isNumber(node.Left.Type()) && !isNumber(node.Right.Type()) {
				about := a.comparisons[node.Location()]
				env := &ast.IdentifierNode{Value: "$env"}
				node.Left = call("·compare", node, node.Left, node.Right, &ast.ConstantNode{Value: &about}, env)
				node.Right = &ast.IntegerNode{}
			}
		}

	case *ast.BuiltinNode:
		switch node.Name {
		case "int", "float", "string":
			*slot = call("·"+node.Name, node, node.Arguments...)
		case "sum":
			// The checked sum takes only a list, so sum(list, f) becomes
			// sum(map(list, f)).
			list := node.Arguments[0]
			if len(node.Arguments) > 1 {
				list = &ast.BuiltinNode{Name: "map", Arguments: node.Arguments}
			}
			*slot = call("·sum", node, list)
		case "mean", "median", "min", "max", "first", "last", "find":
			// Wrapping the node in a call also erases the type that expr
			// infers. That type is wrong for max(1, 2.5) or first([]), which
			// would make == panic.
			if t := node.Type(); isScalar(t) || t.Kind() == reflect.Interface {
				*slot = call("·finite", node, node)
			}
		}

	case *ast.ConditionalNode:
		// A nil branch also needs the inferred type erased.
		if isNil(node.Exp1) || isNil(node.Exp2) {
			*slot = call("·finite", node, node)
		}
	}
}

// call builds a syntax node that calls an internal function. The new node gets
// the source position of the given node.
func call(name string, at ast.Node, arguments ...ast.Node) ast.Node {
	c := &ast.CallNode{Callee: &ast.IdentifierNode{Value: name}, Arguments: slices.Clone(arguments)}
	c.SetLocation(at.Location())
	return c
}

// finite rejects Inf and NaN. It also rejects math.MinInt, because negating
// that value overflows.
func finite(x any) (any, error) {
	switch v := x.(type) {
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) {
			return nil, errNotFinite
		}
	case int:
		if v == math.MinInt {
			return nil, errOverflow
		}
	}
	return x, nil
}

// both returns two operands if they have the type T.
func both[T any](left, right any) (a, b T, ok bool) {
	a, ok = left.(T)
	if ok {
		b, ok = right.(T)
	}
	return a, b, ok
}

func add(left, right any) (any, error) {
	if a, b, ok := both[int](left, right); ok && (a+b > a) != (b > 0) {
		return nil, errOverflow
	}
	if a, b, ok := both[string](left, right); ok && len(a)+len(b) > maxText {
		return nil, fmt.Errorf("the concatenated text is longer than %d bytes", maxText)
	}
	return finite(runtime.Add(left, right))
}

func multiply(x ...any) (any, error) {
	if a, b, ok := both[int](x[0], x[1]); ok && a != 0 && a*b/a != b {
		return nil, errOverflow
	}
	return finite(runtime.Multiply(x[0], x[1]))
}

func divide(x ...any) (any, error) {
	if divisor, ok := number(x[1]); ok && divisor == 0 {
		return nil, errZeroDivisor
	}
	return finite(runtime.Divide(x[0], x[1]))
}

func sum(x ...any) (total any, err error) {
	total = 0
	list := reflect.ValueOf(x[0])
	for i := 0; i < builtin.Len(x[0]).(int) && err == nil; i++ {
		total, err = add(total, list.Index(i).Interface())
	}
	return total, err
}

func parseNumber(text string) (float64, bool) {
	if text == "" || text[0] > '9' { // skip ParseFloat for ordinary words, because its error allocates
		return 0, false
	}
	x, err := strconv.ParseFloat(text, 64)
	return x, err == nil
}

func (o Options) toInt(x ...any) (any, error) {
	switch v := x[0].(type) {
	case string:
		n, err := strconv.Atoi(v)
		if err != nil {
			return nil, fmt.Errorf("%.64q is not a whole number; use %s", v, o.fromText())
		}
		return finite(n)
	case float64:
		if math.Abs(v) >= math.MaxInt {
			return nil, errOverflow
		}
	}
	return runtime.ToInt(x[0]), nil
}

func (o Options) toFloat(x ...any) (any, error) {
	text, ok := x[0].(string)
	if !ok {
		return builtin.Float(x[0]), nil
	}
	v, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return nil, fmt.Errorf("%.64q is not a number; use %s", text, o.fromText())
	}
	return finite(v)
}

// toString formats a value without an exponent. For example, it returns 1000000
// where the expr library returns 1e+06.
func toString(x ...any) (any, error) {
	switch v := x[0].(type) {
	case nil:
		return nil, errors.New("string cannot convert nil")
	case int:
		return strconv.Itoa(v), nil
	case float64:
		return strconv.FormatFloat(v+0, 'f', -1, 64), nil // + 0 turns -0 into 0
	}
	return builtin.String(x[0]), nil
}

package expression

import (
	"fmt"
	"math"
	"reflect"

	"github.com/expr-lang/expr/ast"
)

const inRangeName = "·inRange"

// ranges is a visitor that replaces "x in 1..9" with a call of [inRange], if x
// may be a fraction. The parser has already turned "not in" into a negation.
type ranges struct{}

// Visit implements [ast.Visitor].
func (ranges) Visit(n *ast.Node) {
	test, ok := (*n).(*ast.BinaryNode)
	if !ok || test.Operator != "in" {
		return
	}

	// For an integer, expr compiles two comparisons, which beat any call.
	span, ok := test.Right.(*ast.BinaryNode)
	if !ok || span.Operator != ".." || test.Left.Type().Kind() == reflect.Int {
		return
	}

	// The guard refuses other bounds.
	if from, to, ok := both[*ast.IntegerNode](span.Left, span.Right); ok {
		*n = call(inRangeName, test, test.Left, from, to, &ast.IdentifierNode{Value: "$env"})
	}
}

// inRange reports whether a value is one of a range's whole numbers, as expr's
// "in" does. A fraction between the bounds is an error, because it reads as
// being in the range. The arguments are the value, the two bounds and the
// environment.
func inRange(arguments ...any) (any, error) {
	from, to := arguments[1].(int), arguments[2].(int)
	if n, ok := arguments[0].(int); ok { // a float64 would round a large one
		return from <= n && n <= to, nil
	}

	x, isNumber := number(arguments[0])
	isBetween := isNumber && float64(from) <= x && x <= float64(to)
	if !isBetween || x == math.Trunc(x) {
		return isBetween, nil
	}

	return resolveMisread(arguments[3], false, true, &misreadError{
		problem: fmt.Sprintf("%d..%d has only whole numbers, so %v is not in it", from, to, x),
		hint:    fmt.Sprintf("to include fractions, write x >= %d && x <= %d", from, to),
	})
}

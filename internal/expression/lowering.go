package expression

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"
	"github.com/expr-lang/expr/vm/runtime"
)

// lowerBooleans converts spellings such as True and FALSE, which YAML and
// Python users expect, to lower case. Source positions do not change. Fields
// and variables declared with "let" keep their names.
func lowerBooleans(source string) string {
	tree, err := parser.Parse(source)
	if err != nil {
		return source // the compiler reports the syntax error
	}
	found := identifiers{declared: map[string]bool{}}
	ast.Walk(&tree.Node, &found)
	text := []rune(source)
	for _, n := range found.used {
		if lower := strings.ToLower(n.Value); (lower == "true" || lower == "false") && !found.declared[n.Value] {
			copy(text[n.Location().From:], []rune(lower))
		}
	}
	return string(text)
}

type identifiers struct {
	used     []*ast.IdentifierNode
	declared map[string]bool
}

// Visit implements [ast.Visitor].
func (v *identifiers) Visit(n *ast.Node) {
	switch node := (*n).(type) {
	case *ast.IdentifierNode:
		v.used = append(v.used, node)
	case *ast.VariableDeclaratorNode:
		v.declared[node.Name] = true
	}
}

// conjunctions is a visitor that turns "a; b" into "a && b" for conditions. The
// expr library would drop the result of a.
type conjunctions struct{}

// Visit implements [ast.Visitor].
func (conjunctions) Visit(n *ast.Node) {
	sequence, ok := (*n).(*ast.SequenceNode)
	if !ok {
		return
	}
	joined := sequence.Nodes[0]
	for _, next := range sequence.Nodes[1:] {
		if !isCondition(joined) || !isCondition(next) {
			return
		}
		joined = &ast.BinaryNode{Operator: "&&", Left: joined, Right: next}
		joined.SetNature(*next.Nature())
	}
	ast.Patch(n, joined)
}

func isCondition(n ast.Node) bool { return n.Type().Kind() == reflect.Bool }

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

package expression

// This file finds valid expressions that do not do what they appear to do, so
// that Compile can refuse them. Existing files must still load, so each check
// accepts the cases in which the expression does what it appears to do.

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"

	"github.com/assignkit/assignkit/internal/words"
)

// A reader checks an expression's source and its typed syntax tree.
type reader struct {
	source  string
	options Options
	lets    lets
	trials  int

	comparisons map[file.Location]comparison // of each <, <=, > and >=
	refusal     *Error                       // the first misleading part, or nil
}

func read(source string, root ast.Node, o Options) *reader {
	r := &reader{source: source, options: o, lets: lets{}, comparisons: map[file.Location]comparison{}}
	ast.Walk(&root, r.lets)

	r.checkNot()
	r.checkComments()
	ast.Walk(&root, r)
	if o.Want == Key {
		r.checkKey(root)
	}
	return r
}

// refuse records a problem at an offset in characters, unless there is one.
func (r *reader) refuse(offset int, problem, hint string) {
	if r.refusal == nil {
		line, column := place(r.source, offset)
		r.refusal = fault(r.source, r.options.At, line, column, problem, hint)
	}
}

// lets holds the values of an expression's variables.
type lets map[string]ast.Node

// Visit implements [ast.Visitor].
func (l lets) Visit(node *ast.Node) {
	if n, ok := (*node).(*ast.VariableDeclaratorNode); ok {
		l[n.Name] = n.Value
	}
}

// uses reports whether a node in root, or in a variable that it reads, matches.
func (l lets) uses(root ast.Node, matches func(ast.Node) bool) bool {
	followed := map[string]bool{}
	var test func(ast.Node) bool
	test = func(n ast.Node) bool {
		name := path(n)
		if matches(n) || l[name] == nil || followed[name] {
			return matches(n)
		}
		followed[name] = true
		return ast.Find(l[name], test) != nil
	}
	return ast.Find(root, test) != nil
}

// Visit implements [ast.Visitor].
func (r *reader) Visit(node *ast.Node) {
	switch n := (*node).(type) {
	case *ast.MemberNode:
		r.checkIndex(n.Node, n.Property)
	case *ast.SequenceNode:
		r.refuse(n.Nodes[0].Location().From, `only the part after the last ";" counts`,
			"join conditions with &&, or remove the other parts")
	case *ast.ArrayNode:
		for _, element := range n.Nodes {
			r.checkRange(element)
		}
	case *ast.BinaryNode:
		switch n.Operator {
		case "^":
			r.checkPower(n)
		case "==", "!=", "in":
			r.checkEquality(n.Left, n.Right)
			r.checkEquality(n.Right, n.Left)
		case "<", "<=", ">", ">=":
			r.checkComparison(n)
		}
	}
}

const textKeys = "the keys of a mapping are text"

// checkIndex refuses a number or a boolean as the key of a nested mapping, whose
// type the expr library does not know. A list takes a number, so the check
// leaves a holder that may be a list to the evaluation.
func (r *reader) checkIndex(holder, key ast.Node) {
	isList := func(n ast.Node) bool { return is[*ast.ArrayNode](n) || n.Type().Kind() == reflect.Slice }
	mayBeText := !isScalar(key.Type()) || key.Type().Kind() == reflect.String
	if !mayBeText && r.lets.uses(holder, is[*ast.MapNode]) && !r.lets.uses(holder, isList) {
		r.refuse(key.Location().From, textKeys+", not "+typeName(key.Type()), "write string("+brief(key.String())+")")
	}
}

func (r *reader) checkRange(element ast.Node) {
	n, ok := element.(*ast.BinaryNode)
	if !ok || n.Operator != "-" {
		return
	}
	if from, to, ok := both[*ast.IntegerNode](n.Left, n.Right); ok && from.Value < to.Value {
		r.refuse(from.Location().From,
			fmt.Sprintf("%d-%d in a list is the number %d", from.Value, to.Value, from.Value-to.Value),
			fmt.Sprintf("for a range, write x in %d..%d, without brackets", from.Value, to.Value))
	}
}

// checkPower refuses ^ 1 where it reads as an exclusive or. In a weight or a
// capacity, it is an exponent that has been tuned to 1.
func (r *reader) checkPower(n *ast.BinaryNode) {
	isTuned := r.options.Want == Number && fieldOf(n.Left) != "number"
	if isInteger(n.Right, 1) && n.Left.Type().Kind() == reflect.Int && !isTuned {
		r.refuse(n.Location().From, "^ is a power, so ^ 1 changes nothing",
			"to flip the lowest bit of n, write n + 1 - n % 2 * 2")
	}
}

// checkEquality refuses to test the quotient of a partition's number against
// whole numbers. Half of a count may well be meant exactly.
func (r *reader) checkEquality(quotient, other ast.Node) {
	n, ok := quotient.(*ast.BinaryNode)
	if !ok || fieldOf(n.Left) != "number" {
		return
	}

	// The author expects fractions in n / 2 == int(n / 2) and in n / 2 in [0.5].
	expectsFractions := other.Type().Kind() == reflect.Float64 || r.lets.uses(other, func(part ast.Node) bool {
		again, ok := part.(*ast.BinaryNode)
		return is[*ast.FloatNode](part) || ok && again.Operator == "/" && fieldOf(again.Left) == "number"
	})
	if !expectsFractions {
		r.checkDivision(n)
	}
}

// checkDivision checks an operation whose result should be a whole number.
func (r *reader) checkDivision(n *ast.BinaryNode) {
	if n.Operator != "/" || n.Left.Type().Kind() != reflect.Int || is[*ast.FloatNode](n.Right) {
		return
	}

	// Unlike a count, a partition's number or a hash must leave a remainder.
	varies := r.lets.uses(n.Left, func(part ast.Node) bool {
		return fieldOf(part) == "number" || is[*ast.CallNode](part)
	})
	left := n.Left.String()
	isExact := isInteger(n.Right, 1) || strings.Contains(left, " - ") && strings.Contains(left, " % ")
	isRatio := fieldOf(n.Left) == "number" && fieldOf(n.Right) == "count"
	if varies && !isExact && !isRatio {
		r.refuse(n.Location().From, "/ keeps fractions, so 1 / 2 is 0.5",
			"for whole numbers, write int("+brief(n.String())+")")
	}
}

func (r *reader) checkKey(root ast.Node) {
	isPartition := func(n ast.Node) bool { return path(n) == "partition" }
	switch {
	case r.options.UniqueKey == "":
		r.checkClass(root)
	case ast.Find(root, isPartition) == nil && !meansOneSet(root):
		r.refuse(0, brief(r.source)+" is the same for all partitions, so one member gets them all",
			"remove the rule, or write partition.number to keep partitions with the same number together, "+
				"or true to keep all partitions together")
	case isCondition(root) && !meansOneSet(root) && !meansTwoSets(root):
		r.refuse(0, "a condition also puts all partitions for which it is false on one member",
			fmt.Sprintf(`to assign those separately, write (%s) ? "unit" : %s in a | block; `+
				"if you want two sets, write (...) ? 1 : 0", brief(root.String()), r.options.UniqueKey))
	}
	r.checkKeyParts(map[string]bool{}, root)
}

// checkClass refuses a key that is meant to make classes, but has another value
// for almost every partition.
func (r *reader) checkClass(root ast.Node) {
	if slices.Contains([]string{"partition.lag", "partition.rate", "partition.number"}, path(root)) {
		r.refuse(0, "each value of "+path(root)+" would be a class of its own, so nothing would be spread",
			"compare it with a threshold, as in "+path(root)+" > 100")
	}
}

// quotedTwice matches text that was meant as an expression.
var quotedTwice = regexp.MustCompile(`\bpartition\.\w`)

// meansOneSet reports whether a key that is the same for all partitions also
// reads so. False reads as no set, and 2 as sets of two.
func meansOneSet(key ast.Node) bool {
	if text, ok := key.(*ast.StringNode); ok {
		return !quotedTwice.MatchString(text.Value)
	}
	return isTrue(key) || isInteger(key, 0) || isInteger(key, 1) || path(key) == "group.name"
}

// meansTwoSets reports whether a condition reads as making two sets, as a field,
// n % 2 == 0 and n < count / 2 do.
func meansTwoSets(condition ast.Node) bool {
	byTwo := func(side ast.Node) bool {
		n, ok := side.(*ast.BinaryNode)
		return ok && (n.Operator == "%" || n.Operator == "/") && isInteger(n.Right, 2)
	}
	n, ok := condition.(*ast.BinaryNode)
	return is[*ast.MemberNode](condition) || ok && (byTwo(n.Left) || byTwo(n.Right))
}

// checkKeyParts looks for divisions that reach a key without being rounded.
func (r *reader) checkKeyParts(followed map[string]bool, parts ...ast.Node) {
	for _, part := range parts {
		switch n := part.(type) {
		case *ast.VariableDeclaratorNode:
			r.checkKeyParts(followed, n.Expr)
		case *ast.IdentifierNode:
			if !followed[n.Value] { // following each use would take exponential time
				followed[n.Value] = true
				r.checkKeyParts(followed, r.lets[n.Value])
			}
		case *ast.ConditionalNode:
			r.checkKeyParts(followed, n.Exp1, n.Exp2)
		case *ast.BuiltinNode:
			if n.Name == "string" {
				r.checkKeyParts(followed, n.Arguments...)
			}
		case *ast.BinaryNode:
			if !isCondition(n) {
				r.checkDivision(n)
				r.checkKeyParts(followed, n.Left, n.Right)
			}
		}
	}
}

func isInteger(n ast.Node, value int) bool {
	integer, ok := n.(*ast.IntegerNode)
	return ok && integer.Value == value
}

// brief returns code on one line of limited length.
func brief(code string) string { return words.Clip(strings.Join(strings.Fields(code), " "), 2*excerpt) }

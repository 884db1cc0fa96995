package expression

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/vm/runtime"
)

const (
	lookupName   = "·lookup"
	emptyName    = "·empty"
	measuredName = "·measured" // followed by the value's kind
)

// ErrUnmeasured is wrapped by the error of an evaluation that reads an absent
// value; see [Options.Measured].
var ErrUnmeasured = errors.New("is not measured; give it a default with ?? if the rule can do without it")

// missing is a visitor that makes absent values evaluate to nil on the left of
// ?? and in comparisons with nil. Everywhere else, an absent value is "" or 0.
type missing struct {
	*guard
	tested map[string]bool // variables that were tested for nil

	// elementTests has the reads of a loop's element that may give nil. The value
	// is true for a test whose loop has not been visited yet.
	elementTests map[ast.Node]bool
	withNil      map[ast.Node]ast.Node // for each added node that turns nil into "", its operand

	emptyIsNil bool // see [Options.Assertion]
}

func newMissing(g *guard, emptyIsNil bool) missing {
	return missing{
		guard: g, emptyIsNil: emptyIsNil,
		tested: map[string]bool{}, elementTests: map[ast.Node]bool{}, withNil: map[ast.Node]ast.Node{},
	}
}

// Visit implements [ast.Visitor]. The walk reaches the uses of a variable
// before the "let" or loop that declares the variable.
func (m missing) Visit(slot *ast.Node) {
	switch node := (*slot).(type) {
	case *ast.BinaryNode:
		m.binary(node)

	case *ast.MemberNode:
		switch kind := node.Node.Type().Kind(); {
		case node.Optional && kind == reflect.Slice:
			// With ?., an index that is out of range gives nil.
			m.nullable(slot)
		case kind == reflect.Map && path(node.Node) != "":
			node.Optional = false // a nil map reads like an empty one
		}

	case *ast.BuiltinNode:
		m.loop(slot, node)

	case *ast.VariableDeclaratorNode:
		// A variable that is tested for nil gets a twin, which only those tests
		// read. Its other uses still see "" or 0.
		if m.take(node.Name) {
			twin := &ast.VariableDeclaratorNode{Name: "·" + node.Name, Value: node.Value, Expr: node.Expr}
			if ast.Find(node.Value, is[*ast.VariableDeclaratorNode]) != nil {
				// Copying the value would double the size of the tree for each
				// nested "let".
				twin.Value = &ast.IdentifierNode{Value: node.Name}
			} else {
				m.nullable(&twin.Value)
			}
			node.Expr = twin
		}
		if m.take(listTwin + node.Name) {
			m.declareListTwin(node)
		}
	}
}

func (m missing) take(name string) bool {
	defer delete(m.tested, name)
	return m.tested[name]
}

func (m missing) binary(node *ast.BinaryNode) {
	switch node.Operator {
	case "??":
		text, ok := node.Right.(*ast.StringNode)
		// An expression such as trim(label) ?? "" already gives "" for an
		// absent label, so it needs no rewrite.
		if !ok || text.Value != "" || !is[*ast.BuiltinNode](node.Left) {
			m.nullable(&node.Left)
		}
	case "==", "!=":
		if isNil(node.Right) {
			m.guarded[path(node.Left)] = true
			m.nullable(&node.Left)
		} else if isNil(node.Left) {
			m.guarded[path(node.Right)] = true
			m.nullable(&node.Right)
		}
	case "in":
		if isNil(node.Left) {
			m.nullableList(&node.Right)
		}
		if list, ok := node.Right.(*ast.ArrayNode); ok && slices.ContainsFunc(list.Nodes, isNil) {
			m.nullable(&node.Left)
		}
		if node.Right.Type().Kind() != reflect.Map {
			return
		}

		delete(m.bare, node.Right)
		if key, ok := node.Left.(*ast.StringNode); ok {
			entry := path(node.Right) + "." + key.Value
			m.reads[entry]++
			m.optional[entry] = true
			m.guarded[entry] = true
		}
	}
}

// nullable replaces *slot with a node that yields nil for an absent value. It
// does not modify the original node, because a "let" declaration uses both the
// original and the replacement.
func (m missing) nullable(slot *ast.Node) {
	if element := m.withNil[*slot]; is[*ast.PointerNode](element) {
		*slot = element
	}

	switch node := (*slot).(type) {
	case *ast.MemberNode:
		m.optional[path(node)] = true
		delete(m.bare, node)
		*slot = call(lookupName, node, node.Node, node.Property, &ast.IdentifierNode{Value: "$env"})
	case *ast.IdentifierNode:
		if m.declared[node.Value] {
			// Visit declares this twin when it reaches the "let".
			m.tested[node.Value] = true
			*slot = &ast.IdentifierNode{Value: "·" + node.Value}
		}
	case *ast.PointerNode:
		// This is a loop's element. Visit rewrites the list when it reaches the
		// loop.
		test := *node
		m.elementTests[&test] = true
		*slot = &test
	case *ast.CallNode:
		// A lookup already tells an empty label from an absent one.
		if path(node.Callee) != lookupName {
			m.nullableText(slot)
		}

	case *ast.ChainNode:
		clone := *node
		m.nullable(&clone.Node)
		*slot = &clone
	case *ast.ConditionalNode:
		if isNil(node.Exp1) || isNil(node.Exp2) {
			return // the expression has an explicit nil branch
		}
		clone := *node
		m.nullable(&clone.Exp1)
		m.nullable(&clone.Exp2)
		*slot = &clone

	case *ast.VariableDeclaratorNode:
		m.computed(node.Expr)
	case *ast.BinaryNode:
		if node.Operator != "??" {
			m.computed(node)
			return
		}
		// The walk has already rewritten the left side of this ??.
		clone := *node
		m.nullable(&clone.Right)
		*slot = &clone
	case *ast.BuiltinNode:
		// The listed builtins give nil if they find no element, so a test makes
		// sense.
		if !slices.Contains([]string{"first", "last", "find", "min", "max"}, node.Name) {
			m.computed(node)
		}
	case *ast.UnaryNode, *ast.SliceNode:
		m.computed(node)
	}
}

func (m missing) nullableText(n *ast.Node) {
	if m.emptyIsNil {
		*n = call(emptyName, *n, *n)
	}
}

func nilIfEmpty(x ...any) (any, error) {
	if x[0] == "" {
		return nil, nil //nolint:nilnil // nil represents an absent value
	}
	return x[0], nil
}

// computed rejects a nil test on a value that is calculated from a map entry.
// The calculation has already turned an absent entry into "" or 0, so the
// result is never nil.
func (m missing) computed(n ast.Node) {
	entry := func(n ast.Node) bool {
		node, ok := n.(*ast.MemberNode)
		return ok && node.Node.Type().Kind() == reflect.Map && isScalar(node.Type())
	}
	if ast.Find(n, entry) != nil {
		m.refuse(n, "this result is never nil, even if a value that it uses is missing",
			`put ?? or != nil directly after that value, as in lower(value ?? "default")`)
	}
}

// lookup reads a field, map entry or list element, and gives nil if it is
// absent. Its arguments are the container, the key and the environment.
func (o Options) lookup(x ...any) (any, error) {
	from, key := reflect.ValueOf(x[0]), x[1]
	var absent bool
	switch from.Kind() {
	case reflect.Invalid:
		absent = true
	case reflect.Map:
		absent = key == nil || !runtime.In(key, x[0])
	case reflect.Slice:
		i := runtime.ToInt(key)
		absent = i >= from.Len() || i < -from.Len()
	default:
		absent = o.Missing != nil && o.Missing(x[2], x[0], key.(string))
	}
	if absent {
		return nil, nil //nolint:nilnil // nil represents an absent value
	}
	return runtime.Fetch(x[0], key), nil
}

// requireMeasured makes the reads of [Options.Measured] fail for an absent value.
// It must follow the walk of [missing], which finds the reads with a default.
func (o Options) requireMeasured(g *guard) visitFunc {
	return func(slot *ast.Node) {
		for _, part := range skippable(*slot) {
			ast.Walk(&part, visitFunc(func(n *ast.Node) { delete(g.needed, *n) }))
		}

		node, ok := (*slot).(*ast.MemberNode)
		read, isBare := g.bare[*slot]
		if !ok || !isBare || o.Measured == nil || read != "" && g.guarded[read] {
			return
		}

		field, _ := node.Property.(*ast.StringNode)
		if o.Measured(node.Node.Type(), cmp.Or(field, &ast.StringNode{}).Value) {
			name := measuredName + node.Type().Kind().String()
			*slot = call(name, node, node.Node, node.Property, &ast.IdentifierNode{Value: "$env"})
			(*slot).SetNature(*node.Nature())
			g.needed[*slot] = cmp.Or(field, &ast.StringNode{}).Value
		}
	}
}

// skippable returns the parts of a node that an evaluation may skip.
func skippable(n ast.Node) []ast.Node {
	switch node := n.(type) {
	case *ast.BinaryNode:
		if slices.Contains([]string{"&&", "and", "||", "or", "??"}, node.Operator) {
			return []ast.Node{node.Right}
		}
	case *ast.ConditionalNode:
		return []ast.Node{node.Exp1, node.Exp2}
	case *ast.PredicateNode:
		return []ast.Node{node.Node}
	}
	return nil
}

// measured is like [Options.lookup], but fails for an absent value.
func (o Options) measured(x ...any) (any, error) {
	value, err := o.lookup(x...)
	if value == nil {
		evaluatorOf(x[2]).Unmeasured[fmt.Sprint(x[1])] = true
		return nil, fmt.Errorf("%v %w", x[1], ErrUnmeasured)
	}
	return value, err
}

func is[T ast.Node](n ast.Node) bool {
	_, ok := n.(T)
	return ok
}

func isNil(n ast.Node) bool { return is[*ast.NilNode](n) }

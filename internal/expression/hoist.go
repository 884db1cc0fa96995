package expression

// This file keeps the results of loops from one evaluation to the next; see
// [Options.Inner].

import (
	"maps"
	"slices"

	"github.com/expr-lang/expr"
	"github.com/expr-lang/expr/ast"
)

const (
	isKeptName = "·isKept"
	keptName   = "·kept"
	keepName   = "·keep"
)

// A lifetime says how long a value stays the same. A higher one is shorter.
type lifetime uint8

const (
	perEvaluator  lifetime = iota
	perOuter               // until [Evaluator.OuterChanged]
	perEvaluation          // or less, inside a loop
)

// A site identifies a part of a program whose result is kept.
type site struct{ lifetime lifetime }

// OuterChanged discards the kept results that depend on [Options.Outer].
func (e *Evaluator) OuterChanged() {
	stale := func(s *site, _ any) bool { return s.lifetime == perOuter }
	maps.DeleteFunc(e.kept, stale)
	maps.DeleteFunc(e.shelved, stale)
}

// Swap changes between two sets of kept results. Call it whenever the variables
// that are neither Inner nor Outer change from one of two states to the other.
func (e *Evaluator) Swap() {
	if e.shelved == nil {
		e.shelved = map[*site]any{}
	}
	e.kept, e.shelved = e.shelved, e.kept
}

// hoistFunctions declares the functions that [hoist] adds. Their arguments are
// the environment and a site.
func hoistFunctions() []expr.Option {
	isKept := func(a ...any) (any, error) {
		_, found := evaluatorOf(a[0]).kept[a[1].(*site)]
		return found, nil
	}
	kept := func(a ...any) (any, error) { return evaluatorOf(a[0]).kept[a[1].(*site)], nil }
	keep := func(a ...any) (any, error) {
		// In the other modes, the result may hide an error that the next
		// evaluation has to report.
		if e := evaluatorOf(a[0]); e.mode == asChecked {
			e.kept[a[1].(*site)] = a[2]
		}
		return a[2], nil
	}

	return []expr.Option{
		expr.Function(isKeptName, isKept, (func(any, any) bool)(nil)),
		expr.Function(keptName, kept, (func(any, any) any)(nil)),
		expr.Function(keepName, keep, (func(any, any, any) any)(nil)),
	}
}

// A usage says what a node's value depends on, and whether it is worth keeping.
type usage struct {
	variables lifetime // the shortest among the variables that it reads
	element   int      // the depth of the outermost enclosing loop whose element it reads, or 0
	loops     bool     // it runs a loop whose result is not kept yet
	jumps     bool     // it has a ?. that jumps to the end of an enclosing chain
}

func (u usage) lifetime() lifetime {
	if u.element > 0 {
		return perEvaluation
	}
	return u.variables
}

func (u usage) with(other usage) usage {
	u.variables = max(u.variables, other.variables)
	u.jumps = u.jumps || other.jumps
	if u.element == 0 || other.element > 0 && other.element < u.element {
		u.element = other.element
	}
	return u
}

// hoist is a visitor that keeps each part of an expression that has a loop, and
// that lasts longer than the node around it. A part still runs first where it
// is written, so a condition that guards it has its effect.
type hoist struct {
	outer, inner string

	root  *ast.Node        // the last slot that the walk has reached
	lets  map[string]usage // the variables in scope
	depth int              // the number of enclosing loops
	added map[ast.Node]lifetime
}

func newHoist(opts Options) *hoist {
	return &hoist{outer: opts.Outer, inner: opts.Inner, lets: map[string]usage{}, added: map[ast.Node]lifetime{}}
}

// Visit implements [ast.Visitor]. Scopes need a walk from the top, so it only
// notes the root for [hoist.trigger].
func (h *hoist) Visit(slot *ast.Node) { h.root = slot }

// trigger returns a visitor that rewrites the tree. It must run after h.
func (h *hoist) trigger() ast.Visitor {
	return visitFunc(func(slot *ast.Node) {
		if slot == h.root && h.inner != "" {
			h.rewrite(*slot)
		}
	})
}

// rewrite hoists parts of a node, and returns the node's own usage.
func (h *hoist) rewrite(node ast.Node) usage {
	if lifetime, ok := h.added[node]; ok { // other visitors share subtrees
		return usage{variables: lifetime}
	}

	slots, known := operands(node)
	if !known {
		return usage{variables: perEvaluation}
	}
	parts := h.rewriteAll(node, slots)

	whole := h.own(node)
	for _, part := range parts {
		whole = whole.with(part)
	}
	if is[*ast.PredicateNode](node) && whole.element == h.depth+1 {
		whole.element = 0
	}
	if is[*ast.ChainNode](node) {
		whole.jumps = false
	}

	whole.loops = isLoop(node)
	for k, part := range parts {
		if part.loops && part.lifetime() < whole.lifetime() && !part.jumps && isValue(*slots[k]) {
			h.keep(slots[k], part.lifetime())
		} else if part.loops {
			whole.loops = true
		}
	}
	return whole
}

// rewriteAll rewrites a node's operands, each in its scope.
func (h *hoist) rewriteAll(node ast.Node, slots []*ast.Node) []usage {
	switch n := node.(type) {
	case *ast.PredicateNode:
		h.depth++
		defer func() { h.depth-- }()
	case *ast.VariableDeclaratorNode:
		value := h.rewrite(n.Value)
		h.lets[n.Name] = usage{variables: value.variables, element: value.element}
		defer delete(h.lets, n.Name) // expr lets no variable hide another
		return []usage{value, h.rewrite(n.Expr)}
	}

	parts := make([]usage, len(slots))
	for k, slot := range slots {
		parts[k] = h.rewrite(*slot)
	}
	return parts
}

// own returns what a node reads, apart from its operands.
func (h *hoist) own(node ast.Node) usage {
	switch n := node.(type) {
	case *ast.MemberNode:
		return usage{jumps: n.Optional}
	case *ast.PointerNode:
		return usage{element: h.depth}
	case *ast.IdentifierNode:
		switch n.Value {
		case stepName: // every element must count its step
			return usage{element: h.depth}
		case h.inner:
			return usage{variables: perEvaluation}
		case h.outer:
			return usage{variables: perOuter}
		}
		return h.lets[n.Value]
	}
	return usage{}
}

// keep makes the node in a slot run once in its lifetime.
func (h *hoist) keep(slot *ast.Node, lasts lifetime) {
	node := *slot
	key := &site{lifetime: lasts}
	atSite := func(name string, rest ...ast.Node) ast.Node {
		arguments := []ast.Node{&ast.IdentifierNode{Value: "$env"}, &ast.ConstantNode{Value: key}}
		return call(name, node, append(arguments, rest...)...)
	}

	ast.Patch(slot, &ast.ConditionalNode{
		Cond: atSite(isKeptName), Exp1: atSite(keptName), Exp2: atSite(keepName, node),
	})
	h.added[*slot] = lasts
}

// isLoop reports whether a node's time may grow with the length of a list.
func isLoop(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.PredicateNode:
		return true
	case *ast.BuiltinNode:
		return len(n.Arguments) == 1 && slices.Contains([]string{"count", "max", "mean", "median", "min"}, n.Name)
	case *ast.CallNode:
		return path(n.Callee) == "·sum"
	}
	return false
}

// isValue reports whether a node can be the argument of a call.
func isValue(node ast.Node) bool { return !is[*ast.PredicateNode](node) && !is[*ast.PairNode](node) }

// operands returns the slots of a node's children. It reports false for syntax
// that it does not know.
func operands(node ast.Node) (slots []*ast.Node, known bool) {
	var list []ast.Node
	switch n := node.(type) {
	case *ast.NilNode, *ast.IdentifierNode, *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode, *ast.StringNode,
		*ast.ConstantNode, *ast.PointerNode:
	case *ast.UnaryNode:
		slots = []*ast.Node{&n.Node}
	case *ast.ChainNode:
		slots = []*ast.Node{&n.Node}
	case *ast.PredicateNode:
		slots = []*ast.Node{&n.Node}
	case *ast.BinaryNode:
		slots = []*ast.Node{&n.Left, &n.Right}
	case *ast.MemberNode:
		slots = []*ast.Node{&n.Node, &n.Property}
	case *ast.PairNode:
		slots = []*ast.Node{&n.Key, &n.Value}
	case *ast.VariableDeclaratorNode:
		slots = []*ast.Node{&n.Value, &n.Expr}
	case *ast.ConditionalNode:
		slots = []*ast.Node{&n.Cond, &n.Exp1, &n.Exp2}
	case *ast.SliceNode:
		slots = slices.DeleteFunc([]*ast.Node{&n.Node, &n.From, &n.To}, func(s *ast.Node) bool { return *s == nil })
	case *ast.CallNode:
		slots = []*ast.Node{&n.Callee}
		list = n.Arguments
	case *ast.BuiltinNode:
		list = n.Arguments
	case *ast.SequenceNode:
		list = n.Nodes
	case *ast.ArrayNode:
		list = n.Nodes
	case *ast.MapNode:
		list = n.Pairs
	default:
		return nil, false
	}

	for k := range list {
		slots = append(slots, &list[k])
	}
	return slots, true
}

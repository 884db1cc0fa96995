package expression

import (
	"math"
	"slices"

	"github.com/expr-lang/expr/ast"
)

// noteThreshold records the number in a comparison such as partition.rate > 10.
func (g *guard) noteThreshold(n *ast.BinaryNode) {
	if !slices.Contains([]string{"<", "<=", ">", ">=", "==", "!="}, n.Operator) {
		return
	}

	// In a < b < 10, one read of b takes part in two comparisons. So a value on
	// the right side never has thresholds.
	g.thresholds[path(n.Right)] = []float64{math.NaN()}

	of := path(n.Left)
	switch number := n.Right.(type) {
	case *ast.IntegerNode:
		g.thresholds[of] = append(g.thresholds[of], float64(number.Value))
	case *ast.FloatNode:
		g.thresholds[of] = append(g.thresholds[of], number.Value)
	}
}

// Thresholds returns the numbers with which the expression compares a value. It
// returns nil if the expression also uses the value in another way. Otherwise,
// all values between two neighbouring thresholds give one result. The caller
// must not modify the list.
func (p *Program) Thresholds(path string) []float64 {
	thresholds := p.thresholds[path]
	if len(thresholds) != p.reads[path] || slices.ContainsFunc(thresholds, math.IsNaN) || p.usesWhole(path) {
		return nil
	}
	return thresholds
}

package expression

import (
	"sync"

	"github.com/expr-lang/expr/ast"
)

// forecastAfter is the work from which the evaluations so far stand for the
// rest. It takes about a second.
const forecastAfter = 10_000_000

// maxWork caps the work of a step, as a long condition mostly ends early.
const maxWork = 8

// workOf estimates the time of one step of a loop by the operations in its
// body. A nested loop counts its own steps.
func workOf(body ast.Node) int { return min(max(1, operations(body)), maxWork) }

func operations(node ast.Node) int {
	children, _ := operands(node)
	if len(children) == 0 || is[*ast.PredicateNode](node) {
		return 0
	}
	count := 1
	for _, child := range children {
		count += operations(*child)
	}
	return count
}

// A forecast tells early whether a series of evaluations will exceed the
// budget. It leaves out the first, whose loops may run only once. The zero value
// never tells.
type forecast struct {
	total  func() int64 // the number of evaluations in the series
	done   int64
	budget int64 // what was left after the first evaluation
	work   int64 // of the steps since then; see [workOf]
}

// Expect announces a series of similar evaluations. Once they have taken about
// a second, they fail with [ErrBudget] if the whole series would exceed the
// budget at that rate. Only then is total called for their number.
func (e *Evaluator) Expect(total func() int64) {
	e.forecast = forecast{total: sync.OnceValue(total)}
}

// exceeds counts an evaluation that is about to start with the given steps
// left, and reports whether the series is bound to exceed the budget.
func (f *forecast) exceeds(left int64) bool {
	done := f.done
	f.done++

	if done <= 1 {
		f.budget, f.work = left, 0
	}
	if f.total == nil || f.work < forecastAfter {
		return false
	}
	return float64(f.budget-left)/float64(done-1)*float64(f.total()-1) > float64(f.budget)
}

package bench

import (
	"slices"
	"strings"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/group/diagnose"
)

// missingInputs collects the inputs that strategies read but workloads lack.
type missingInputs []lack

// A lack lists the workloads in which a strategy misses the same inputs.
type lack struct {
	strategy          string
	inputs, workloads []string
}

// add adds a result. Results arrive grouped by workload.
func (m *missingInputs) add(r *bench.Result) {
	if len(r.MissingInputs) == 0 {
		return
	}
	for i := range *m {
		l := &(*m)[i]
		if l.strategy == r.Strategy && slices.Equal(l.inputs, r.MissingInputs) {
			l.workloads = slices.Compact(append(l.workloads, r.Workload))
			return
		}
	}
	*m = append(*m, lack{r.Strategy, r.MissingInputs, []string{r.Workload}})
}

func (m *missingInputs) notes() (list []string) {
	advice := "Generated workloads take --label and --racks. Other inputs need a scenario or a trace."
	for _, l := range *m {
		if slices.ContainsFunc(l.inputs, isUndeclared) {
			advice = "A live group measures no undeclared signal either; " + diagnose.DeclareAdvice + "."
		}
		where := "in " + l.workloads[0]
		if n := len(l.workloads) - 1; n > 0 {
			where += " and " + output.Count(n, "other workload")
		}
		list = append(list, source.MissingNote(l.strategy, where, l.inputs))
	}
	if list != nil {
		list = append(list, advice)
	}
	return list
}

func isUndeclared(input string) bool { return strings.HasPrefix(input, diagnose.UndeclaredPrefix) }

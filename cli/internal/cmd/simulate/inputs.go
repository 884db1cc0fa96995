package simulate

import (
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/group/policy"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/simulation"
)

// noteMissing warns of inputs that a strategy reads but no step provides. It
// also names the strategy's hooks, which a simulation never calls.
func (r *runner) noteMissing(s *source.Case, c candidate, steps []simulation.Step) {
	r.note(s.Unmeasured(c.spec, c.assignor, steps))
	names := slices.DeleteFunc(policy.Reads(c.assignor), func(name string) bool {
		return workload.IsSignal(strings.TrimPrefix(name, "signal ")) || // s.Unmeasured above covers load signals
			slices.ContainsFunc(steps, func(step simulation.Step) bool {
				return len(step.Group.Members) > 0 && policy.Has(step.Group, name)
			})
	})
	if names = append(names, policy.Hooks(c.assignor)...); len(names) > 0 {
		r.note(output.Clean("Strategy " + c.spec + " uses what is missing here: " + strings.Join(names, ", ") + "."))
	}
}

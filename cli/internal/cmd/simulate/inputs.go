package simulate

import (
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/simulation"
)

// noteMissing warns of inputs that a strategy reads but no step provides.
func (r *runner) noteMissing(s *source.Case, c candidate, steps []simulation.Step) {
	for _, note := range s.Missing(c.spec, c.assignor, steps) {
		r.note(note)
	}
}

package simulate

import (
	"context"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/simulation"
)

// noteMissing warns of inputs that a strategy reads but does not get, and
// returns their names.
func (r *runner) noteMissing(ctx context.Context, s *source.Case, c candidate, steps []simulation.Step) []string {
	names, notes := s.Missing(ctx, c.spec, c.assignor, steps)
	for _, note := range notes {
		r.note(note)
	}
	if len(names) > 0 && len(s.Scenario.Assertions) > 0 && r.say == nil {
		// A pipeline may discard the tables, and the notes below them.
		r.warn(source.Prefix(s.Name) + output.Clean("assertions on "+c.spec+" are checked without "+
			strings.Join(names, ", ")))
	}
	return names
}

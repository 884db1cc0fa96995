package source

import (
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/group/diagnose"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Missing returns notes on the inputs that an assignor reads but no step has,
// and on those that only stand in for a real group's.
func (s *Case) Missing(spec string, a strategy.Assignor, steps []simulation.Step) []string {
	groups := make([]*strategy.Group, len(steps))
	for i := range steps {
		groups[i] = steps[i].Group
	}
	names := diagnose.Absent(diagnose.Reads(a), groups...)
	notes := s.unlikeLeader(spec, a, steps)
	if note := s.unmeasured(spec, a, steps); note != "" {
		notes = append(notes, note)
		names = slices.DeleteFunc(names, func(name string) bool {
			return workload.IsSignal(strings.TrimPrefix(name, "signal "))
		})
	}
	if len(names) == 0 {
		return notes
	}
	note := MissingNote(spec, "here", names)
	if slices.Contains(names, "signal "+strategy.SignalLoadBacklog) {
		note += " Without a backlog, no member counts as being behind, however high its utilisation."
	}
	return append(notes, note)
}

// MissingNote says that a strategy reads inputs that are missing somewhere.
func MissingNote(spec, where string, names []string) string {
	return output.Clean("Strategy " + spec + " uses what is missing " + where + ": " + strings.Join(names, ", ") + ".")
}

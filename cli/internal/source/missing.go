package source

import (
	"context"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/group/diagnose"
	"github.com/assignkit/assignkit/internal/group/preview"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Missing returns the names of the inputs that an assignor reads but gets in no
// step. The notes also cover inputs that only stand in for a real group's.
func (s *Case) Missing(
	ctx context.Context, spec string, a strategy.Assignor, steps []simulation.Step,
) (names, notes []string) {
	groups := make([]*strategy.Group, len(steps))
	for i := range steps {
		groups[i] = steps[i].Group
	}
	notes = s.unlikeLeader(ctx, spec, a, steps)
	for _, signal := range preview.Undeclared(ctx, a, groups...) {
		names = append(names, diagnose.UndeclaredPrefix+signal)
		notes = append(notes, output.Clean("Strategy "+spec+" reads the signal "+signal+
			", and gets it neither here nor in a live group; "+diagnose.DeclareAdvice+"."))
	}
	absent := diagnose.Absent(diagnose.Reads(a), groups...)
	if note := s.unmeasured(spec, a, steps); note != "" {
		names, notes = append(names, "measured load"), append(notes, note)
		absent = slices.DeleteFunc(absent, func(name string) bool {
			return workload.IsSignal(strings.TrimPrefix(name, "signal "))
		})
	}
	const lag = "signal " + strategy.SignalLag
	getsLag := slices.Contains(diagnose.Reads(a), lag) && !slices.Contains(absent, lag)
	if getsLag && s.Origin != nil && s.Origin.unknownLags > 0 {
		absent = append(absent, "the lag of "+output.Count(s.Origin.unknownLags, "partition"))
	}
	if len(absent) == 0 {
		return names, notes
	}
	note := MissingNote(spec, "here", absent)
	if slices.Contains(absent, "signal "+strategy.SignalLoadBacklog) {
		note += " Without a backlog, no member counts as being behind, however high its utilisation."
	}
	return append(names, absent...), append(notes, note)
}

// MissingNote says that a strategy reads inputs that are missing somewhere.
func MissingNote(spec, where string, names []string) string {
	return output.Clean("Strategy " + spec + " uses what is missing " + where + ": " + strings.Join(names, ", ") + ".")
}

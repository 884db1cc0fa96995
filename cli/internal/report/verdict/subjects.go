package verdict

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/sticky"
)

// Subjects decides about an assertion that has nothing to check in one of several
// inputs. That is only a note, unless no input has its subject. The zero value knows no
// other input.
type Subjects struct {
	Shared []*simulation.Assertion        // those that apply to all inputs
	Inputs iter.Seq[*simulation.Scenario] // nil if there is only one

	found map[*simulation.Assertion]bool
}

// Excuse turns the vacuous failures of one input into notes, if another input has
// their subject.
func (s *Subjects) Excuse(
	ctx context.Context, assertions []*simulation.Assertion, failures []simulation.Failure,
) (rest []simulation.Failure, notes []string) {
	rest = slices.DeleteFunc(failures, func(f simulation.Failure) bool {
		excused := f.Vacuous && s.exists(ctx, assertions[f.Assertion])
		if excused {
			notes = append(notes, fmt.Sprintf("assertion %s: %s", f.Source, f.Problem))
		}
		return excused
	})
	slices.Sort(notes)
	return rest, slices.Compact(notes)
}

// exists reports whether any input has the assertion's subject. Results are printed
// as they come, so it looks ahead with a run of its own.
func (s *Subjects) exists(ctx context.Context, a *simulation.Assertion) bool {
	found, known := s.found[a]
	if known || s.Inputs == nil || !slices.Contains(s.Shared, a) {
		return found
	}
	for scenario := range s.Inputs {
		found = hasSubject(ctx, scenario, a)
		if found {
			break
		}
	}
	if s.found == nil {
		s.found = map[*simulation.Assertion]bool{}
	}
	s.found[a] = found
	return found
}

// hasSubject leaves errors to the input's real run.
func hasSubject(ctx context.Context, scenario *simulation.Scenario, a *simulation.Assertion) bool {
	r, err := simulation.Run(ctx, scenario, "sticky", sticky.Assignor{})
	if err != nil || !hasPartitions(r) {
		return false
	}
	failures, _, err := simulation.Assert(ctx, r, []*simulation.Assertion{a})
	return err == nil && !slices.ContainsFunc(failures, func(f simulation.Failure) bool { return f.Vacuous })
}

func hasPartitions(r *simulation.Result) bool {
	return slices.ContainsFunc(r.Steps, func(s simulation.Step) bool { return s.Metrics.Partitions > 0 })
}

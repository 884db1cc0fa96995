package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// PlayBack is like [Run], but replays recorded assignments instead of calling
// an assignor. Use it to compare a real group with a simulated strategy. The
// name identifies the recording in the result and in errors. rounds[i] holds
// the assignments of step i, and must not be empty.
//
// PlayBack tolerates rule violations that occur in real groups. For example, a
// member may have lost partitions, a withheld partition may still be unassigned
// at the next event, or partitions may be missing. It returns a [*RunError] if
// an assignment names an unknown member, topic or partition, or lists a
// partition twice.
func PlayBack(ctx context.Context, s *Scenario, name string, rounds [][]strategy.Assignment) (*Result, error) {
	r := &runner{played: true, recorded: rounds}
	return r.run(ctx, s, name)
}

// playBack applies the recorded assignments of a step.
func (r *runner) playBack(step *Step) error {
	stepNumber := len(r.result.Steps)
	if stepNumber >= len(r.recorded) || len(r.recorded[stepNumber]) == 0 {
		return errors.New("no assignment is recorded")
	}

	for i := range r.recorded[stepNumber] {
		// Copy the assignment, because r.round may replace its Members.
		assignment := r.recorded[stepNumber][i]
		r.state.generation++
		table, err := strategy.Tabulate(r.state.group())
		if err != nil {
			return err
		}

		if err := checkRecorded(table, &assignment); err != nil {
			return fmt.Errorf("round %d: %w", i+1, err)
		}
		err = r.round(step, table, &assignment, nil)
		if err != nil {
			return err
		}
	}
	return nil
}

// checkRecorded validates an assignment, but ignores the violations that occur
// in real groups.
func checkRecorded(table *strategy.Table, assignment *strategy.Assignment) error {
	var invalid *strategy.InvalidError
	err := table.Validate(assignment, strategy.ProtocolCooperative)
	if !errors.As(err, &invalid) {
		return err
	}

	// Every broken rule is listed, however many violations there are.
	invalid.Violations = slices.DeleteFunc(invalid.Violations, func(v strategy.Violation) bool {
		switch v.Rule {
		case strategy.RuleOwned, strategy.RuleReason, strategy.RuleComplete, strategy.RuleOrder:
			return true
		}
		return false
	})
	if len(invalid.Violations) == 0 {
		return nil
	}

	// The violations that More counts may all be tolerated ones.
	invalid.More = 0
	return invalid
}

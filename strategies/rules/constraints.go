package rules

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"

	"github.com/assignkit/assignkit/internal/balance/weighted"
	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/strategy"
)

var (
	_ strategy.Constrainer = (*Assignor)(nil)
	_ strategy.Constrainer = (*File)(nil)
)

// Constraints evaluates the rules eligible, together and limit; see
// [strategy.Constrainer]. If a rule fails for a member or partition,
// Constraints logs a warning and allows nothing new there. The rest of the
// group is not affected.
//
//   - If eligible fails, the member is eligible for the partition only if it
//     already owns it.
//   - If limit fails, the member's limit is the number of partitions that it
//     owns.
//   - If together fails, the partition stays with its owner.
//
// A misleading comparison, such as "8Gi" >= "16Gi", only causes a warning, and
// the rule applies as written.
func (a *Assignor) Constraints(ctx context.Context, table *strategy.Table) (strategy.Constraints, error) {
	return a.constraints(ctx, table, a, true)
}

// constraints evaluates the constraints for called, which is a or its [File].
func (a *Assignor) constraints(
	ctx context.Context, table *strategy.Table, called strategy.Constrainer, lenient bool,
) (strategy.Constraints, error) {
	evaluation := newRun(ctx, a, table)
	defer evaluation.evaluator.Close()
	evaluation.lenient = lenient
	problem, err := evaluation.problem(evaluation.eligibility, evaluation.units, evaluation.limits)
	if err != nil {
		return strategy.Constraints{}, err
	}

	if bulk := call.From(ctx).Eligibility; bulk != nil && bulk.Of == called {
		bulk.Known = true
		bulk.Rows = problem.Eligible
	}

	constraints := strategy.Constraints(problem.Constraints())
	if a.eligible != nil && constraints.Eligible == nil {
		// A rule that excludes nobody in this group still counts as stated.
		constraints.Eligible = func(int, int) bool { return true }
	}
	return constraints, nil
}

// Constraints reloads the file if it has changed, and calls
// [Assignor.Constraints].
func (f *File) Constraints(ctx context.Context, t *strategy.Table) (strategy.Constraints, error) {
	judged := call.From(ctx).Judged == filePolicy{f} // an edit whose rule fails must be rejected
	return f.rulesFor(ctx).constraints(ctx, t, f, !judged)
}

// constraintFailed returns the error of a constraint's rule. In a lenient run,
// it logs the error and returns nil.
//
// Every run but the dry run of an edit is lenient with a missing signal. One new
// member may lack it, and a fallback would then drop the other rules for the
// whole group.
func (r *run) constraintFailed(err error) error {
	lenient := r.lenient || errors.Is(err, expression.ErrUnmeasured) && call.From(r.ctx).Judged == nil
	if !lenient || r.ctx.Err() != nil {
		return err
	}
	r.reports.once("constraint", "evaluating a constraint failed; allowing no new owner where it fails",
		slog.Any("error", err))
	return nil
}

// misread returns the error of a rule that makes a misleading comparison. A
// lenient run logs it and returns nil. All members may share a label, so
// allowing no new owner could leave a whole group unread after a deploy.
func (r *run) misread(err error) error {
	if !r.lenient {
		return err
	}
	r.reports.once("misread", "a constraint compares values in a misleading way; applying it as written",
		slog.Any("error", err))
	return nil
}

// isAssignable reports whether any subscriber is eligible for partition i. Other
// rules may fail for what the rule eligible excludes.
func (r *run) isAssignable(i int32) bool { return len(r.candidates()[i]) > 0 }

// isCandidate reports whether member m is eligible for any partition.
func (r *run) isCandidate(m int) bool {
	return slices.ContainsFunc(r.candidates(), func(members []int32) bool {
		_, found := slices.BinarySearch(members, int32(m))
		return found
	})
}

// limits evaluates the limit rule.
func (r *run) limits(problem *weighted.Problem) error {
	if r.limit == nil {
		return nil
	}

	problem.Limits = make([]int32, problem.Members)
	for member := range problem.Limits {
		limit, err := r.ofMember(r.limit, member)
		if err != nil {
			// A lenient run goes on, and lets the member have as many
			// partitions as it has now.
			limit = float64(strategy.Count(r.table.Group.Members[member].Owned))
			err = r.constraintFailed(err)
		}
		if err != nil {
			return err
		}
		problem.Limits[member] = int32(min(limit, math.MaxInt32))
	}
	return nil
}

// units evaluates the "together" rule, and numbers its distinct values in order
// of first appearance.
func (r *run) units(problem *weighted.Problem) error {
	if r.together == nil {
		return nil
	}

	problem.Together = slices.Repeat([]int32{weighted.None}, r.table.Len())
	unitOf := map[string]int32{}
	pinned := map[int]bool{} // the partitions for which the rule failed
	for _, class := range r.eachClass(r.together) {
		class = slices.DeleteFunc(class, func(i int32) bool { return !r.isAssignable(i) })
		if len(class) == 0 {
			continue
		}

		key, err := r.evaluator.Key(r.together, &r.onPartition)
		if err != nil {
			// In a lenient run, these partitions stay with their owners.
			for _, i := range class {
				pinned[int(i)] = true
			}
			if err := r.constraintFailed(r.partitionError(err)); err != nil {
				return err
			}
			continue
		}

		unitNumber, known := unitOf[key]
		if !known {
			unitNumber = int32(len(unitOf))
			unitOf[key] = unitNumber
		}
		for _, i := range class {
			problem.Together[i] = unitNumber
		}
	}

	if len(pinned) > 0 {
		problem.Constrain(weighted.Constraints{Eligible: func(m, i int) bool {
			return problem.Allows(m, i) && (!pinned[i] || r.table.Keeper(i) == m)
		}})
	}
	return nil
}

// A verdict is the result of the rule eligible.
type verdict uint8

const (
	verdictPending verdict = iota
	verdictYes
	verdictNo
	verdictFailed
)

// verdictFor evaluates the rule eligible for member m and the current partition.
func (r *run) verdictFor(m int32) (verdict, error) {
	r.setMember(r.eligible, int(m))
	eligible, err := r.evaluator.Bool(r.eligible, &r.onPair)
	switch {
	case err != nil:
		err = r.constraintFailed(r.pairError(err))
		return verdictFailed, err
	case eligible:
		return verdictYes, nil
	}
	return verdictNo, nil
}

// eligibility evaluates the "eligible" rule. It leaves problem.Eligible nil if
// the rule excludes nothing.
func (r *run) eligibility(problem *weighted.Problem) error {
	if r.eligible == nil {
		return nil
	}

	// The solver takes one row for each partition, with one bit for each
	// member.
	words := problem.Words()
	rows := make([]uint64, r.table.Len()*words)
	kinds, count := r.kinds(r.eligible)
	results := make([]verdict, count) // one per set of equivalent members
	row := make([]uint64, words)
	allEligible := true
	for topic, class := range r.eachClass(r.eligible) {
		// Build the class's row, evaluating the rule once for each kind of
		// member.
		clear(results)
		clear(row)
		for _, member := range r.table.Subscribers(topic) {
			result := &results[kinds[member]]
			if *result == verdictPending {
				v, err := r.verdictFor(member)
				if err != nil {
					return err
				}
				*result = v
			}
			if *result == verdictYes {
				setBit(row, uint(member))
			} else {
				allEligible = false
			}
		}

		// Where the rule failed in a lenient run, the owner may keep its
		// partition.
		for _, i := range class {
			partitionRow := rows[int(i)*words:]
			copy(partitionRow, row)
			if owner := r.table.Keeper(int(i)); owner >= 0 && results[kinds[owner]] == verdictFailed {
				setBit(partitionRow, uint(owner))
			}
		}
	}

	if !allEligible {
		problem.Eligible = rows
	}
	return nil
}

// setBit marks a member as eligible in a row of [weighted.Problem.Eligible].
func setBit(row []uint64, member uint) { row[member/64] |= 1 << (member % 64) }

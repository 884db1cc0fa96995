package rules

import (
	"context"
	"log/slog"
	"math"
	"slices"

	"github.com/assignkit/assignkit/internal/balance/weighted"
	"github.com/assignkit/assignkit/internal/optional"
	"github.com/assignkit/assignkit/strategy"
)

var (
	_ strategy.Constrainer = (*Assignor)(nil)
	_ strategy.Constrainer = (*File)(nil)
)

// Constraints evaluates the rules eligible, together and limit; see
// [strategy.Constrainer]. Where one of them fails, it logs a warning and allows
// nothing new: a member is eligible only for what it owns, its limit is its
// partition count, and a partition stays with its owner. The rest of the group
// is not affected.
func (a *Assignor) Constraints(ctx context.Context, t *strategy.Table) (strategy.Constraints, error) {
	r := newRun(ctx, a, t)
	defer r.e.Close()
	r.lenient = true
	p, err := r.problem(r.eligibility, r.units, r.limits)
	if err != nil {
		return strategy.Constraints{}, err
	}
	c := strategy.Constraints(p.Constraints())
	// A rule that excludes nobody in this group still counts as stated.
	if a.eligible != nil || len(r.pinned) > 0 {
		c.Eligible = func(m, i int) bool { return p.Allows(m, i) && (!r.pinned[int32(i)] || t.Keeper(i) == m) }
	}
	return c, nil
}

// Constraints reloads the file if it has changed, and calls
// [Assignor.Constraints].
func (f *File) Constraints(ctx context.Context, t *strategy.Table) (strategy.Constraints, error) {
	return f.rulesFor(ctx).Constraints(ctx, t)
}

var (
	_ optional.ConstraintKeeper = (*Assignor)(nil)
	_ optional.ConstraintKeeper = (*File)(nil)
)

// KeepsConstraints saves [strategy.Fallback] from evaluating the rules again to
// check an assignment.
func (*Assignor) KeepsConstraints() {}

// KeepsConstraints is like [Assignor.KeepsConstraints].
func (*File) KeepsConstraints() {}

// constraintFailed returns the error of a constraint's rule. In a lenient run,
// it logs the error and returns nil.
func (r *run) constraintFailed(err error) error {
	if !r.lenient || r.ctx.Err() != nil {
		return err
	}
	r.reports.once("constraint", "evaluating a constraint failed; allowing no new owner where it fails",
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
func (r *run) limits(p *weighted.Problem) error {
	if r.limit == nil {
		return nil
	}
	p.Limits = make([]int32, p.Members)
	for m := range p.Limits {
		x, err := r.ofMember(r.limit, m)
		if err != nil {
			x = float64(strategy.Count(r.t.Group.Members[m].Owned))
			err = r.constraintFailed(err)
		}
		if err != nil {
			return err
		}
		p.Limits[m] = int32(min(x, math.MaxInt32))
	}
	return nil
}

// units evaluates the "together" rule, and numbers its distinct values in order
// of first appearance.
func (r *run) units(p *weighted.Problem) error {
	if r.together == nil {
		return nil
	}
	p.Together = slices.Repeat([]int32{weighted.None}, r.t.Len())
	number := map[string]int32{}
	for topic := range r.t.Group.Topics {
		err := r.each(r.together, topic, func(class []int32) error {
			class = slices.DeleteFunc(class, func(i int32) bool { return !r.isAssignable(i) })
			if len(class) == 0 {
				return nil
			}
			key, err := r.e.Key(r.together, &r.onPartition)
			if err != nil {
				for _, i := range class {
					r.pinned[i] = true
				}
				return r.constraintFailed(r.about(err, false, true))
			}
			n, known := number[key]
			if !known {
				n = int32(len(number))
				number[key] = n
			}
			for _, i := range class {
				p.Together[i] = n
			}
			return nil
		})
		if err != nil {
			return err
		}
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
	r.member.set(&r.t.Group.Members[m])
	eligible, err := r.e.Bool(r.eligible, &r.onPair)
	switch {
	case err != nil:
		return verdictFailed, r.constraintFailed(r.about(err, true, true))
	case eligible:
		return verdictYes, nil
	}
	return verdictNo, nil
}

// eligibility evaluates the "eligible" rule. It leaves p.Eligible nil if the
// rule excludes nothing.
func (r *run) eligibility(p *weighted.Problem) error {
	if r.eligible == nil {
		return nil
	}
	words := p.Words()
	rows := make([]uint64, r.t.Len()*words)
	kinds, count := r.kinds(r.eligible)
	results := make([]verdict, count) // one per set of equivalent members
	row := make([]uint64, words)
	everything := true
	for topic := range r.t.Group.Topics {
		readers := r.t.Subscribers(topic)
		err := r.each(r.eligible, topic, func(class []int32) error {
			clear(results)
			clear(row)
			for _, m := range readers {
				result := &results[kinds[m]]
				if *result == verdictPending {
					v, err := r.verdictFor(m)
					if err != nil {
						return err
					}
					*result = v
				}
				if *result == verdictYes {
					row[m>>6] |= 1 << (m & 63)
				} else {
					everything = false
				}
			}
			for _, i := range class {
				copy(rows[int(i)*words:], row)
				if m := r.t.Keeper(int(i)); m >= 0 && results[kinds[m]] == verdictFailed {
					rows[int(i)*words+m>>6] |= 1 << (m & 63)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	if !everything {
		p.Eligible = rows
	}
	return nil
}

package weighted

import (
	"cmp"
	"context"
	"slices"
)

// maxTrims bounds the repetitions of a solve that is short of room. An item needs
// one for each distinct set of members that may own only a part of it.
const maxTrims = 4

// solveTrimmed solves a problem. It then leaves out the partitions that keep
// unassigned items from further members, and solves again.
//
// A partition that nobody may own is not part of its item. So the first member
// to subscribe to a new topic becomes the only one that may own the items. What
// exceeds its limit would go unread, although the others have read it so far.
func solveTrimmed(ctx context.Context, problem *Problem, options Options) (Result, error) {
	options.Trim = false
	for trims := 0; ; trims++ {
		result, err := Solve(ctx, problem, options)
		scarce := problem.scarcePartitions(&result)
		if len(scarce) == 0 || trims == maxTrims {
			return result, err
		}

		whole := *problem
		within := whole.Constraints()
		within.Eligible = func(m, i int) bool { return !scarce[int32(i)] && whole.Allows(m, i) }
		problem = new(whole)
		problem.Constrain(within)
	}
}

// scarcePartitions returns, of each unassigned item, the partitions with the
// fewest eligible members, unless that is all of them.
func (p *Problem) scarcePartitions(result *Result) map[int32]bool {
	if p.Together == nil || !slices.ContainsFunc(result.Unassigned, func(u Unassigned) bool { return u.Lack == Full }) {
		return nil
	}

	candidates := p.Candidates()
	byCandidates := func(a, b int32) int { return cmp.Compare(len(candidates[a]), len(candidates[b])) }
	scarce := map[int32]bool{}
	for _, unit := range p.Units() {
		fewest := slices.MinFunc(unit.Partitions, byCandidates)
		most := slices.MaxFunc(unit.Partitions, byCandidates)
		for _, i := range unit.Partitions {
			if result.Owner[i] == None && byCandidates(i, fewest) == 0 && byCandidates(i, most) < 0 {
				scarce[i] = true
			}
		}
	}
	return scarce
}

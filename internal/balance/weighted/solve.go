package weighted

import (
	"cmp"
	"context"
	"slices"
)

// Solve returns an assignment with the guarantees in the package comment. It
// fails if the problem is malformed or ctx is done. It neither retains nor
// modifies the problem, and is safe for concurrent use.
func Solve(ctx context.Context, problem *Problem, options Options) (Result, error) {
	if err := problem.validate(); err != nil {
		return Result{}, err
	}
	if options.Trim {
		return solveTrimmed(ctx, problem, options)
	}
	problem = problem.withoutZeroWeights()

	// Only the exact solvers implement these two options, so local search
	// cannot take over if their result moves too much.
	delegate := options.Even.Locality || options.PerTopic
	if delegate && (!problem.countable() || options.MaxMoves != 0 || options.MaxWeight != 0) {
		return Result{}, malformed("locality or per_topic with weights, units, limits, preferences or a move limit")
	}
	if problem.spreadUnknown() {
		return solveUnknownSpread(problem, options)
	}

	exact, decided, err := solveExact(problem, options)
	if err != nil {
		return Result{}, err
	}
	if decided {
		return tolerate(ctx, problem, options, exact)
	}
	return solveLocal(ctx, problem, options)
}

// solveLocal solves any valid problem by local search.
func solveLocal(ctx context.Context, problem *Problem, options Options) (Result, error) {
	// Start over if other items took the room that a draining member's own item
	// needed.
	s := newSolver(ctx, problem, options)
	s.run()
	if s.displacesDrained() {
		s = newSolver(ctx, problem, options)
		s.ownersFirst = true
		s.run()
	}

	if s.cancelled {
		return Result{}, ctx.Err()
	}
	return s.result(), nil
}

// run runs all stages of the solver.
func (s *solver) run() {
	s.findHomes()
	s.setTargets()
	s.keep()

	// Making room clears the homes of the items that it moves. Repacking needs
	// the original homes to count its moves.
	origin := s.homes()
	s.place()
	s.balance()
	if !s.o.repack {
		return
	}

	added := s.repack(origin)
	if added {
		s.balance()
	}
}

// balance evens out the loads, and places the items that this makes room for.
func (s *solver) balance() {
	s.rebalancePlaced()

	for range rounds {
		mark := len(s.journal)
		if s.o.strict {
			s.descend()
		} else {
			s.shed()
			s.pull()
		}
		s.revertNeedless()
		if len(s.journal) == mark {
			break
		}
	}

	s.placeLate()
}

// rounds bounds the repetitions of balancing and reverting. More rounds cost
// time, but make it likelier that the next rebalance finds nothing to do.
const rounds = 3

// result builds the Result from the solver's state.
func (s *solver) result() Result {
	problem := s.p
	result := Result{
		Owner: make([]int32, len(s.parts)), Loads: s.load, Counts: s.count,
		Targets: s.target, Split: s.split, Stopped: s.stopped,
	}

	for i := range s.item {
		item := &s.item[i]
		for _, partition := range s.partitions(item) {
			result.Owner[partition] = item.owner
			from := problem.OwnerOf(partition)
			if item.owner == None {
				lack := Full
				if len(s.classes.list(item.class)) == 0 {
					lack = Ineligible
				}
				result.Unassigned = append(result.Unassigned, Unassigned{partition, lack})
				continue
			}
			if from == item.owner {
				continue
			}

			// Only a move away from the item's home is voluntary. Partitions
			// with other owners had to move to join the item.
			cause := s.cause[i]
			move := Move{
				Partition: partition, From: from, To: item.owner, Forced: item.home == None || from != item.home,
				Reason: cause.reason, Step: cause.step, Member: cause.member,
				Giver: cause.giver, GiverLoad: cause.giverLoad, ToLoad: cause.toLoad,
			}
			if !move.Forced {
				result.Voluntary++
				result.VoluntaryWeight += problem.weight(partition)
			}
			result.Moves = append(result.Moves, move)
		}
	}

	// The loop above went by weight, but a Result is ordered by partition.
	slices.SortFunc(result.Moves, func(a, b Move) int { return cmp.Compare(a.Partition, b.Partition) })
	slices.SortFunc(result.Unassigned, func(a, b Unassigned) int { return cmp.Compare(a.Partition, b.Partition) })
	return result
}

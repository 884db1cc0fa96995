package weighted

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/balance"
	"github.com/assignkit/assignkit/internal/balance/pertopic"
)

// Solve returns an assignment with the guarantees in the package comment. It
// fails if the problem is malformed or ctx is done. It neither retains nor
// modifies p, and is safe for concurrent use.
func Solve(ctx context.Context, p *Problem, o Options) (Result, error) {
	if err := p.validate(); err != nil {
		return Result{}, err
	}
	p = p.withoutZeroWeights()
	delegate := o.Even.Locality || o.PerTopic
	if delegate && (!p.countable() || o.MaxMoves != 0 || o.MaxWeight != 0) {
		return Result{}, malformed("locality or per_topic with weights, units, limits, preferences or a move limit")
	}
	if p.plain() || delegate || o.Exact && p.countable() {
		r, decided, err := solveEven(p, o)
		if decided || err != nil {
			return r, err
		}
	}
	s := newSolver(ctx, p, o)
	s.run()
	if s.displacesDrained() {
		s = newSolver(ctx, p, o)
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

// rounds bounds the repetitions of balancing and reverting. Repeating them
// makes it likely that the next rebalance finds nothing to do.
const rounds = 3

// plain reports whether package balance can solve the problem as it is.
func (p *Problem) plain() bool {
	return p.Eligible == nil && p.countable()
}

// countable reports whether balancing partition counts is enough. Unlike
// [Problem.plain], it ignores p.Eligible.
func (p *Problem) countable() bool {
	return p.Together == nil && p.Limit == 0 && p.Limits == nil && p.Prefer == nil && p.uniform()
}

// subscriptions converts per-partition eligibility into topic subscriptions.
// Consecutive partitions of a topic with the same eligible members become a
// separate topic.
func (p *Problem) subscriptions() *balance.Problem {
	if p.Eligible == nil && p.leaving == nil {
		return &p.Problem
	}
	q := p.Problem
	q.Partitions = nil
	q.Start = []int32{0}
	q.Subscribers = nil
	candidates := p.Candidates()
	for _, n := range p.Partitions {
		for i, members := range candidates[:n] {
			if i == 0 || !slices.Equal(members, candidates[i-1]) {
				q.Subscribers = append(q.Subscribers, p.staying(members)...)
				q.Partitions, q.Start = append(q.Partitions, 0), append(q.Start, int32(len(q.Subscribers)))
			}
			q.Partitions[len(q.Partitions)-1]++
		}
		candidates = candidates[n:]
	}
	return &q
}

// staying returns the members that are not leaving, or all if none stays.
func (p *Problem) staying(members []int32) []int32 {
	list := slices.DeleteFunc(slices.Clone(members), p.isLeaving)
	if len(list) == 0 {
		return members
	}
	return list
}

// solveEven delegates to package balance, which ignores MaxMoves and MaxWeight.
// The decided result is false if the assignment exceeds either limit.
func solveEven(p *Problem, o Options) (r Result, decided bool, err error) {
	var got balance.Result
	if o.PerTopic {
		got, err = pertopic.Solve(&p.Problem, p.pools(), o.Even.Budget)
	} else {
		got, err = balance.Solve(p.subscriptions(), o.Even)
	}
	if err != nil {
		return Result{}, false, err
	}
	r = Result{Owner: got.Owner, Counts: got.Loads, Loads: make([]int64, p.Members)}
	w := int64(1)
	if len(p.Weight) > 0 {
		w = p.Weight[0]
	}
	before := make([]int64, p.Members)
	class := newClasses(p.Words())
	of := class.of(p)
	class.close(p.Capacity, p.leaving)
	for i := range got.Owner {
		if from := p.owner(int32(i)); from != None {
			before[from] += w
		}
	}
	for m, n := range got.Loads {
		r.Loads[m] = int64(n) * w
	}
	for i, to := range got.Owner {
		from := p.owner(int32(i))
		switch {
		case to == None:
			r.Unassigned = append(r.Unassigned, Unassigned{int32(i), Ineligible})
		case to != from:
			m := Move{Partition: int32(i), From: from, To: to, Reason: Evened, Member: to, Giver: from}
			m.Forced = from == None || !class.has(of[i], from)
			m.ToLoad = [2]int64{before[to], r.Loads[to]}
			if from != None {
				m.GiverLoad = [2]int64{before[from], r.Loads[from]}
			}
			if m.Forced {
				m.Reason = Placed
				m.Giver = None
				m.GiverLoad = [2]int64{}
			} else {
				if _, is := slices.BinarySearch(got.Localized, int32(i)); is {
					m.Reason = Localized
				}
				r.Voluntary++
				r.VoluntaryWeight += w
			}
			r.Moves = append(r.Moves, m)
		}
	}
	if got.Stopped != balance.Complete {
		r.Stopped = got.Stopped.String()
	}
	bounds := o.settings(p)
	return r, r.Voluntary <= bounds.maxMoves && r.VoluntaryWeight <= bounds.maxWeight, nil
}

// result builds the Result from the solver's state.
func (s *solver) result() Result {
	p := s.p
	r := Result{
		Owner: make([]int32, len(s.parts)), Loads: s.load, Counts: s.count, Targets: s.target, Split: s.split, Stopped: s.stopped,
	}
	for i := range s.item {
		x := &s.item[i]
		for _, q := range s.partitions(x) {
			r.Owner[q] = x.owner
			from := p.owner(q)
			if x.owner == None {
				lack := Full
				if len(s.classes.list(x.class)) == 0 {
					lack = Ineligible
				}
				r.Unassigned = append(r.Unassigned, Unassigned{q, lack})
				continue
			}
			if from == x.owner {
				continue
			}
			c := s.cause[i]
			m := Move{
				Partition: q, From: from, To: x.owner, Forced: x.home == None || from != x.home, Reason: c.reason, Step: c.step,
				Member: c.member, Giver: c.giver, GiverLoad: c.giverLoad, ToLoad: c.toLoad,
			}
			if !m.Forced {
				r.Voluntary++
				r.VoluntaryWeight += p.weight(q)
			}
			r.Moves = append(r.Moves, m)
		}
	}
	slices.SortFunc(r.Moves, func(a, b Move) int { return int(a.Partition - b.Partition) })
	slices.SortFunc(r.Unassigned, func(a, b Unassigned) int { return int(a.Partition - b.Partition) })
	return r
}

package pertopic

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/internal/balance"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func draw(r *rand.Rand, members, topics int, partitions int32) *balance.Problem {
	p := &balance.Problem{Members: 1 + r.IntN(members), Start: []int32{0}}
	if r.IntN(3) == 0 {
		for range p.Members {
			p.Capacity = append(p.Capacity, 1+r.Int32N(4))
		}
	}
	subscribesIn4 := 2 + r.IntN(3)
	owners := 1 + r.Int32N(int32(p.Members)+1)
	for range 1 + r.IntN(topics) {
		n := r.Int32N(partitions + 1)
		p.Partitions = append(p.Partitions, n)
		for m := range int32(p.Members) {
			if r.IntN(4) < subscribesIn4 {
				p.Subscribers = append(p.Subscribers, m)
			}
		}
		p.Start = append(p.Start, int32(len(p.Subscribers)))
		for range n {
			p.Owner = append(p.Owner, r.Int32N(owners)-1)
		}
	}
	return p
}

// squares returns Σ count²/capacity, times 12 so that it is whole.
func squares(p *balance.Problem, counts []int) (sum int) {
	for m, n := range counts {
		capacity := 1
		if p.Capacity != nil {
			capacity = int(p.Capacity[m])
		}
		sum += n * n * 12 / capacity
	}
	return sum
}

// evenDivisions tries every division of a pool, and returns the most even ones.
func evenDivisions(p *balance.Problem, pool Pool) (best [][]int) {
	counts := make([]int, p.Members)
	least := math.MaxInt
	var try func(members []int32, left int)
	try = func(members []int32, left int) {
		if len(members) > 0 {
			for n := range left + 1 {
				counts[members[0]] = n
				try(members[1:], left-n)
			}
			return
		}
		sum := squares(p, counts)
		if left > 0 && len(pool.Members) > 0 || sum > least {
			return
		}
		if sum < least {
			least, best = sum, nil
		}
		best = append(best, slices.Clone(counts))
	}
	try(pool.Members, len(pool.Partitions))
	return best
}

func countOwners(p *balance.Problem, pool Pool, owner []int32) []int {
	counts := make([]int, p.Members)
	for _, i := range pool.Partitions {
		if owner[i] >= 0 {
			counts[owner[i]]++
		}
	}
	return counts
}

// bestCost returns the lowest squares of the totals, and then the most
// partitions kept as a negative number, over all combinations of even divisions.
func bestCost(p *balance.Problem, pools []Pool, divisions [][][]int, totals []int) []int {
	if len(pools) == 0 {
		return []int{squares(p, totals), 0}
	}
	best := []int{math.MaxInt}
	owned := countOwners(p, pools[0], p.Owner)
	for _, counts := range divisions[0] {
		next := slices.Clone(totals)
		kept := 0
		for m, n := range counts {
			next[m] += n
			kept += min(n, owned[m])
		}
		cost := bestCost(p, pools[1:], divisions[1:], next)
		cost[1] -= kept
		if slices.Compare(cost, best) < 0 {
			best = cost
		}
	}
	return best
}

func costOf(p *balance.Problem, r balance.Result) []int {
	totals := make([]int, p.Members)
	kept := 0
	for i, m := range r.Owner {
		if m >= 0 {
			totals[m]++
		}
		if m >= 0 && m == p.Owner[i] {
			kept++
		}
	}
	return []int{squares(p, totals), -kept}
}

func TestAgainstAllDivisions(t *testing.T) {
	for seed := range uint64(tune.Cases(10_000)) {
		p := draw(rand.New(rand.NewPCG(seed, 0)), 5, 6, 6)
		pools := Topics(p)
		got, err := Solve(p, pools, 0)
		if err != nil || got.Stopped != balance.Complete {
			t.Fatalf("seed %d: stage, error = %v, %v, want complete", seed, got.Stopped, err)
		}
		var divisions [][][]int
		for _, pool := range pools {
			even := evenDivisions(p, pool)
			counts := countOwners(p, pool, got.Owner)
			if !slices.ContainsFunc(even, func(c []int) bool { return slices.Equal(c, counts) }) {
				t.Fatalf("seed %d: a topic's counts = %v, want one of %v", seed, counts, even)
			}
			divisions = append(divisions, even)
		}
		want := bestCost(p, pools, divisions, make([]int, p.Members))
		if cost := costOf(p, got); !slices.Equal(cost, want) {
			t.Fatalf("seed %d: squares and negated kept partitions = %v, want %v", seed, cost, want)
		}
	}
}

// Groups too large for brute force take many phases. The order of their topics
// changes those, and must not change the optimum.
func TestOptimumIgnoresOrder(t *testing.T) {
	for seed := range uint64(tune.Cases(2_000)) {
		r := rand.New(rand.NewPCG(seed, 0))
		p := draw(r, 40, 60, 50)
		pools := Topics(p)
		want, _ := Solve(p, pools, 0)
		r.Shuffle(len(pools), func(i, j int) { pools[i], pools[j] = pools[j], pools[i] })
		got, _ := Solve(p, pools, 0)
		if !slices.Equal(costOf(p, got), costOf(p, want)) || got.Stopped != balance.Complete {
			t.Fatalf("seed %d: cost = %v at stage %v, want %v", seed, costOf(p, got), got.Stopped, costOf(p, want))
		}
	}
}

func TestTopicsStayEvenWithoutBudget(t *testing.T) {
	p := &balance.Problem{Members: 2, Partitions: []int32{3, 3, 3, 3}, Owner: make([]int32, 12)}
	got, err := Solve(p, Topics(p), 1)
	if err != nil {
		t.Fatal(err)
	}
	for _, pool := range Topics(p) {
		if counts := countOwners(p, pool, got.Owner); slices.Min(counts) != 1 || slices.Max(counts) != 2 {
			t.Errorf("a topic's counts = %v, want 1 and 2", counts)
		}
	}
}

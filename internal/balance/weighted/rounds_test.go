package weighted

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// withheld returns the second round of a cooperative rebalance, in which the
// moving partitions have no owner.
func (p *Problem) withheld(r Result) *Problem {
	owner := slices.Clone(r.Owner)
	for _, m := range r.Moves {
		if m.From != None {
			owner[m.Partition] = None
		}
	}
	return p.ownedBy(owner)
}

// After a member joins or leaves, the second round of a cooperative rebalance
// takes no partition from its owner. A third round moves nothing.
func TestSecondRound(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(5, 6))
	for _, shape := range shapes {
		for _, kind := range weightings {
			p := shaped(r, shape, kind, 2000, 50)
			p.Owner = mustSolve(t, p, Options{}).Owner
			for _, q := range []*Problem{p.joined(r, shape), p.left(3)} {
				second := mustSolve(t, q.withheld(mustSolve(t, q, Options{})), Options{})
				third := mustSolve(t, q.ownedBy(second.Owner), Options{})
				if second.Voluntary > 0 || len(third.Moves) > 0 {
					t.Errorf("%s, %s: moves in the second round = %d, in the third = %v, want none",
						shape, kind, second.Voluntary, third.Moves)
				}
			}
		}
	}
}

// Small groups with random owners are almost always stable in the second
// cooperative round. Exceptions arise because the search is heuristic, and
// partitions revoked in the first round may now go to any eligible member.
func TestSecondRoundOfSmallGroups(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(5, 6))
	second, again := 0, 0
	const cases = 4000
	for n := range cases {
		p := randomProblem(r, recipe{
			topics: 6, members: 9, partitions: 20, weights: weightings[n%len(weightings)], restricted: n%2 == 0, single: n%5 == 0,
			capacity: n % 3, draining: n%7 == 0, together: n%4 == 0, prefer: n%11 == 0, limit: int32(max(0, n%9-6) * 7),
		})
		first := mustSolve(t, p, Options{})
		if mustSolve(t, p.withheld(first), Options{}).Voluntary > 0 {
			second++
		}
		if len(mustSolve(t, p.ownedBy(first.Owner), Options{}).Moves) > 0 {
			again++
		}
	}
	t.Logf("of %d groups %d move something in the second round, %d when asked again", cases, second, again)
	if second > cases/80 || again > cases/200 {
		t.Errorf("groups that move again = %d and %d, want at most %d and %d", second, again, cases/80, cases/200)
	}
}

// If all weights are zero, the weighted solver balances partition counts.
func TestNoWeight(t *testing.T) {
	p := shaped(rand.New(rand.NewPCG(1, 2)), "equal", "uniform", 100, 10)
	clear(p.Weight)
	p.Limit = 50
	p.Owner = make([]int32, 100)
	got := mustSolve(t, p, Options{})
	if slices.Max(got.Counts) > 11 || slices.Min(got.Counts) < 9 {
		t.Errorf("Counts = %v, want 9 to 11", got.Counts)
	}
}

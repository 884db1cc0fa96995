package balance

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// The shortcuts in prices.go and paths.go only save time. Results must be as
// good as with plain cycle cancelling, even if a shortcut stops halfway.
func TestShortcuts(t *testing.T) {
	defer func(passes, phases int) { maxPasses, maxPhases = passes, phases }(maxPasses, maxPhases)
	r := rand.New(rand.NewPCG(71, 72))
	ways := []struct{ passes, phases, other int }{{64, 0, 0}, {2, 2, 0}, {64, 1 << 30, 0}}
	compared := 0
	for n := range 600 {
		p := shortcutCase(t, r, n)
		o := Options{Tolerance: int32(max(0, n%11-9))}
		maxPasses, maxPhases = 0, 0
		want := mustSolve(t, p, o)
		for k := range ways {
			way := &ways[k]
			maxPasses, maxPhases = way.passes, way.phases
			got := mustSolve(t, p, o)
			check(t, p, got)
			if !got.Proven || !want.Proven {
				continue
			}
			compared++
			if a, b := p.scoreOf(got.Owner), p.scoreOf(want.Owner); a != b {
				t.Fatalf("case %d, %d passes, %d phases: score = %v, want %v as without them\n%s",
					n, way.passes, way.phases, a, b, p.describe())
			}
			if !slices.Equal(got.Owner, want.Owner) {
				way.other++
			}
		}
	}
	if compared < 1500 || ways[0].other == 0 || ways[2].other <= ways[0].other {
		t.Errorf("compared = %d, ways = %+v, want at least 1500, and other owners in more cases with each shortcut",
			compared, ways)
	}
}

// If no partition has to move, the flow network holds only the unowned
// partitions. It is then small enough to solve exactly, even with hosts and
// racks.
func TestNoMovesIsProven(t *testing.T) {
	r := rand.New(rand.NewPCG(79, 80))
	p := written(30, 40, 25).withRacks(r)
	for m := range int32(p.Members) {
		p.Host = append(p.Host, m/2)
	}
	p.Owner = mustSolve(t, p, Options{}).Owner
	for i := range 60 {
		p.Owner[i] = None
	}
	got := mustSolve(t, p, Options{})
	check(t, p, got)
	if got.Voluntary != 0 || !got.Proven {
		t.Errorf("moves = %d, Proven = %v, want 0 and true", got.Voluntary, got.Proven)
	}
}

// shortcutCase returns a random group, or a balanced one after a join or leave.
func shortcutCase(t *testing.T, r *rand.Rand, n int) *Problem {
	t.Helper()
	if n%4 < 2 {
		c := recipe{topics: 12, members: 12, partitions: 12, racks: n%2 == 0, hosts: n%7 == 0, equal: n%3 == 0}
		if n%5 == 0 {
			c.capacity = 4
		}
		return randomProblem(r, c)
	}
	topics := 5 + r.IntN(30)
	partitions := 1 + r.IntN(40)
	members := 2 + r.IntN(20)
	p := written(topics, partitions, members)
	if r.IntN(2) == 0 {
		p = shaped(r, topics, partitions, members, shapes[r.IntN(len(shapes))], 0)
	}
	if r.IntN(2) == 0 {
		p = p.withRacks(r)
	}
	switch r.IntN(3) {
	case 0:
		return p.joined()
	case 1:
		return p.ownedBy(mustSolve(t, p, Options{}).Owner).without(r.Int32N(int32(p.Members)))
	}
	return p.scattered(r)
}

package balance

import (
	"math/rand/v2"
	"testing"
)

// Grouping interchangeable topics and members must not worsen the result.
func TestGrouped(t *testing.T) {
	defer func() { ungrouped = false }()
	r := rand.New(rand.NewPCG(73, 74))
	compared, smaller := 0, 0
	for n := range 400 {
		capacity := 0
		if n%3 == 0 {
			capacity = 3
		}
		p := shaped(r, 2+r.IntN(20), 1+r.IntN(30), 2+r.IntN(12), shapes[n%len(shapes)], capacity)
		for i := range p.Partitions { // use few distinct sizes, so that some topics are interchangeable
			p.Partitions[i] = min(p.Partitions[i], 1+7*r.Int32N(3))
		}
		ungrouped = true
		want := mustSolve(t, p, Options{})
		ungrouped = false
		got := mustSolve(t, p, Options{})
		check(t, p, got)
		if !got.Proven || !want.Proven {
			continue
		}
		compared++
		a, b := p.scoreOf(got.Owner), p.scoreOf(want.Owner)
		if a != b {
			t.Fatalf("case %d: score = %v, want %v as without groups\n%s", n, a, b, p.describe())
		}
		if a[scoreSpread] > 0 {
			smaller++
		}
	}
	if compared < 300 || smaller < 50 {
		t.Errorf("compared = %d, with something spread = %d, want at least 300 and 50", compared, smaller)
	}
}

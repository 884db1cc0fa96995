package balance

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func testBrute(t *testing.T, seed uint64, cases, ways, objectives int, c recipe) {
	t.Helper()
	r := rand.New(rand.NewPCG(seed, 8))
	for n := 0; n < tune.Cases(cases); {
		p := randomProblem(r, c)
		if w := p.ways(ways); p.total() > 10 || w < 20 || w > ways {
			continue
		}
		n++
		got, err := Solve(p, Options{})
		if err != nil {
			t.Fatal(err)
		}
		check(t, p, got)
		want, is := p.bestScore(), p.scoreOf(got.Owner)
		if !slices.Equal(is[:objectives], want[:objectives]) {
			t.Fatalf("case %d: score = %v, want %v\n%sowners %v", n, is, want, p.describe(), got.Owner)
		}
		best, err := Optimum(p, Options{})
		if err != nil || best.Voluntary != want[scoreMoves] {
			t.Fatalf("case %d: moves of Optimum = %d, %v, want %d\n%s",
				n, best.Voluntary, err, want[scoreMoves], p.describe())
		}
		var s score
		p.loadScore(best.Loads, &s)
		if !slices.Equal(s[:scoreMoves], want[:scoreMoves]) {
			t.Fatalf("case %d: score of Optimum's loads %v = %v, want %v\n%s", n, best.Loads, s, want, p.describe())
		}
	}
}

func TestBruteUnequal(t *testing.T) {
	t.Parallel()
	testBrute(t, 1, 15000, 8000, 7, recipe{topics: 4, members: 4, partitions: 4})
}

func TestBruteCapacity(t *testing.T) {
	t.Parallel()
	testBrute(t, 2, 15000, 8000, 7, recipe{topics: 4, members: 4, partitions: 4, capacity: 4})
}

func TestBruteEqual(t *testing.T) {
	t.Parallel()
	testBrute(t, 3, 8000, 8000, 7, recipe{topics: 3, members: 4, partitions: 4, equal: true})
}

func TestBruteRacks(t *testing.T) {
	t.Parallel()
	testBrute(t, 4, 5000, 4000, 7, recipe{topics: 3, members: 4, partitions: 4, racks: true})
	testBrute(t, 5, 3000, 4000, 7, recipe{topics: 3, members: 4, partitions: 4, racks: true, equal: true})
	testBrute(t, 6, 3000, 4000, 7, recipe{topics: 3, members: 4, partitions: 4, racks: true, capacity: 4})
}

func TestBruteHosts(t *testing.T) {
	t.Parallel()
	testBrute(t, 7, 4000, 4000, 7, recipe{topics: 4, members: 4, partitions: 4, hosts: true})
	testBrute(t, 8, 3000, 4000, 7, recipe{topics: 4, members: 4, partitions: 4, hosts: true, capacity: 4, racks: true})
	testBrute(t, 9, 3000, 4000, 7, recipe{topics: 4, members: 4, partitions: 4, hosts: true, equal: true})
}

// With a tolerance, Solve minimizes moves within the widened load ranges. Ties
// go to balance, then racks, then spread.
func TestBruteTolerance(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(10, 8))
	for n := 0; n < tune.Cases(6000); {
		c := recipe{topics: 4, members: 4, partitions: 4, equal: n%3 == 0, racks: n%5 == 0}
		if n%2 == 0 {
			c.capacity = 4
		}
		p := randomProblem(r, c)
		if w := p.ways(2500); p.total() > 10 || w < 20 || w > 2500 {
			continue
		}
		n++
		tolerance := int32(1 + r.IntN(3))
		best := p.bestScore()
		low, high := make([]int32, p.Members), make([]int32, p.Members)
		fill(low, 1<<20)
		p.enumerate(func(_, load []int32, s *score) {
			p.loadScore(load, s)
			if slices.Equal(s[:scoreHosts], best[:scoreHosts]) {
				for m, l := range load {
					low[m], high[m] = min(low[m], l), max(high[m], l)
				}
			}
		})
		// The same load bounds also apply to draining members.
		order := func(s score) [6]int64 {
			return [6]int64{s[scoreDraining], s[scoreMoves], s[scoreBalance], s[scoreDrained], s[scoreRacks], s[scoreSpread]}
		}
		want := [6]int64{1 << 60}
		within := func(load []int32) bool {
			for m, l := range load {
				if l < low[m]-tolerance || l > high[m]+tolerance {
					return false
				}
			}
			return true
		}
		p.enumerate(func(_, load []int32, s *score) {
			if within(load) {
				p.loadScore(load, s)
				if o := order(*s); slices.Compare(o[:], want[:]) < 0 {
					want = o
				}
			}
		})
		got, err := Solve(p, Options{Tolerance: tolerance})
		if err != nil {
			t.Fatal(err)
		}
		check(t, p, got)
		if is := order(p.scoreOf(got.Owner)); is != want || !within(got.Loads) {
			t.Fatalf("case %d, tolerance %d: score = %v, loads = %v, want %v within %v to %v\n%sowners %v",
				n, tolerance, is, got.Loads, want, low, high, p.describe(), got.Owner)
		}
		if o, err := Optimum(p, Options{Tolerance: tolerance}); err != nil || o.Voluntary != want[1] || !within(o.Loads) {
			t.Fatalf("case %d: Optimum = %+v, %v, want %d moves and loads within %v to %v",
				n, o, err, want[1], low, high)
		}
	}
}

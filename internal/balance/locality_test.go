package balance

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func solveFully(t testing.TB, p *Problem, o Options) Result {
	t.Helper()
	r, err := Solve(p, o)
	if err != nil || r.Stopped != Complete {
		t.Fatalf("Stopped = %v, error = %v, want complete", r.Stopped, err)
	}
	return r
}

// bestLocality enumerates the assignments whose loads are optimal within the
// tolerance. It returns the best result's number of cross-rack partitions and
// number of moves.
func (p *Problem) bestLocality(tolerance int32) (want []int64, allowed func([]int32, score) bool) {
	best := p.bestScore()
	low, high := slices.Repeat([]int32{1 << 20}, p.Members), make([]int32, p.Members)
	p.enumerate(func(_, load []int32, s *score) {
		p.loadScore(load, s)
		if slices.Equal(s[:scoreHosts], best[:scoreHosts]) {
			for m, l := range load {
				low[m], high[m] = min(low[m], l), max(high[m], l)
			}
		}
	})
	allowed = func(load []int32, s score) bool {
		for m, l := range load {
			if l < low[m]-tolerance || l > high[m]+tolerance {
				return false
			}
		}
		return s[scoreDraining] == best[scoreDraining] &&
			(tolerance > 0 || slices.Equal(s[:scoreHosts], best[:scoreHosts]))
	}
	want = []int64{1 << 60, 0}
	p.enumerate(func(_, load []int32, s *score) {
		p.loadScore(load, s)
		if is := []int64{s[scoreRacks], s[scoreMoves]}; allowed(load, *s) && slices.Compare(is, want) < 0 {
			want = is
		}
	})
	return want, allowed
}

func TestBruteLocality(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(11, 8))
	for n := 0; n < tune.Cases(6000); {
		c := recipe{topics: 3, members: 4, partitions: 4, racks: true, equal: n%3 == 0, capacity: n % 2 * 4}
		p := randomProblem(r, c)
		if w := p.ways(2500); p.total() > 10 || w < 20 || w > 2500 {
			continue
		}
		n++
		o := Options{Locality: true, Tolerance: max(0, int32(n%5-2))}
		got := solveFully(t, p, o)
		check(t, p, got)
		want, allowed := p.bestLocality(o.Tolerance)
		if s := p.scoreOf(got.Owner); !allowed(got.Loads, s) || s[scoreRacks] != want[0] || s[scoreMoves] != want[1] {
			t.Fatalf("case %d, %+v: score = %v, want %v\n%sowners %v", n, o, s, want, p.describe(), got.Owner)
		}
	}
}

// withhold returns the owners after the first round of a cooperative rebalance,
// when moving partitions have no owner.
func withhold(p *Problem, target []int32) []int32 {
	next := slices.Clone(target)
	for i, m := range p.Owner {
		if m != None && m != target[i] {
			next[i] = None
		}
	}
	return next
}

// The second round of a cooperative rebalance takes no partition from its
// owner. Each rebalance respects LocalityMoves, keeps the balance, and improves
// locality until nothing moves.
func TestLocalityRounds(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(12, 8))
	for n := range tune.Cases(1500) {
		c := recipe{topics: 6, members: 12, partitions: 20, racks: true, equal: n%3 == 0, capacity: n % 2 * 4}
		p := randomProblem(r, c)
		o := Options{Locality: true, LocalityMoves: int32(n % 7)}
		best := p.scoreOf(solveFully(t, p, Options{Locality: true}).Owner)
		last := int64(1 << 60)
		for round := 1; ; round++ {
			got, plain := solveFully(t, p, o), solveFully(t, p, Options{})
			check(t, p, got)
			s, extra := p.scoreOf(got.Owner), got.Voluntary-plain.Voluntary
			switch {
			case !slices.Equal(s[:scoreMoves], best[:scoreMoves]):
				t.Fatalf("case %d, round %d: balance = %v, want %v", n, round, s, best)
			case o.LocalityMoves > 0 && extra > int64(o.LocalityMoves), extra > int64(len(got.Localized)):
				t.Fatalf("case %d, round %d: added moves = %d, want at most those in %v, and the limit of %+v",
					n, round, extra, got.Localized, o)
			case s[scoreRacks] > last, got.Voluntary > 0 && s[scoreRacks] == last:
				t.Fatalf("case %d, round %d: misses = %d after %d moves, want fewer than %d, or as many without moves",
					n, round, s[scoreRacks], got.Voluntary, last)
			}
			if round > 1 && (o.LocalityMoves == 0 || got.Placed > 0) && got.Voluntary > 0 {
				t.Fatalf("case %d, round %d: moves = %d, want 0", n, round, got.Voluntary)
			}
			last = s[scoreRacks]
			if slices.Equal(p.Owner, got.Owner) {
				break
			}
			if n%5 < 3 {
				p.Owner = withhold(p, got.Owner)
			} else {
				p.Owner = got.Owner // partitions reach their new owners in one round, as in an eager group
			}
		}
		// With equal subscriptions, an improving cycle visits each of the 4
		// racks at most once. A limit of 4 moves is therefore enough.
		if (o.LocalityMoves == 0 || c.equal && o.LocalityMoves >= 4) && last != best[scoreRacks] {
			t.Fatalf("case %d, %+v: misses at the end = %d, want %d", n, o, last, best[scoreRacks])
		}
	}
}

// drifted builds a balanced, rack-local group in three racks, and then gives
// some partitions a random rack. The dense argument is the probability that a
// member subscribes to a topic.
func drifted(t testing.TB, members, topics, partitions, every int, dense float64) *Problem {
	r := rand.New(rand.NewPCG(13, 8))
	p := &Problem{Members: members, Start: []int32{0}, RackStart: numbers(topics*partitions + 1)}
	for m := range int32(members) {
		p.MemberRack = append(p.MemberRack, m%3)
	}
	for range topics {
		for m := range int32(members) {
			if r.Float64() < dense {
				p.Subscribers = append(p.Subscribers, m)
			}
		}
		p.Partitions, p.Start = append(p.Partitions, int32(partitions)), append(p.Start, int32(len(p.Subscribers)))
	}
	for range p.total() {
		p.PartitionRacks = append(p.PartitionRacks, r.Int32N(3))
	}
	p.Owner = solveFully(t, p, Options{Locality: true}).Owner
	for i := range p.PartitionRacks {
		if r.IntN(every) == 0 {
			p.PartitionRacks[i] = r.Int32N(3)
		}
	}
	return p
}

// The default budget is enough for a large group. With too small a budget,
// Solve reports that it stopped and moves nothing.
func TestLocalityBudget(t *testing.T) {
	t.Parallel()
	p := drifted(t, 1000, 100, 100, 10, 1)
	got := solveFully(t, p, Options{Locality: true})
	check(t, p, got)
	// Subscriptions are equal, so a partition is assigned across racks only if
	// the members in its own rack are full.
	excess, want := [3]int64{-3340, -3330, -3330}, int64(0)
	for _, rack := range p.PartitionRacks {
		excess[rack]++
		if excess[rack] > 0 {
			want++
		}
	}
	if misses := p.scoreOf(got.Owner)[scoreRacks]; misses != want {
		t.Errorf("misses = %d, want %d", misses, want)
	}
	got, err := Solve(p, Options{Locality: true, Budget: 1000})
	if err != nil || got.Stopped != Racks || !slices.Equal(got.Owner, p.Owner) {
		t.Errorf("Stopped = %v, moves = %d, error = %v, want racks and the same owners",
			got.Stopped, got.Voluntary, err)
	}
}

func BenchmarkLocality(b *testing.B) {
	for _, dense := range []float64{1, 0.5, 0.05} {
		p := drifted(b, 1000, 100, 100, 10, dense)
		for _, limit := range []int32{0, 100} {
			b.Run(fmt.Sprintf("subscribed=%v/limit=%d", dense, limit), func(b *testing.B) {
				for b.Loop() {
					solveFully(b, p, Options{Locality: true, LocalityMoves: limit})
				}
			})
		}
	}
}

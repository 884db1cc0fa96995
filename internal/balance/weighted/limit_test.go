package weighted

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// Members at their limits are the least loaded, but can take nothing.
func TestLargeMemberJoinsManyCappedOnes(t *testing.T) {
	const capped = 8
	p := &Problem{Members: capped + 2, Partitions: []int32{64}, Limits: []int32{2, 2, 2, 2, 2, 2, 2, 2, 64, 64}}
	for partition := range int32(64) {
		p.Owner = append(p.Owner, min(partition/2, capped))
	}

	got := mustSolve(t, p, Options{})

	if want := []int32{24, 24}; !slices.Equal(got.Counts[capped:], want) || got.Voluntary != 24 {
		t.Errorf("Solve() = counts %v after %d moves, want %v for the large members after 24",
			got.Counts, got.Voluntary, want)
	}
}

// manyCapped returns a group in which most members have a low limit, and one
// member owns most partitions. If restricted is true, subscriptions differ.
func manyCapped(r *rand.Rand, restricted bool) *Problem {
	capped, large := receiverCount+r.IntN(3*receiverCount), 2+r.IntN(5)
	p := &Problem{Members: capped + large, Limits: slices.Repeat([]int32{1000}, large)}
	for range capped {
		p.Limits = append(p.Limits, r.Int32N(4))
	}
	r.Shuffle(p.Members, func(a, b int) { p.Limits[a], p.Limits[b] = p.Limits[b], p.Limits[a] })

	subscribers := make([][]int32, 1+r.IntN(6))
	for topic := range subscribers {
		p.Partitions = append(p.Partitions, 20+r.Int32N(60))
		for member := range int32(p.Members) {
			if !restricted || r.IntN(2) == 0 {
				subscribers[topic] = append(subscribers[topic], member)
			}
		}
	}
	p.subscribe(subscribers)

	busiest := int32(slices.Index(p.Limits, 1000))
	for range p.total() {
		owner := busiest
		if r.IntN(3) == 0 {
			owner = r.Int32N(int32(p.Members))
		}
		p.Owner = append(p.Owner, owner)
	}
	return p
}

// With equal weights the optimum is known, whatever the limits.
func TestManyCappedMembersReachTheOptimum(t *testing.T) {
	for name, restricted := range map[string]bool{"equal subscriptions": false, "different subscriptions": true} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(tune.Cases(2000)) {
				p := manyCapped(rand.New(rand.NewPCG(seed, 1)), restricted)

				strict := mustSolve(t, p, Options{Strict: true})
				tolerant := mustSolve(t, p, Options{})

				best, err := Optimum(p, strict.Owner)
				if err != nil || !best.Known || best.Excess != 0 {
					t.Fatalf("seed %d: Optimum() = %+v, %v for counts %v, want no excess\n%s",
						seed, best, err, strict.Counts, p.describe())
				}

				// A step that gains less than DefaultTolerance is not taken.
				most := slices.Max(strict.Counts)*(1000+2*DefaultTolerance)/1000 + 1
				if slices.Max(tolerant.Counts) > most {
					t.Fatalf("seed %d: Solve() = counts %v by default, want at most %d each\n%s",
						seed, tolerant.Counts, most, p.describe())
				}
			}
		})
	}
}

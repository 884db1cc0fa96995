package weighted

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

const tightSeeds = 5000

// wholeTopics returns a group without owners whose topics must stay together.
func wholeTopics(members int, limit int32, sizes ...int32) *Problem {
	p := &Problem{Members: members, Partitions: sizes, Limit: limit}
	for topic, n := range sizes {
		p.Together = append(p.Together, slices.Repeat([]int32{int32(topic)}, int(n))...)
	}
	p.Owner = slices.Repeat([]int32{None}, p.total())
	return p
}

// tightProblem returns a small group whose limits leave little or no room. No
// previous owner is above its limit.
func tightProblem(seed uint64) (*Problem, Options) {
	r := rand.New(rand.NewPCG(seed, 7))
	sizes := make([]int32, 3+r.IntN(6))
	for topic := range sizes {
		sizes[topic] = 1 + r.Int32N(6)
	}
	p := wholeTopics(2+r.IntN(3), 0, sizes...)
	p.Limits = make([]int32, p.Members)
	for _, n := range sizes {
		p.Limits[r.IntN(p.Members)] += n
	}
	p.Limits[0] = max(0, p.Limits[0]+r.Int32N(6)-3)
	if r.IntN(2) == 0 {
		p.Weight = randomWeights(r, p.total(), weightings[r.IntN(len(weightings))], 1000)
	}
	if r.IntN(3) == 0 {
		for range p.Members {
			p.Capacity = append(p.Capacity, r.Int32N(4))
		}
	}
	if r.IntN(3) == 0 {
		for _, n := range sizes {
			p.Eligible = append(p.Eligible, slices.Repeat([]uint64{r.Uint64() | r.Uint64()}, int(n))...)
		}
	}
	room := slices.Clone(p.Limits)
	for topic, n := range sizes {
		m := r.IntN(p.Members + 1)
		if m == p.Members || room[m] < n {
			continue
		}
		room[m] -= n
		copy(p.Owner[p.Base(topic):], slices.Repeat([]int32{int32(m)}, int(n)))
	}
	return p, []Options{{}, {MaxMoves: -1}, {MaxMoves: 2}}[r.IntN(3)]
}

// fewestMoves tries every assignment of the units. It returns the fewest
// partitions that must leave their owners, or -1 if the units do not fit.
func (p *Problem) fewestMoves(units []unit, count []int) int {
	if len(units) == 0 {
		return 0
	}
	u := units[0]
	fewest := -1
	for m := range count {
		if !u.may[m] || count[m]+len(u.parts) > p.most(m) {
			continue
		}
		count[m] += len(u.parts)
		moves := p.fewestMoves(units[1:], count)
		count[m] -= len(u.parts)
		if moves < 0 {
			continue
		}
		from := p.OwnerOf(int32(u.parts[0]))
		if from != None && int(from) != m {
			moves += len(u.parts)
		}
		if fewest < 0 || moves < fewest {
			fewest = moves
		}
	}
	return fewest
}

// byOutcome returns the units that r assigns, and the others that have an
// eligible member.
func (p *Problem) byOutcome(r Result) (assigned, left []unit) {
	units, _ := p.units()
	for _, u := range units {
		if r.Owner[u.parts[0]] != None {
			assigned = append(assigned, u)
		} else if slices.Contains(u.may, true) {
			left = append(left, u)
		}
	}
	return assigned, left
}

// revoked counts the partitions that r takes from their owners.
func (p *Problem) revoked(r Result) (n int) {
	for i, to := range r.Owner {
		from := p.OwnerOf(int32(i))
		if from != None && from != to {
			n++
		}
	}
	return n
}

func TestSmallTopicsMakeRoom(t *testing.T) {
	p := wholeTopics(3, 12, 2, 2, 2, 12)
	copy(p.Owner, []int32{0, 0, 1, 1, 2, 2})
	for _, o := range []Options{{}, {Strict: true}, {MaxMoves: -1}, {Budget: 1}} {
		got := mustSolve(t, p, o)
		if len(got.Unassigned) > 0 || p.revoked(got) != 2 || got.Voluntary > 0 {
			t.Errorf("%+v: owners = %v, voluntary moves = %d, want all assigned by 2 forced moves",
				o, got.Owner, got.Voluntary)
		}
	}
}

func TestTopicsFitExactly(t *testing.T) {
	got := mustSolve(t, wholeTopics(2, 12, 6, 6, 4, 4, 4), Options{})
	if !slices.Equal(got.Counts, []int32{12, 12}) {
		t.Errorf("Counts = %v, want [12 12]", got.Counts)
	}
}

// No unassigned unit fits along with the assigned ones, in any arrangement. So
// if all units fit, all are assigned.
func TestRepackMatchesBruteForce(t *testing.T) {
	t.Parallel()
	for seed := range uint64(tightSeeds) {
		p, o := tightProblem(seed)
		got := mustSolve(t, p, o)
		assigned, left := p.byOutcome(got)
		for _, u := range left {
			if p.fewestMoves(append(assigned, u), make([]int, p.Members)) >= 0 {
				t.Errorf("seed %d: owner of %v = None, want one; %d units are left", seed, u.parts, len(left))
				break
			}
		}
		for _, u := range left {
			from := p.OwnerOf(int32(u.parts[0]))
			if from != None && u.live[from] && !p.drained(int(from)) {
				t.Errorf("seed %d: owner of %v = None, want one, as member %d had it", seed, u.parts, from)
			}
		}
		if got.Stopped != "" {
			t.Errorf("seed %d: Stopped = %q, want none", seed, got.Stopped)
		}
	}
}

// eachRepacked calls f for the tight groups whose result repacking changes. It
// leaves out positive MaxMoves, which spreads moves over several rebalances.
func eachRepacked(t *testing.T, f func(seed uint64, p *Problem, o Options, got Result)) {
	for seed := range uint64(tightSeeds) {
		p, o := tightProblem(seed)
		got := mustSolve(t, p, o)
		without := o
		without.NoRepack = true
		if o.MaxMoves <= 0 && !reflect.DeepEqual(got, mustSolve(t, p, without)) {
			f(seed, p, o, got)
		}
	}
}

func TestRepackMovesFewest(t *testing.T) {
	t.Parallel()
	eachRepacked(t, func(seed uint64, p *Problem, o Options, got Result) {
		if o.MaxMoves == 0 || slices.Contains(p.Capacity, 0) {
			return // balancing and draining add moves
		}
		assigned, _ := p.byOutcome(got)
		moves := 0
		for _, m := range got.Moves {
			if m.From != None {
				moves++
			}
		}
		want := p.fewestMoves(assigned, make([]int, p.Members))
		if moves != want {
			t.Errorf("seed %d: moves = %d, want %d", seed, moves, want)
		}
	})
}

func TestRepackIsStable(t *testing.T) {
	t.Parallel()
	eachRepacked(t, func(seed uint64, p *Problem, o Options, got Result) {
		again := mustSolve(t, p.ownedBy(got.Owner), o)
		if !slices.Equal(again.Owner, got.Owner) {
			t.Errorf("seed %d: owners when solved again = %v, want %v", seed, again.Owner, got.Owner)
		}
		next := p.withheld(got)
		second := mustSolve(t, next, o)
		if len(got.Unassigned) == 0 && len(second.Unassigned) > 0 {
			t.Errorf("seed %d: unassigned in the second round = %d, want 0", seed, len(second.Unassigned))
		}
		// A draining member's item may take the room of a revoked one, which
		// costs further rounds.
		for round := 0; round < 2 && slices.Contains(p.Capacity, 0); round++ {
			next = next.withheld(second)
			second = mustSolve(t, next, o)
		}
		if next.revoked(second) > 0 {
			t.Errorf("seed %d: partitions revoked in the last round = %d, want 0", seed, next.revoked(second))
		}
	})
}

func TestDrainingMemberKeepsWhatFitsNowhereElse(t *testing.T) {
	p := wholeTopics(2, 4, 4, 3, 4)
	p.Capacity = []int32{1, 0}
	copy(p.Owner, []int32{0, 0, 0, 0, 1, 1, 1})
	got := mustSolve(t, p, Options{})
	if !slices.Equal(got.Owner, p.Owner) {
		t.Errorf("owners = %v, want %v", got.Owner, p.Owner)
	}
}

func TestRepackLargeGroups(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		p                   *Problem
		unassigned, revoked int
		stopped             string
	}{
		"room for all":   {crowded(300, 12, []int32{2, 2, 3}, slices.Repeat([]int32{12}, 50)), 0, 350, ""},
		"exact fit":      {wholeTopics(200, 12, slices.Repeat([]int32{6, 6, 4, 4, 4}, 100)...), 0, 0, ""},
		"no useful room": {crowded(300, 21, []int32{2, 4, 6, 8}, []int32{2, 4}), 6, 0, ""},
		"hard to refute": {crowded(300, 20, []int32{7, 8}, []int32{9}), 9, 0, StageRepacking},
	} {
		got := mustSolve(t, c.p, Options{MaxMoves: -1})
		if len(got.Unassigned) != c.unassigned || c.p.revoked(got) > c.revoked || got.Stopped != c.stopped {
			t.Errorf("%s: unassigned = %d, revoked = %d, Stopped = %q, want %d, at most %d and %q",
				name, len(got.Unassigned), c.p.revoked(got), got.Stopped, c.unassigned, c.revoked, c.stopped)
		}
	}
}

// crowded returns a large group whose members have as many topics as fit, and
// further topics without an owner.
func crowded(members int, limit int32, owned, unowned []int32) *Problem {
	sizes := append(slices.Repeat(owned, members), unowned...)
	p := wholeTopics(members, limit, sizes...)
	each := p.Base(len(owned))
	for i := range members * each {
		p.Owner[i] = int32(i / each)
	}
	return p
}

// BenchmarkNoRoom covers large groups in which no further topic fits.
func BenchmarkNoRoom(b *testing.B) {
	for name, p := range map[string]*Problem{
		"full":       crowded(1000, 20, []int32{2, 3, 4, 5, 6}, slices.Repeat([]int32{2, 3, 7}, 100)),
		"alike":      crowded(1000, 21, []int32{4, 4, 4, 4, 4}, slices.Repeat([]int32{4}, 300)),
		"fragmented": crowded(1000, 21, []int32{2, 4, 6, 8}, append(slices.Repeat([]int32{2, 4, 8}, 100), 23)),
		"hard":       crowded(1000, 20, []int32{7, 8}, slices.Repeat([]int32{7, 8, 9}, 100)),
	} {
		b.Run(fmt.Sprint("shape=", name), func(b *testing.B) {
			for b.Loop() {
				_, err := Solve(b.Context(), p, Options{})
				if err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

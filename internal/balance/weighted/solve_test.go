package weighted

import (
	"errors"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/internal/balance"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// With equal weights, the result matches package balance, including racks,
// hosts and tolerance.
func TestEvenWeights(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for n := range 2000 {
		p := randomProblem(r, recipe{topics: 4, members: 6, partitions: 9, weights: "equal", restricted: n%2 == 0, capacity: n % 4, draining: true})
		switch n % 3 {
		case 0:
			p.Weight = nil
		case 1:
			clear(p.Weight)
		}
		if n%5 == 0 {
			for range p.Members {
				p.MemberRack = append(p.MemberRack, r.Int32N(3)-1)
				p.Host = append(p.Host, r.Int32N(3)-1)
			}
			p.RackStart = []int32{0}
			for i := range p.total() {
				p.PartitionRacks = append(p.PartitionRacks, r.Int32N(2))
				p.RackStart = append(p.RackStart, int32(i+1))
			}
		}
		o := Options{Even: balance.Options{Tolerance: r.Int32N(3)}}
		want, err := balance.Solve(&p.Problem, o.Even)
		if err != nil {
			t.Fatal(err)
		}
		got := mustSolve(t, p, o)
		if !slices.Equal(got.Owner, want.Owner) || got.Targets != nil {
			t.Fatalf("owners = %v, want %v\n%s", got.Owner, want.Owner, p.describe())
		}
		o.MaxMoves = 1
		mustSolve(t, p, o)
	}
}

// With equal weights and eligibility, the local search balances as well as
// package balance does.
func TestEvenWeightsWithoutHelp(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 1000 {
		p := randomProblem(r, recipe{topics: 4, members: 9, partitions: 20, weights: "equal"})
		p.Limit = 1000
		best, err := balance.Solve(&p.Problem, balance.Options{})
		if err != nil {
			t.Fatal(err)
		}
		got := mustSolve(t, p, Options{Strict: true})
		if slices.Max(got.Counts)-slices.Min(got.Counts) > 1 || got.Voluntary != best.Voluntary {
			t.Fatalf("Counts = %v, moves = %d, want even counts and %d\n%s",
				got.Counts, got.Voluntary, best.Voluntary, p.describe())
		}
	}
}

// The target loads minimize the highest load/capacity for divisible partitions.
// That minimum is the largest ratio, over all sets of topics, of their weight
// to their subscribers' capacity.
func TestTargets(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	for range 500 {
		p := randomProblem(r, recipe{topics: 8, members: 6, partitions: 30, weights: "uniform", restricted: true, capacity: 3})
		s := newSolver(t.Context(), p, Options{})
		s.findHomes()
		s.setTargets()
		weight := make([]float64, s.classes.len())
		for i := range s.item {
			if k := s.item[i].class; len(s.classes.list(k)) > 0 {
				weight[k] += float64(s.item[i].weight)
			}
		}
		want := 0.0
		for set := 1; set < 1<<len(weight); set++ {
			total, capacity := 0.0, 0.0
			for k, w := range weight {
				if set>>k&1 != 0 {
					total += w
				}
			}
			for m := range int32(p.Members) {
				for k := range weight {
					if set>>k&1 != 0 && s.classes.has(int32(k), m) {
						capacity += s.capacity[m]
						break
					}
				}
			}
			if capacity > 0 {
				want = max(want, total/capacity)
			}
		}
		got, giant := 0.0, false
		for m, x := range s.target {
			got = max(got, x/s.capacity[m])
		}
		for i := range s.item {
			giant = giant || float64(s.item[i].weight) > want
		}
		if !giant && (got < want*0.99 || got > want*1.01) {
			t.Fatalf("largest target = %v, want %v\n%s", got, want, p.describe())
		}
	}
}

// jittered returns p with each weight changed by up to 20%.
func (p *Problem) jittered(r *rand.Rand) *Problem {
	q := *p
	q.Weight = make([]int64, len(p.Weight))
	for i, w := range p.Weight {
		q.Weight[i] = int64(float64(w) * (0.8 + 0.4*r.Float64()))
	}
	return &q
}

// Random noise in the weights moves no partition, whatever the weights'
// distribution.
func TestJitter(t *testing.T) {
	t.Parallel()
	for _, shape := range shapes {
		for _, kind := range []string{"zipf", "uniform", "hot", "lognormal"} {
			t.Run(shape+"/"+kind, func(t *testing.T) {
				r := rand.New(rand.NewPCG(7, 8))
				p := shaped(r, shape, kind, 1000, 50)
				p = p.ownedBy(mustSolve(t, p, Options{}).Owner)
				without := 0
				for n := range tune.Cases(100) {
					q := p.jittered(r)
					if got, err := Solve(t.Context(), q, Options{}); err != nil || len(got.Moves) > 0 {
						t.Fatalf("rebalance %d: moves = %+v, error = %v, want none", n, got.Moves, err)
					}
					if n < 5 {
						without += len(mustSolve(t, q, Options{Noise: -1}).Moves)
					}
				}
				t.Logf("without the noise band 5 rebalances move %d", without)
			})
		}
	}
}

// A new member gets roughly its target load, and little additional weight
// moves.
func TestJoin(t *testing.T) {
	for _, shape := range shapes {
		for _, kind := range []string{"zipf", "uniform", "hot", "lognormal"} {
			r := rand.New(rand.NewPCG(9, 10))
			p := shaped(r, shape, kind, 2000, 50)
			first := mustSolve(t, p, Options{})
			q := p.ownedBy(first.Owner).joined(r, shape)
			got := mustSolve(t, q, Options{})
			load, target := float64(got.Loads[50]), got.Targets[50]
			if load < 0.9*target || load > 1.03*target || float64(got.VoluntaryWeight) > 1.25*target {
				t.Errorf("%s, %s: load = %v, moved weight = %d, want both near %v",
					shape, kind, load, got.VoluntaryWeight, target)
			}
			if again := mustSolve(t, q.ownedBy(got.Owner), Options{}); len(again.Moves) > 0 {
				t.Errorf("%s, %s: moves from its own result = %v, want none", shape, kind, again.Moves)
			}
		}
	}
}

// The heap picks the same members as the linear scan in [solver.choose].
func TestQueue(t *testing.T) {
	r := rand.New(rand.NewPCG(9, 10))
	for n := range 300 {
		p := randomProblem(r, recipe{topics: 3, members: 9, partitions: 20, weights: weightings[n%len(weightings)]})
		q := *p
		q.Limit = 1000 // a limit disables the queue
		with, without := newSolver(t.Context(), p, Options{}), newSolver(t.Context(), &q, Options{})
		for _, s := range []*solver{with, without} {
			s.findHomes()
			s.setTargets()
			s.keep()
			s.place()
		}
		if !reflect.DeepEqual(with.item, without.item) {
			t.Fatalf("items with the queue = %v, want %v\n%s", with.item, without.item, p.describe())
		}
	}
}

// A partition that becomes hot stays, and its owner sheds its other partitions.
func TestHotPartition(t *testing.T) {
	p := shaped(rand.New(rand.NewPCG(1, 2)), "equal", "uniform", 200, 10)
	p.Owner = mustSolve(t, p, Options{}).Owner
	p.Weight[17] = 100_000_000
	got := mustSolve(t, p, Options{})
	hot := p.Owner[17]
	if got.Owner[17] != hot || got.Counts[hot] != 1 {
		t.Errorf("owner of the hot partition = %d, count of member %d = %d, want it there alone",
			got.Owner[17], hot, got.Counts[hot])
	}
	for _, m := range got.Moves {
		if m.From != hot || m.Member != hot || m.Reason != Shed {
			t.Errorf("move = %+v, want one that member %d sheds", m, hot)
		}
	}
	if again := mustSolve(t, p.ownedBy(got.Owner), Options{}); len(again.Moves) > 0 {
		t.Errorf("moves from its own result = %v, want none", again.Moves)
	}
}

// A draining member keeps only the partitions that no other member may take.
func TestDraining(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	p := shaped(r, "equal", "lognormal", 300, 10)
	p.Owner = mustSolve(t, p, Options{}).Owner
	p.Capacity = slices.Repeat([]int32{1}, 10)
	p.Capacity[3] = 0
	p.Eligible = slices.Repeat([]uint64{1<<10 - 1}, 300)
	p.Eligible[5] = 1 << 3
	got := mustSolve(t, p, Options{MaxMoves: -1})
	if got.Counts[3] != 1 || got.Owner[5] != 3 || got.Voluntary != 0 {
		t.Errorf("count of member 3 = %d, owner of partition 5 = %d, moves = %d, want 1, 3 and 0",
			got.Counts[3], got.Owner[5], got.Voluntary)
	}
	clear(p.Capacity) // if all members are draining, they share the load evenly
	got = mustSolve(t, p, Options{})
	if float64(slices.Max(got.Loads)) > 1.1*float64(slices.Min(got.Loads)) {
		t.Errorf("loads = %v, want within 10 %%", got.Loads)
	}
}

// With tight limits and eligibility, Solve assigns as many partitions as a
// maximum matching.
func TestLimit(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		p := randomProblem(r, recipe{topics: 3, members: 8, partitions: 5, weights: "uniform", single: true, restricted: true, limit: 1})
		if r.IntN(2) == 0 {
			for range p.Members {
				p.Limits = append(p.Limits, r.Int32N(4))
			}
		}
		got := mustSolve(t, p, Options{})
		lost := len(got.Unassigned)
		if want := p.total() - p.matching(); lost != want {
			t.Fatalf("partitions without an owner = %d, want %d\n%s", lost, want, p.describe())
		}
	}
}

// matching returns the most partitions that can be assigned within the limits.
func (p *Problem) matching() (n int) {
	var slots []int // each member appears once for every partition that its limit allows
	for m := range p.Members {
		slots = append(slots, slices.Repeat([]int{m}, p.most(m))...)
	}
	may, of := p.may(), slices.Repeat([]int{None}, len(slots))
	var find func(i int, seen []bool) bool
	find = func(i int, seen []bool) bool {
		for m, member := range slots {
			if may[i][member] && !seen[m] {
				seen[m] = true
				if of[m] == None || find(of[m], seen) {
					of[m] = i
					return true
				}
			}
		}
		return false
	}
	for i := range may {
		if find(i, make([]bool, len(slots))) {
			n++
		}
	}
	return n
}

// Preferences decide where unowned partitions go, but never move an owned
// partition.
func TestPreference(t *testing.T) {
	p := &Problem{
		Members: 2, Partitions: []int32{10, 10}, Limit: 100,
		Prefer: []int32{1, 0, 0, 1},
	}
	got := mustSolve(t, p, Options{})
	if want := append(slices.Repeat([]int32{0}, 10), slices.Repeat([]int32{1}, 10)...); !slices.Equal(got.Owner, want) {
		t.Errorf("owners = %v, want %v", got.Owner, want)
	}
	p.Prefer = []int32{0, 1, 1, 0}
	slices.Reverse(got.Owner)
	if again := mustSolve(t, p, Options{}); !slices.Equal(again.Owner, got.Owner) {
		t.Errorf("owners the other way round = %v, want %v", again.Owner, got.Owner)
	}
	p.Owner = append(slices.Repeat([]int32{0}, 10), slices.Repeat([]int32{1}, 10)...)
	if got := mustSolve(t, p, Options{}); len(got.Moves) > 0 {
		t.Errorf("moves = %v, want none", got.Moves)
	}
}

// A small budget stops the solver at the same point every time, with a valid
// assignment.
func TestBudget(t *testing.T) {
	p := shaped(rand.New(rand.NewPCG(1, 2)), "half", "lognormal", 2000, 50)
	p.Owner = make([]int32, 2000)
	for _, o := range []Options{{Budget: 1}, {Budget: 100_000}, {Budget: 1_000_000, Strict: true}} {
		got := mustSolve(t, p, o)
		if got.Stopped == "" {
			t.Errorf("budget %d: Stopped = %q, want a stage", o.Budget, got.Stopped)
		}
		if again := mustSolve(t, p, o); !reflect.DeepEqual(got, again) {
			t.Errorf("budget %d: result of a second call = %+v, want %+v", o.Budget, again, got)
		}
	}
}

func TestEdges(t *testing.T) {
	big := balance.Problem{Members: 3, Partitions: []int32{3}, Owner: []int32{0, 0, 0}}
	for n, p := range []*Problem{
		{},
		{Limit: 1},
		{Members: 3, Limit: 1},
		{Partitions: []int32{5}, Limit: 1},
		{Partitions: []int32{5}, Members: 2, Start: []int32{0, 0}, Together: []int32{1, 1, 1, 2, 2}},
		{Problem: big, Weight: []int64{MaxWeight - 3, 1, 1}},
		{Problem: big, Weight: []int64{0, 0, 1}},
		{Problem: big, Weight: []int64{0, 0, 0}, Limit: 1},
		{Problem: big, Together: []int32{7, 7, 7}, Limit: 2},
		{Problem: big, Eligible: []uint64{math.MaxUint64, 1 << 63, 2}, Weight: []int64{5, 6, 7}},
	} {
		for _, o := range []Options{{}, {Strict: true}, {MaxMoves: -1, MaxWeight: -1}} {
			if got := mustSolve(t, p, o); got.Stopped != "" {
				t.Errorf("case %d: Stopped = %q, want none", n, got.Stopped)
			}
		}
	}
	if Lack(9).String() != "unknown" || Full.String() != "limit" || Reason(99).String() != "unknown" || Evened.String() != "evened" {
		t.Errorf("names = %q, %q, %q and %q, want unknown, limit, unknown and evened",
			Lack(9), Full, Reason(99), Evened)
	}
}

func TestMalformed(t *testing.T) {
	good := func() *Problem {
		return &Problem{Members: 2, Partitions: []int32{2, 1}, Weight: []int64{1, 2, 3}, Prefer: make([]int32, 4)}
	}
	mustSolve(t, good(), Options{})
	for name, spoil := range map[string]func(*Problem){
		"negative weight":    func(p *Problem) { p.Weight[1] = -1 },
		"too much in sum":    func(p *Problem) { p.Weight[1] = MaxWeight - 1 },
		"overflow":           func(p *Problem) { p.Weight[1] = math.MaxInt64 },
		"few weights":        func(p *Problem) { p.Weight = p.Weight[:2] },
		"negative limit":     func(p *Problem) { p.Limit = -1 },
		"few limits":         func(p *Problem) { p.Limits = make([]int32, p.Members-1) },
		"negative limits":    func(p *Problem) { p.Limits = slices.Repeat([]int32{-1}, p.Members) },
		"few keys":           func(p *Problem) { p.Together = make([]int32, 2) },
		"many words":         func(p *Problem) { p.Eligible = make([]uint64, 4) },
		"few scores":         func(p *Problem) { p.Prefer = p.Prefer[:3] },
		"high score":         func(p *Problem) { p.Prefer[2] = MaxScore + 1 },
		"few classes":        func(p *Problem) { p.PreferClass = make([]int32, 2) },
		"unknown class":      func(p *Problem) { p.PreferClass = []int32{0, 1, 2} },
		"class out of range": func(p *Problem) { p.PreferClass = []int32{0, -1, 1} },
	} {
		p := good()
		spoil(p)
		if _, err := Solve(t.Context(), p, Options{}); !errors.Is(err, errProblem) {
			t.Errorf("%s: error = %v, want %v", name, err, errProblem)
		}
	}
	p := good()
	p.Members = -1
	if _, err := Solve(t.Context(), p, Options{}); err == nil {
		t.Error("error for -1 members = nil, want one from package balance")
	}
}

// When the owner of a hot partition leaves, the new owner keeps that partition
// and sheds most of its others.
func TestHotOrphans(t *testing.T) {
	t.Parallel()
	for _, shape := range []string{"equal", "half"} {
		r := rand.New(rand.NewPCG(1, 2))
		p := shaped(r, shape, "zipf", 10000, 500)
		first, err := Solve(t.Context(), p, Options{})
		if err != nil {
			t.Fatal(err)
		}
		p.Owner = first.Owner
		for m := range int32(8) {
			got, err := Solve(t.Context(), p.left(60*m), Options{}) // mustSolve's checks are too slow at this size
			if err != nil {
				t.Fatal(err)
			}
			heaviest := make([]int64, p.Members)
			for i, o := range got.Owner {
				heaviest[o] = max(heaviest[o], p.Weight[i])
			}
			for m, l := range got.Loads {
				if rest := float64(l - heaviest[m]); float64(heaviest[m]) > 2*got.Targets[m] && rest > 0.4*got.Targets[m] {
					t.Errorf("%s: load of member %d beside its heaviest %d = %v, want at most %v",
						shape, m, heaviest[m], rest, 0.4*got.Targets[m])
				}
			}
		}
	}
}

// With equal weights and unequal eligibility, chains of moves reach the same
// maximum load as the exact solver.
func TestChains(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	above := 0
	for range 1000 {
		p := randomProblem(r, recipe{topics: 9, members: 9, partitions: 9, weights: "equal", restricted: true})
		best, err := balance.Optimum(&p.Problem, balance.Options{})
		if err != nil {
			t.Fatal(err)
		}
		p.Limit = 1000
		got := mustSolve(t, p, Options{Strict: true})
		if slices.Max(got.Counts) > slices.Max(best.Loads) {
			above++
		}
	}
	if above > 0 {
		t.Errorf("groups above the best maximum count = %d of 1000, want 0", above)
	}
}

// Partitions with the same Together key go to the member that owned most of
// their weight. Ties go to the member that owned most of the partitions.
func TestTogether(t *testing.T) {
	p := &Problem{Members: 3, Partitions: []int32{6}, Owner: []int32{0, 1, 1, 2, 0, 0}, Together: []int32{7, 7, 7, 8, 8, 8}}
	p.Weight = []int64{0, 0, 0, 5, 2, 2}
	got := mustSolve(t, p, Options{})
	if !slices.Equal(got.Owner, []int32{1, 1, 1, 2, 2, 2}) || got.Voluntary != 0 {
		t.Errorf("owners = %v, moves = %d, want [1 1 1 2 2 2] and 0", got.Owner, got.Voluntary)
	}
	for _, m := range got.Moves {
		if m.Reason != Joined || !m.Forced {
			t.Errorf("move = %+v, want a forced one with the reason %s", m, Joined)
		}
	}
}

// A failed search for room for a large item must not prevent placing a smaller
// item. Member 0 gives up partition 0 to make room for partition 5.
func TestRoomBehindAGroup(t *testing.T) {
	p := &Problem{
		Members: 2, Partitions: []int32{6}, Owner: []int32{0, 0, 1, None, None, None},
		Limit: 2, Weight: []int64{1, 2, 3, 50, 50, 9}, Together: []int32{-1, -1, -1, 4, 4, -1}, Eligible: []uint64{3, 1, 2, 1, 1, 1},
	}
	got := mustSolve(t, p, Options{MaxMoves: -1})
	if !slices.Equal(got.Owner, []int32{1, 0, 1, None, None, 0}) || len(got.Moves) != 2 || got.Moves[0].Reason != Made {
		t.Errorf("owners = %v, moves = %+v, want [1 0 1 -1 -1 0] and two moves, the first with the reason %s",
			got.Owner, got.Moves, Made)
	}
}

// Noise in the weights rarely causes moves in small groups, although it also
// changes their target loads.
func TestJitterOfSmallGroups(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(7, 8))
	moving, rebalances := 0, 0
	for n := range 500 {
		p := randomProblem(r, recipe{topics: 5, members: 8, partitions: 12, weights: weightings[n%4], restricted: n%2 == 0, capacity: n % 3})
		p.Owner = nil
		p.Owner = mustSolve(t, p, Options{}).Owner
		for range 20 {
			rebalances++
			if len(mustSolve(t, p.jittered(r), Options{}).Moves) > 0 {
				moving++
			}
		}
	}
	t.Logf("%d of %d rebalances move something", moving, rebalances)
	if moving > rebalances/1000 {
		t.Errorf("rebalances that move something = %d, want at most %d", moving, rebalances/1000)
	}
}

// Callers clamp larger limits to math.MaxInt32, so sums with it must not wrap.
func TestLargestLimit(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for n := range 1000 {
		p := randomProblem(r, recipe{topics: 4, members: 6, partitions: 9, weights: "uniform", restricted: true})
		if n%2 == 1 {
			for range p.total() {
				p.Together = append(p.Together, r.Int32N(24))
			}
		}

		p.Limits = slices.Repeat([]int32{1000}, p.Members)
		want := mustSolve(t, p, Options{Strict: true})
		p.Limits = slices.Repeat([]int32{math.MaxInt32}, p.Members)
		got := mustSolve(t, p, Options{Strict: true})
		if !slices.Equal(got.Owner, want.Owner) {
			t.Fatalf("owners = %v, want %v\n%s", got.Owner, want.Owner, p.describe())
		}
	}
}

// Member 1 must take one partition and pass on a unit of two.
func TestChainPassesOnLargerUnit(t *testing.T) {
	p := &Problem{
		Members: 3, Partitions: []int32{6}, Owner: []int32{0, 0, 1, 1, 1, 2},
		Weight:   []int64{20, 10, 10, 5, 5, 10},
		Eligible: []uint64{0b001, 0b011, 0b010, 0b110, 0b110, 0b100},
		Together: []int32{-1, -1, -1, 0, 0, -1},
	}

	got := mustSolve(t, p, Options{Strict: true})
	if want := []int64{20, 20, 20}; !slices.Equal(got.Loads, want) {
		t.Errorf("loads = %v, want %v", got.Loads, want)
	}
}

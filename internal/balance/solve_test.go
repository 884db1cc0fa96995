package balance

import (
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// The second round of a cooperative rebalance takes no partition from its
// owner. A third round changes nothing.
func TestTwoRounds(t *testing.T) {
	r := rand.New(rand.NewPCG(77, 78))
	for n := range 2000 {
		c := recipe{topics: 14, members: 14, partitions: 12, equal: n%5 == 0, racks: n%7 == 0, hosts: n%11 == 0}
		if n%2 == 0 {
			c.capacity = 4
		}
		p := randomProblem(r, c)
		o := Options{Tolerance: int32(n % 3 / 2)}
		first := mustSolve(t, p, o)
		withheld := slices.Clone(first.Owner)
		for i, m := range withheld {
			if p.Owner != nil && p.Owner[i] != m {
				withheld[i] = None
			}
		}
		second := mustSolve(t, p.ownedBy(withheld), o)
		if second.Voluntary != 0 {
			t.Fatalf("case %d: moves in the second round = %d, want 0\n%s", n, second.Voluntary, p.describe())
		}
		third := mustSolve(t, p.ownedBy(first.Owner), o)
		if !slices.Equal(third.Owner, first.Owner) {
			t.Fatalf("case %d: owners from its own result = %v, want %v\n%s", n, third.Owner, first.Owner, p.describe())
		}
		again := mustSolve(t, p, o)
		if !slices.Equal(again.Owner, first.Owner) {
			t.Fatalf("case %d: owners of a second call = %v, want %v", n, again.Owner, first.Owner)
		}
	}
}

// When a member joins a balanced group of n members and P partitions,
// floor(P/(n+1)) partitions move. When a member leaves, no other member loses a
// partition.
func TestChurn(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	joins, leaves := 0, 0
	for range 60 {
		p := uniform(1+r.IntN(12), 1+r.IntN(60), 1+r.IntN(40))
		p = p.ownedBy(mustSolve(t, p, Options{}).Owner)
		for range 30 {
			total := p.total()
			switch {
			case r.IntN(2) == 0:
				q := *p
				q.Members++
				got := mustSolve(t, &q, Options{})
				if int(got.Voluntary) != total/q.Members || got.Placed != 0 {
					t.Fatalf("%d partitions, member %d joins: moves = %d, placed = %d, want %d and 0",
						total, q.Members, got.Voluntary, got.Placed, total/q.Members)
				}
				p = q.ownedBy(got.Owner)
				joins++
			case p.Members > 1:
				q := p.without(int32(r.IntN(p.Members)))
				got := mustSolve(t, q, Options{})
				if got.Voluntary != 0 {
					t.Fatalf("%d partitions, one of %d leaves: moves = %d, want 0", total, p.Members, got.Voluntary)
				}
				p = q.ownedBy(got.Owner)
				leaves++
			}
		}
	}
	t.Logf("%d joins, %d leaves", joins, leaves)
}

// topicParts returns each member's partition count for topic t.
func topicParts(p *Problem, r Result, t int) []int {
	parts := make([]int, p.Members)
	for _, m := range r.Owner[p.Base(t):p.Base(t+1)] {
		parts[m]++
	}
	return parts
}

// A new member gets a share of every topic. Kafka's sticky assignors give it
// whole topics instead (KAFKA-16277).
func TestNewcomerGetsOfEveryTopic(t *testing.T) {
	p := uniform(2, 4, 2).ownedBy(make([]int32, 8))
	got := mustSolve(t, p, Options{})
	for topic := range 2 {
		if parts := topicParts(p, got, topic); !slices.Equal(parts, []int{2, 2}) {
			t.Errorf("counts of topic %d = %v, want [2 2]", topic, parts)
		}
	}
	p = uniform(2, 18, 9).joined()
	got = mustSolve(t, p, Options{})
	for topic := range 2 {
		if parts := topicParts(p, got, topic); slices.Max(parts) > 3 || parts[8] != 2 {
			t.Errorf("counts of topic %d = %v, want at most 3, and 2 for the new member", topic, parts)
		}
	}
}

// In groups too large for exact refinement, no member exceeds an even share of
// a topic by more than one.
func TestLargeSpread(t *testing.T) {
	p := uniform(200, 50, 100)
	fresh := mustSolve(t, p, Options{})
	join := p.joined()
	for name, got := range map[string]Result{"fresh": fresh, "join": mustSolve(t, join, Options{})} {
		for topic := range p.Partitions {
			if parts := topicParts(p, got, topic); slices.Max(parts) > 1 {
				t.Fatalf("%s: counts of topic %d = %v, want at most 1", name, topic, parts)
			}
		}
	}
	p = uniform(200, 50, 130)
	leave := p.ownedBy(mustSolve(t, p, Options{}).Owner).without(33)
	// No assignment can score below 10000.
	if s := leave.scoreOf(mustSolve(t, leave, Options{}).Owner)[scoreSpread]; s > 10080 {
		t.Errorf("spread after a leave = %d, want at most 10080", s)
	}
	half := shaped(rand.New(rand.NewPCG(1, 2)), 100, 100, 100, "half", 0)
	// No assignment can score below 20888.
	if s := half.scoreOf(mustSolve(t, half, Options{}).Owner); s[scoreSpread] > 22500 {
		t.Errorf("spread = %d, want at most 22500", s[scoreSpread])
	}
	joined := half.joined()
	if s := joined.scoreOf(mustSolve(t, joined, Options{}).Owner); s[scoreSpread] > 24000 {
		t.Errorf("spread after a join = %d, want at most 24000", s[scoreSpread])
	}
}

// The tolerance applies to each member's own range of optimal loads. In every
// optimal assignment, members 0 to 2 have exactly two partitions, while members
// 3 and 4 have one or two.
func TestToleranceStartsFromRanges(t *testing.T) {
	p := &Problem{
		Members: 5, Partitions: []int32{6, 3},
		Start: []int32{0, 3, 5}, Subscribers: []int32{0, 1, 2, 3, 4},
		Owner: []int32{0, 0, 0, 1, 1, 1, 3, 3, 4},
	}
	got := mustSolve(t, p, Options{Tolerance: 1})
	if got.Voluntary != 1 || got.Loads[2] != 1 {
		t.Errorf("moves = %d, loads = %v, want 1 move, to member 2", got.Voluntary, got.Loads)
	}
}

// withRacks puts each member in one of three racks, and gives each partition
// replicas in two racks.
func (p *Problem) withRacks(r *rand.Rand) *Problem {
	q := *p
	q.RackStart = []int32{0}
	q.MemberRack = make([]int32, p.Members)
	q.PartitionRacks = nil
	for m := range q.MemberRack {
		q.MemberRack[m] = r.Int32N(3)
	}
	for range p.total() {
		k := r.Int32N(3)
		q.PartitionRacks = append(q.PartitionRacks, k, (k+1)%3)
		q.RackStart = append(q.RackStart, int32(len(q.PartitionRacks)))
	}
	return &q
}

// Nearly all partitions are assigned within their racks, even in groups too
// large for exact optimization.
func TestLargeRacks(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for name, p := range map[string]*Problem{
		"equal":   uniform(100, 40, 60),
		"unequal": shaped(r, 100, 40, 60, "half", 0),
	} {
		p = p.withRacks(rand.New(rand.NewPCG(3, 4)))
		for step, q := range map[string]*Problem{"fresh": p, "join": p.joined()} {
			got := mustSolve(t, q, Options{})
			if misses := q.scoreOf(got.Owner)[scoreRacks]; misses > int64(p.total()/200) {
				t.Errorf("%s, %s: misses = %d, want at most %d", name, step, misses, p.total()/200)
			}
		}
	}
}

// Unowned partitions are assigned to even out the loads, even if the tolerance
// would allow an uneven result.
func TestToleranceFillsEvenly(t *testing.T) {
	p := shaped(rand.New(rand.NewPCG(1, 2)), 100, 50, 60, "half", 0)
	best, got := mustSolve(t, p, Options{}), mustSolve(t, p, Options{Tolerance: 20})
	if a, b := p.scoreOf(best.Owner), p.scoreOf(got.Owner); a[scoreBalance] != b[scoreBalance] {
		t.Errorf("balance = %d, want %d as without a tolerance", b[scoreBalance], a[scoreBalance])
	}
}

// Without the exact refinement step, only rack locality and topic spread may be
// suboptimal. If hosts are balanced, the number of moves may be suboptimal too.
// With an unlimited budget, the step always runs.
func TestWithoutRefinement(t *testing.T) {
	defer func(arcs int) { refineArcs = arcs }(refineArcs)
	refineArcs = -1
	r := rand.New(rand.NewPCG(15, 16))
	for n := 0; n < 4000; {
		c := recipe{topics: 4, members: 4, partitions: 4, hosts: n%2 == 0, racks: n%3 == 0, equal: n%5 == 0}
		if n%4 < 2 {
			c.capacity = 4
		}
		p := randomProblem(r, c)
		if w := p.ways(2000); p.total() > 9 || w < 10 || w > 2000 {
			continue
		}
		n++
		exact := scoreMoves + 1
		if c.hosts && (c.capacity > 0 || !c.equal) {
			exact = scoreMoves
		}
		got := mustSolve(t, p, Options{})
		is, want := p.scoreOf(got.Owner), p.bestScore()
		if !slices.Equal(is[:exact], want[:exact]) {
			t.Fatalf("case %d: score = %v, want %v\n%s", n, is, want, p.describe())
		}
		got = mustSolve(t, p, Options{Budget: -1})
		if !got.Proven || p.scoreOf(got.Owner) != want {
			t.Fatalf("case %d: score without a limit = %v, want %v\n%s", n, p.scoreOf(got.Owner), want, p.describe())
		}
	}
}

// Hash collisions must not change the assignment.
func TestHashCollisions(t *testing.T) {
	defer func() { hashMask = ^uint64(0) }()
	r := rand.New(rand.NewPCG(51, 52))
	for range 50 {
		p := shaped(r, 1+r.IntN(60), 1+r.IntN(20), 9+r.IntN(60), "sets", 0).scattered(r)
		hashMask = ^uint64(0)
		want := mustSolve(t, p, Options{})
		hashMask = 0
		if got := mustSolve(t, p, Options{}); !slices.Equal(got.Owner, want.Owner) {
			t.Fatalf("owners with colliding hashes = %v, want %v", got.Owner, want.Owner)
		}
	}
}

// Explicit full subscriptions and equal capacities behave like the nil
// defaults.
func TestEqualWrittenOut(t *testing.T) {
	r := rand.New(rand.NewPCG(61, 62))
	for range 300 {
		p := uniform(1+r.IntN(9), 1+r.IntN(9), 1+r.IntN(9)).scattered(r)
		q := *p
		q.Start = []int32{0}
		for range q.Partitions {
			q.Subscribers = append(q.Subscribers, numbers(q.Members)...)
			q.Start = append(q.Start, int32(len(q.Subscribers)))
		}
		q.Capacity = make([]int32, q.Members)
		fill(q.Capacity, 1)
		if a, b := mustSolve(t, p, Options{}), mustSolve(t, &q, Options{}); !slices.Equal(a.Owner, b.Owner) {
			t.Fatalf("owners with capacities of 1 = %v, want %v", b.Owner, a.Owner)
		}
		fill(q.Capacity, 3) // forces the flow solver, which must reach the same loads and moves
		if a, b := p.scoreOf(mustSolve(t, p, Options{}).Owner), p.scoreOf(mustSolve(t, &q, Options{}).Owner); a != b {
			t.Fatalf("score with capacities of 3 = %v, want %v", b, a)
		}
	}
}

// With a tolerance, every member's load stays near its optimum, including the
// load of a new member. A larger tolerance never causes more moves.
func TestToleranceLarge(t *testing.T) {
	for _, p := range []*Problem{
		uniform(20, 50, 10).joined(),
		shaped(rand.New(rand.NewPCG(1, 2)), 100, 50, 60, "half", 0).joined(),
	} {
		best := mustSolve(t, p, Options{})
		last := best.Voluntary
		for tolerance := int32(1); tolerance < 6; tolerance++ {
			got := mustSolve(t, p, Options{Tolerance: tolerance})
			if got.Voluntary > last {
				t.Errorf("tolerance %d: moves = %d, want at most %d, as with less", tolerance, got.Voluntary, last)
			}
			last = got.Voluntary
			for m, l := range got.Loads {
				if d := l - best.Loads[m]; d > tolerance+1 || d < -tolerance-1 {
					t.Errorf("tolerance %d: load of member %d = %d, want within %d of %d",
						tolerance, m, l, tolerance+1, best.Loads[m])
				}
			}
		}
	}
}

func TestMalformed(t *testing.T) {
	good := func() *Problem {
		return &Problem{Partitions: []int32{2, 1}, Members: 2, Start: []int32{0, 2, 3}, Subscribers: []int32{0, 1, 1}}
	}
	if _, err := Solve(good(), Options{}); err != nil {
		t.Fatal(err)
	}
	for name, spoil := range map[string]func(p *Problem, o *Options){
		"negative members":     func(p *Problem, _ *Options) { p.Members = -1 },
		"too many members":     func(p *Problem, _ *Options) { p.Members = math.MaxInt },
		"negative partitions":  func(p *Problem, _ *Options) { p.Partitions[0] = -1 },
		"too many partitions":  func(p *Problem, _ *Options) { p.Partitions = []int32{1 << 30, 1 << 30} },
		"negative tolerance":   func(_ *Problem, o *Options) { o.Tolerance = -1 },
		"capacities missing":   func(p *Problem, _ *Options) { p.Capacity = []int32{1} },
		"capacity too large":   func(p *Problem, _ *Options) { p.Capacity = []int32{1, 1 << 20} },
		"negative capacity":    func(p *Problem, _ *Options) { p.Capacity = []int32{1, -1} },
		"owners missing":       func(p *Problem, _ *Options) { p.Owner = []int32{0} },
		"hosts missing":        func(p *Problem, _ *Options) { p.Host = []int32{0} },
		"racks missing":        func(p *Problem, _ *Options) { p.MemberRack = []int32{0} },
		"rack offsets missing": func(p *Problem, _ *Options) { p.MemberRack, p.RackStart = []int32{0, 0}, []int32{0} },
		"rack offsets fall": func(p *Problem, _ *Options) {
			p.MemberRack = []int32{0, 0}
			p.RackStart = []int32{0, 1, 0, 1}
			p.PartitionRacks = []int32{0}
		},
		"offsets missing":        func(p *Problem, _ *Options) { p.Start = []int32{0, 2} },
		"offsets fall":           func(p *Problem, _ *Options) { p.Start = []int32{0, 3, 2} },
		"offset beyond the list": func(p *Problem, _ *Options) { p.Start = []int32{0, 2, 4} },
		"subscriber twice":       func(p *Problem, _ *Options) { p.Subscribers[1] = 0 },
		"unknown subscriber":     func(p *Problem, _ *Options) { p.Subscribers[2] = 2 },
	} {
		p, o := good(), Options{}
		spoil(p, &o)
		if _, err := Solve(p, o); !errors.Is(err, errProblem) {
			t.Errorf("%s: error of Solve = %v, want %v", name, err, errProblem)
		}
		if _, err := Optimum(p, o); !errors.Is(err, errProblem) {
			t.Errorf("%s: error of Optimum = %v, want %v", name, err, errProblem)
		}
	}
}

func TestEdges(t *testing.T) {
	for n, p := range []*Problem{
		{},
		{Members: 3},
		{Partitions: []int32{5}},
		{Partitions: []int32{5}, Start: []int32{0, 0}, Members: 2},
		{Partitions: []int32{0, 0}, Members: 2},
		{Partitions: []int32{3, 4}, Members: 2, Capacity: []int32{0, 0}, Start: []int32{0, 2, 3}, Subscribers: []int32{0, 1, 1}},
		{Partitions: []int32{3, 4}, Members: 2, Capacity: []int32{0, 1<<20 - 1}, Start: []int32{0, 2, 3}, Subscribers: []int32{0, 1, 0}},
		{Partitions: []int32{1000}, Members: 64},
		{Partitions: []int32{1000}, Members: 65, Start: []int32{0, 2}, Subscribers: []int32{0, 64}},
		{Partitions: []int32{2}, Members: 1, Owner: []int32{-7, 1 << 30}},
	} {
		got := mustSolve(t, p, Options{Tolerance: int32(n % 2 * 1 << 30)})
		if got.Stopped != Complete {
			t.Errorf("case %d: Stopped = %v, want %v", n, got.Stopped, Complete)
		}
	}
	if Stage(9).String() != "unknown stage" || Complete.String() != "complete" {
		t.Errorf("stage names = %q and %q, want unknown stage and complete", Stage(9), Complete)
	}
}

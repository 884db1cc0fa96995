package weighted

import (
	"context"
	"math"
	"slices"
)

// settings are Options with defaults applied and thousandths turned into
// fractions.
type settings struct {
	strict, repack         bool
	tolerance, gain, noise float64
	maxMoves, maxWeight    int64
}

// solver is the state of one Solve call. The load, ratio, count and held fields
// always agree with the items' owners. Once [solver.keep] has run, only
// [solver.apply] and [solver.undo] change owners. Both update the journal of
// transfers.
type solver struct {
	ctx     context.Context
	p       *Problem
	o       settings
	classes *classes
	item    []item // sorted by ascending weight
	parts   []int32
	split   []int32
	topic   []int32 // per partition; set only if preferences are by topic

	// capacity holds each member's capacity. Draining members get the largest
	// capacity instead of 0, so that their loads can be compared.
	capacity []float64
	drains   []bool
	load     []int64
	ratio    []float64 // load over capacity
	count    []int32   // number of partitions per member
	held     [][]int32 // item indexes per member, ascending, which sorts them by weight
	target   []float64 // ideal load
	limit    []int32   // most partitions per member; math.MaxInt32 if unlimited
	limited  bool      // some member has a limit

	ownersFirst bool // if true, draining members get their own items before any others
	free        bool // if true, items that are still with their previous owner must not move
	moved       int64
	movedWeight int64
	step        int32
	cause       []cause
	journal     []entry
	left        int64 // remaining budget
	nextCheck   int64 // ctx is checked when the remaining budget falls to this value
	stopped     string
	cancelled   bool

	receivers []int32
	takers    []uint64
	given     []int32
	got       []int32
	after     []int32
	proposal  []hop
	best      []hop
	sums      []int64
}

// A hop is the transfer of one item to a member.
type hop struct{ item, to int32 }

// A cause records the step that last moved an item. Its reason is 0 if the item
// is unmoved.
type cause struct {
	reason    Reason
	step      int32
	member    int32
	giver     int32
	giverLoad [2]int64
	toLoad    [2]int64
}

// An entry records one transfer in the journal, so that the transfer can be
// undone.
type entry struct {
	hop
	from   int32
	before cause
	cause  cause
	free   bool // the transfer was made while rebalancing only items that must move anyway
}

func newSolver(ctx context.Context, p *Problem, o Options) *solver {
	n := p.Members
	s := &solver{
		ctx: ctx, p: p, o: o.settings(p), classes: newClasses(p.Words()),
		capacity: make([]float64, n), drains: make([]bool, n), load: make([]int64, n), ratio: make([]float64, n),
		count: make([]int32, n), held: make([][]int32, n), target: make([]float64, n),
		takers: make([]uint64, max(1, p.Words())),
	}
	s.limit, s.limited = p.limits()
	s.left = o.Budget
	switch {
	case o.Budget == 0:
		s.left = DefaultBudget
	case o.Budget < 0:
		s.left = math.MaxInt64
	}
	s.nextCheck = s.left
	shares := p.shares()
	largest := int32(1)
	for _, c := range shares {
		largest = max(largest, c)
	}
	for m := range s.capacity {
		c := int32(1)
		if shares != nil {
			c = shares[m]
			if c == 0 {
				s.drains[m], c = true, largest
			}
		}
		s.capacity[m] = float64(c)
	}
	class := s.classes.of(p)
	s.items(class)
	s.orderClasses()
	s.classes.close(shares, p.leaving)
	s.cause = make([]cause, len(s.item))
	if p.Prefer != nil && p.PreferClass == nil {
		s.topic = make([]int32, 0, len(class))
		for t, n := range p.Partitions {
			for range n {
				s.topic = append(s.topic, int32(t))
			}
		}
	}
	return s
}

// orderClasses renumbers the sets of eligible members by the total weight of
// their items.
func (s *solver) orderClasses() {
	weight := make([]float64, s.classes.len())
	for i := range s.item {
		weight[s.item[i].class] += float64(s.item[i].weight)
	}
	number := s.classes.order(weight)
	for i := range s.item {
		s.item[i].class = number[s.item[i].class]
	}
}

func (o Options) settings(p *Problem) settings {
	share := func(given, standard int32) float64 {
		if given == 0 {
			given = standard
		}
		if given < 0 || o.Strict {
			return 0
		}
		return float64(given) / 1000
	}
	noise := int32(DefaultNoise)
	if p.uniform() {
		noise = -1
	}
	t := settings{
		tolerance: share(o.Tolerance, DefaultTolerance), gain: share(o.Gain, DefaultGain), noise: share(o.Noise, noise),
		maxMoves: math.MaxInt64, maxWeight: math.MaxInt64, repack: !o.NoRepack,
	}
	t.strict = t.tolerance == 0 && t.gain == 0 && t.noise == 0
	if o.MaxMoves != 0 {
		t.maxMoves = int64(max(0, o.MaxMoves))
	}
	if o.MaxWeight != 0 {
		t.maxWeight = max(0, o.MaxWeight)
	}
	return t
}

// spend subtracts steps from the remaining budget.
func (s *solver) spend(steps int) { s.left -= int64(steps) }

// mustStop reports whether the budget ran out or the context is done. It
// records the first stage at which that happened.
func (s *solver) mustStop(stage string) bool {
	if s.left <= s.nextCheck {
		s.nextCheck = s.left - checkInterval
		s.checkCancelled()
	}
	if s.left < 0 && s.stopped == "" {
		s.stopped = stage
	}
	return s.left < 0
}

// checkInterval is the work between context checks: about a millisecond.
const checkInterval = 1_000_000

// checkCancelled reports whether the context is done. If so, it empties the
// budget to stop all stages, and the result must be discarded.
func (s *solver) checkCancelled() bool {
	if !s.cancelled && s.ctx.Err() != nil {
		s.cancelled, s.left = true, -1
	}
	return s.cancelled
}

// ratioWith returns m's ratio of load to capacity with the given extra load.
func (s *solver) ratioWith(m int32, more int64) float64 {
	return float64(s.load[m]+more) / s.capacity[m]
}

// goal returns m's target plus the tolerance.
func (s *solver) goal(m int32) float64 { return float64(s.target[m] * (1 + s.o.tolerance)) }

// movable reports whether item i may leave its owner at this stage.
func (s *solver) movable(i int32) bool {
	return !s.free || s.item[i].home != s.item[i].owner
}

// cost returns the change in voluntary moves and their weight if item i goes to
// m.
func (s *solver) cost(i, m int32) (moves, weight int64) {
	switch x := &s.item[i]; x.home {
	case None:
	case x.owner:
		return int64(x.own), x.homeWeight
	case m:
		return -int64(x.own), -x.homeWeight
	}
	return 0, 0
}

// price returns how much the transfers add to the weight of unforced moves. It
// also reports whether MaxMoves and MaxWeight allow the transfers.
func (s *solver) price(hops []hop) (weight int64, allowed bool) {
	moves := int64(0)
	for _, h := range hops {
		n, w := s.cost(h.item, h.to)
		moves, weight = moves+n, weight+w
	}
	return weight, (moves <= 0 || s.moved+moves <= s.o.maxMoves) && (weight <= 0 || s.movedWeight+weight <= s.o.maxWeight)
}

// preference returns the total Prefer score of item i on member m.
func (s *solver) preference(i, m int32) (sum int64) {
	class := s.p.PreferClass
	if class == nil {
		class = s.topic
	}
	for _, q := range s.partitions(&s.item[i]) {
		sum += int64(s.p.Prefer[int(class[q])*s.p.Members+int(m)])
	}
	return sum
}

// apply performs the transfers as one step and records them in the journal. No
// transfer may lead to the member that already holds the item.
func (s *solver) apply(why Reason, member int32, hops []hop) {
	mark := len(s.journal)
	for _, h := range hops {
		c := cause{reason: why, step: s.step, member: member, giver: s.item[h.item].owner}
		c.toLoad[0] = s.load[h.to]
		if c.giver != None {
			c.giverLoad[0] = s.load[c.giver]
		}
		s.journal = append(s.journal, entry{hop: h, from: c.giver, before: s.cause[h.item], cause: c, free: s.free})
	}
	for _, h := range hops {
		s.moveItem(h)
	}
	for i := range s.journal[mark:] {
		e := &s.journal[mark+i]
		e.cause.toLoad[1] = s.load[e.to]
		if e.from != None {
			e.cause.giverLoad[1] = s.load[e.from]
		}
		s.cause[e.item] = e.cause
	}
	s.step++
}

// undo reverts and removes the entries in journal[mark:].
func (s *solver) undo(mark int) {
	for k := len(s.journal) - 1; k >= mark; k-- {
		e := &s.journal[k]
		s.moveItem(hop{e.item, e.from})
		s.cause[e.item] = e.before
		s.step = min(s.step, e.cause.step)
	}
	s.journal = s.journal[:mark]
}

// moveItem gives an item to a member, or to None, and updates all totals.
func (s *solver) moveItem(h hop) {
	x := &s.item[h.item]
	n, w := s.cost(h.item, h.to)
	s.moved, s.movedWeight = s.moved+n, s.movedWeight+w
	if a := x.owner; a != None {
		k, _ := slices.BinarySearch(s.held[a], h.item)
		s.held[a] = slices.Delete(s.held[a], k, k+1)
		s.load[a] -= x.weight
		s.count[a] -= x.size
		s.ratio[a] = float64(s.load[a]) / s.capacity[a]
	}
	if b := h.to; b != None {
		k, _ := slices.BinarySearch(s.held[b], h.item)
		s.held[b] = slices.Insert(s.held[b], k, h.item)
		s.load[b] += x.weight
		s.count[b] += x.size
		s.ratio[b] = float64(s.load[b]) / s.capacity[b]
	}
	x.owner = h.to
}

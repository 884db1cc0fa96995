package weighted

import (
	"cmp"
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
	item    []item  // sorted by ascending weight
	parts   []int32 // partition numbers, grouped by item
	split   []int32 // see Result.Split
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

	ownersFirst bool    // if true, draining members get their own items before any others
	free        bool    // if true, items that are still with their previous owner must not move
	moved       int64   // number of voluntary moves so far
	movedWeight int64   // weight of those moves
	step        int32   // number of the next step; see Move.Step
	cause       []cause // per item
	journal     []entry
	left        int64 // remaining budget
	nextCheck   int64 // ctx is checked when the remaining budget falls to this value
	stopped     string
	cancelled   bool

	// These buffers are reused, so their contents last only until the next use.
	receivers []int32  // the result of lightest
	takers    []uint64 // bit set of the members that may take one of the giver's items
	given     []int32  // items that a giver may give, or has given
	got       []int32  // items that it may get in return
	after     []int32  // a receiver's items after a proposed step
	proposal  []hop    // the step being considered
	best      []hop    // the best step so far
	sums      []int64  // net weight of each subset in tryDivisions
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

// newSolver groups a valid problem's partitions into items and classes. The
// items' homes and owners are not valid until [solver.findHomes] has run.
func newSolver(ctx context.Context, problem *Problem, options Options) *solver {
	members := problem.Members
	s := &solver{
		ctx:      ctx,
		p:        problem,
		o:        options.settings(problem),
		classes:  newClasses(problem.Words()),
		capacity: make([]float64, members),
		drains:   make([]bool, members),
		load:     make([]int64, members),
		ratio:    make([]float64, members),
		count:    make([]int32, members),
		held:     make([][]int32, members),
		target:   make([]float64, members),
		takers:   make([]uint64, max(1, problem.Words())),
	}
	s.limit, s.limited = problem.limits()

	s.left = cmp.Or(options.Budget, DefaultBudget)
	if options.Budget < 0 {
		s.left = math.MaxInt64
	}
	s.nextCheck = s.left

	// A draining member gets the largest capacity, since ratios divide by it.
	shares := problem.shares()
	largest := int32(1)
	for _, c := range shares {
		largest = max(largest, c)
	}
	for m := range s.capacity {
		capacity := int32(1)
		if shares != nil {
			capacity = shares[m]
			if capacity == 0 {
				s.drains[m] = true
				capacity = largest
			}
		}
		s.capacity[m] = float64(capacity)
	}

	// Forming items can add classes, so the classes are closed only afterwards.
	classOf := s.classes.of(problem)
	s.items(classOf)
	s.orderClasses()
	s.classes.close(shares, problem.leaving)
	s.cause = make([]cause, len(s.item))

	if problem.Prefer != nil && problem.PreferClass == nil {
		s.topic = make([]int32, 0, len(classOf))
		for topic, count := range problem.Partitions {
			for range count {
				s.topic = append(s.topic, int32(topic))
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

// settings applies the defaults. In Options, zero selects the default and a
// negative value means none.
func (o Options) settings(problem *Problem) settings {
	fraction := func(given, standard int32) float64 {
		given = cmp.Or(given, standard)
		if given < 0 || o.Strict {
			return 0
		}
		return float64(given) / 1000
	}

	// Equal weights are taken to be counts, which have no measurement error.
	// The exact solver asks no gain of their moves, and a limit must not change that.
	noise, gain := int32(DefaultNoise), int32(DefaultGain)
	if problem.uniform() {
		noise = -1
		if _, limited := problem.limits(); limited {
			gain = -1
		}
	}

	resolved := settings{
		tolerance: fraction(o.Tolerance, DefaultTolerance),
		gain:      fraction(o.Gain, gain),
		noise:     fraction(o.Noise, noise),
		maxMoves:  math.MaxInt64,
		maxWeight: math.MaxInt64,
		repack:    !o.NoRepack,
	}
	resolved.strict = resolved.tolerance == 0 && resolved.gain == 0 && resolved.noise == 0

	if o.MaxMoves != 0 {
		resolved.maxMoves = int64(max(0, o.MaxMoves))
	}
	if o.MaxWeight != 0 {
		resolved.maxWeight = max(0, o.MaxWeight)
	}
	return resolved
}

// spend subtracts steps from the remaining budget. Callers estimate their work
// as the elements that they visit, times a rough cost for each. Changing an
// estimate changes the result of a problem that exhausts its budget.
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
		s.cancelled = true
		s.left = -1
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
// the given member. Leaving home adds moves, and returning takes them back.
func (s *solver) cost(i, to int32) (moves, weight int64) {
	switch item := &s.item[i]; item.home {
	case None: // the item has to move anyway
	case item.owner:
		return int64(item.own), item.homeWeight
	case to:
		return -int64(item.own), -item.homeWeight
	}
	return 0, 0
}

// price returns how much the transfers add to the weight of unforced moves. It
// also reports whether MaxMoves and MaxWeight allow the transfers.
func (s *solver) price(hops []hop) (weight int64, allowed bool) {
	moves := int64(0)
	for _, h := range hops {
		hopMoves, hopWeight := s.cost(h.item, h.to)
		moves += hopMoves
		weight += hopWeight
	}

	movesAllowed := moves <= 0 || s.moved+moves <= s.o.maxMoves
	weightAllowed := weight <= 0 || s.movedWeight+weight <= s.o.maxWeight
	return weight, movesAllowed && weightAllowed
}

// preference returns the total Prefer score of item i on a member.
func (s *solver) preference(i, member int32) (sum int64) {
	rowOf := s.p.PreferClass
	if rowOf == nil {
		rowOf = s.topic
	}
	for _, partition := range s.partitions(&s.item[i]) {
		sum += int64(s.p.Prefer[int(rowOf[partition])*s.p.Members+int(member)])
	}
	return sum
}

// apply performs the transfers as one step and records them in the journal. No
// transfer may lead to the member that already holds the item.
func (s *solver) apply(why Reason, member int32, hops []hop) {
	// A cause holds the loads before and after the whole step, so they are read
	// before the first item moves and after the last.
	mark := len(s.journal)
	for _, h := range hops {
		record := cause{reason: why, step: s.step, member: member, giver: s.item[h.item].owner}
		record.toLoad[0] = s.load[h.to]
		if record.giver != None {
			record.giverLoad[0] = s.load[record.giver]
		}
		s.journal = append(s.journal, entry{
			hop: h, from: record.giver, before: s.cause[h.item], cause: record, free: s.free,
		})
	}

	for _, h := range hops {
		s.moveItem(h)
	}

	for i := range s.journal[mark:] {
		entry := &s.journal[mark+i]
		entry.cause.toLoad[1] = s.load[entry.to]
		if entry.from != None {
			entry.cause.giverLoad[1] = s.load[entry.from]
		}
		s.cause[entry.item] = entry.cause
	}
	s.step++
}

// applyMove gives item i to a member, as a step of its own.
func (s *solver) applyMove(why Reason, i, to int32) {
	s.proposal = append(s.proposal[:0], hop{i, to})
	s.apply(why, to, s.proposal)
}

// movedSince lists the item of each entry in journal[mark:]. It reuses s.given.
func (s *solver) movedSince(mark int) []int32 {
	s.given = s.given[:0]
	for _, entry := range s.journal[mark:] {
		s.given = append(s.given, entry.item)
	}
	return s.given
}

// hasRoom reports whether a member's limit allows that many more partitions.
// The number may be negative. It is added to the count, because arithmetic on a
// limit of math.MaxInt32 could overflow.
func (s *solver) hasRoom(member, partitions int32) bool {
	return s.count[member]+partitions <= s.limit[member]
}

// undo reverts and removes the entries in journal[mark:].
func (s *solver) undo(mark int) {
	for k := len(s.journal) - 1; k >= mark; k-- {
		entry := &s.journal[k]
		s.moveItem(hop{entry.item, entry.from})
		s.cause[entry.item] = entry.before
		s.step = min(s.step, entry.cause.step)
	}
	s.journal = s.journal[:mark]
}

// moveItem gives an item to a member, or to None, and updates all totals.
func (s *solver) moveItem(move hop) {
	item := &s.item[move.item]
	moves, weight := s.cost(move.item, move.to)
	s.moved += moves
	s.movedWeight += weight

	if from := item.owner; from != None {
		k, _ := slices.BinarySearch(s.held[from], move.item)
		s.held[from] = slices.Delete(s.held[from], k, k+1)
		s.load[from] -= item.weight
		s.count[from] -= item.size
		s.ratio[from] = float64(s.load[from]) / s.capacity[from]
	}

	if to := move.to; to != None {
		k, _ := slices.BinarySearch(s.held[to], move.item)
		s.held[to] = slices.Insert(s.held[to], k, move.item)
		s.load[to] += item.weight
		s.count[to] += item.size
		s.ratio[to] = float64(s.load[to]) / s.capacity[to]
	}
	item.owner = move.to
}

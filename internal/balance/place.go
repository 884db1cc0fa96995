package balance

import "slices"

// A placement turns per-member counts into an owner for each partition. Owners
// keep as many partitions as their quota allows. When partitions must move, it
// favours rack locality first and an even spread of each topic second.
type placement struct {
	problem   *Problem
	bases     []int32  // the result of Problem.offsets
	racks     bool     // whether both members and partitions have racks
	rackMasks          // set only if racks is true
	owner     []int32  // the resulting owner of each partition
	quota     []int32  // per member, how many partitions of the current topic class it must get; 0 between classes
	owned     []int32  // per member, how many partitions of the current topic class it holds; 0 between classes
	seen      []int32  // per member, how many partitions of the current topic it holds; 0 between topics
	pooled    []int32  // per topic of the current class, the number of partitions that need an owner
	member    []uint64 // bit set of the current topic class's subscribers
	ring      []int32  // circular list of the members that receive partitions
	pool      []int32  // scratch space for the topic method
	loads     []int32  // the resulting partition count of each member
	items     []item   // partitions of members with more than their quota
	runs      []run    // scratch space for the giveUp method
	highest   []int32  // scratch space for dropLevel
	end       []int32  // per member, the end of its range in items, or -1; all -1 between classes

	voluntary, placed int64
}

func newPlacement(p *Problem, bases []int32) *placement {
	placer := &p.memory.placement
	*placer = placement{
		problem: p, bases: bases, racks: p.MemberRack != nil && p.RackStart != nil,
		owner: make([]int32, bases[len(bases)-1]),
		quota: p.memory.int32s(p.Members), owned: p.memory.int32s(p.Members),
		pooled: p.memory.int32s(len(p.Partitions)),
	}
	if placer.racks {
		placer.rackMasks = newRackMasks(p)
	}
	return placer
}

// offsets returns the index in Owner at which each topic starts, followed by
// the total number of partitions.
func (p *Problem) offsets() []int32 {
	bases := p.memory.int32s(len(p.Partitions) + 1)
	for t, n := range p.Partitions {
		bases[t+1] = bases[t] + n
	}
	return bases
}

// misses reports whether the member is in none of the partition's racks. It
// returns false if the racks of either are unknown.
func (p *Problem) misses(partition, member int32) bool {
	rack := p.MemberRack[member]
	if rack < 0 {
		return false
	}
	from, to := p.RackStart[partition], p.RackStart[partition+1]
	return from < to && !slices.Contains(p.PartitionRacks[from:to], rack)
}

// unassigned clears the owners of topics that nobody subscribes to.
func (s *placement) unassigned(all []int32) {
	for t := range s.problem.Partitions {
		if len(s.problem.subscribers(int32(t), all)) == 0 {
			fill(s.owner[s.bases[t]:s.bases[t+1]], None)
		}
	}
}

// subscribed records which members subscribe to the topics being placed.
func (s *placement) subscribed(row []rowWord) {
	if s.member == nil {
		s.member = s.problem.memory.uint64s((s.problem.Members + 63) / 64)
	}
	clear(s.member)
	for _, w := range row {
		s.member[w.place] = w.bits
	}
}

// ownerOf returns the previous owner of a partition, or None if that member no
// longer subscribes to the topic.
func (s *placement) ownerOf(partition int32) int32 {
	if s.problem.Owner == nil {
		return None
	}

	// The unsigned comparison also rejects negative owners.
	owner := s.problem.Owner[partition]
	if uint32(owner) < uint32(s.problem.Members) && (s.problem.Start == nil || has(s.member, owner)) {
		return owner
	}
	return None
}

// topic places the partitions of a topic. The members' quotas must add up to
// its partition count.
func (s *placement) topic(topic int32, members []int32) {
	if s.pool == nil {
		s.pool = s.problem.memory.int32s(int(slices.Max(s.problem.Partitions)))
	}
	pool := s.pool[:0]
	from, to := s.bases[topic], s.bases[topic+1]
	var previous []int32
	if s.problem.Owner != nil {
		previous = s.problem.Owner[from:to]
	}

	// Owners keep their lowest partitions, up to their quotas. A member that no
	// longer subscribes has no quota.
	quota := s.quota
	owner := s.owner[from:to]
	for i := from; i < to; i++ {
		if previous != nil {
			if keeper := previous[i-from]; uint32(keeper) < uint32(len(quota)) && quota[keeper] > 0 {
				quota[keeper]--
				owner[i-from] = keeper
				continue
			}
		}

		if s.ownerOf(i) >= 0 {
			s.voluntary++
		} else {
			s.placed++
		}
		pool = append(pool, i)
	}

	// The other partitions fill the remaining quotas.
	next := 0
	for _, m := range members {
		for ; s.quota[m] > 0; s.quota[m]-- {
			s.owner[pool[next]] = m
			next++
		}
	}
}

// class places the partitions of topics with the same subscribers. The members'
// quotas must add up to the partition count, and s.owned must count the current
// owners.
func (s *placement) class(topics, members []int32) {
	// With one topic and no racks, it does not matter which partitions move.
	if len(topics) == 1 && !s.racks {
		s.topic(topics[0], members)
		for _, m := range members {
			s.owned[m] = 0
		}
		return
	}

	// A member above its quota may give up any of its partitions.
	candidates := 0
	receivers := int32(0)
	for _, m := range members {
		switch {
		case s.owned[m] > s.quota[m]:
			candidates += int(s.owned[m])
		case s.owned[m] < s.quota[m]:
			receivers++
		}
	}

	// Start from the current owners, take the excess away, and deal out all
	// partitions that then have no owner.
	s.pooled = s.pooled[:len(topics)]
	if candidates > 0 {
		s.reserveItems(members, candidates)
	}
	for k, t := range topics {
		s.pooled[k] = s.inheritOwners(int32(k), s.bases[t], s.bases[t+1], candidates > 0)
		s.placed += int64(s.pooled[k])
	}
	if candidates > 0 {
		s.giveUp(members, receivers)
	}
	s.deal(topics, members)

	// The next class expects these counts to be zero.
	for _, m := range members {
		s.owned[m], s.quota[m] = 0, 0
	}
}

// inheritOwners copies a topic's current owners into the result. If the list
// argument is true, it adds the partitions of members above their quota to
// s.items. It returns the number of unowned partitions.
func (s *placement) inheritOwners(topic, from, to int32, list bool) (missing int32) {
	if s.problem.Owner == nil {
		fill(s.owner[from:to], None)
		return to - from
	}

	owner := s.owner[from:to]
	missing = s.problem.copyOwners(owner, s.problem.Owner[from:to], s.member)
	if !list {
		return missing
	}

	// Only members above their quota have a range in items.
	end := s.end
	items := s.items
	for i, member := range owner {
		if uint(member) < uint(len(end)) && end[member] >= 0 {
			items[end[member]] = item{from + int32(i), topic}
			end[member]++
		}
	}
	return missing
}

// copyOwners copies a topic's owners, replacing non-subscribers with None. It
// returns the number of unowned partitions.
func (p *Problem) copyOwners(to, from []int32, subscribers []uint64) (missing int32) {
	// As unsigned numbers, negative owners are out of range too.
	members := uint32(p.Members)
	to = to[:len(from)]

	// If everyone subscribes, a loop without branches will do. One shared loop
	// makes a leave in BenchmarkEqual up to a sixth slower; see "Fast paths" in
	// the package comment.
	if p.Start == nil {
		for i, owner := range from {
			// The difference is negative if the owner is out of range. The
			// shift then yields -1, which is None, and otherwise 0.
			invalid := int32((int64(members) - 1 - int64(uint32(owner))) >> 63)
			to[i] = owner | invalid
			missing -= invalid
		}
		return missing
	}

	for i, owner := range from {
		if uint32(owner) >= members || !has(subscribers, owner) {
			owner = None
			missing++
		}
		to[i] = owner
	}
	return missing
}

// tally adds each member's partitions to counts. It skips owners out of range.
func tally(counts, owners []int32) {
	for _, m := range owners {
		if uint(m) < uint(len(counts)) {
			counts[m]++
		}
	}
}

// untally resets the counts that [tally] has incremented. All owners must be
// valid indexes into counts.
//
// Clearing everything is faster unless the owners are few. The loop alone makes
// a leave in BenchmarkEqual about a fifth slower.
func untally(counts, owners []int32) {
	if len(counts) <= 8*len(owners) {
		clear(counts)
		return
	}
	for _, m := range owners {
		counts[m] = 0
	}
}

// fill sets every element to value. A plain loop makes a fresh group in
// sticky's BenchmarkGrid about a tenth slower; see "Fast paths" in the package
// comment.
func fill(list []int32, value int32) {
	// Write a few elements, then copy the filled part in growing pieces. The
	// sizes affect speed alone.
	const firstPiece, maxPiece = 16, 1024
	filled := min(len(list), firstPiece)
	for i := range filled {
		list[i] = value
	}
	for filled < len(list) {
		filled += copy(list[filled:], list[:min(filled, maxPiece)])
	}
}

// keep leaves all partitions of these topics with their owners.
func (s *placement) keep(topics []int32) {
	for _, t := range topics {
		copy(s.owner[s.bases[t]:s.bases[t+1]], s.problem.Owner[s.bases[t]:s.bases[t+1]])
	}
}

// fromNetwork turns the network's flow into partition owners. It handles one
// class (topics with the same subscribers) at a time.
func (s *placement) fromNetwork(net *network) {
	s.loads = make([]int32, net.memberN)
	for m, load := range net.load {
		s.loads[net.caller[m]] = load
	}

	if net.unchanged() {
		s.keep(net.topics)
		return
	}

	// What a member holds in the flow becomes its quota. Members that neither
	// hold nor owned partitions of the class play no part.
	members := net.problem.memory.int32s(int(net.memberN))
	for class := range net.classN {
		members = members[:0]
		for i := net.rowStart[class]; i < net.rowStart[class+1]; i++ {
			word := &net.row[i]
			for rest := word.holds | word.free; rest != 0; rest &= rest - 1 {
				offset := lowest(rest)
				member := net.caller[word.place*64+offset]
				pair := word.pair(offset)
				s.quota[member] = net.held[pair]
				s.owned[member] = net.owned[pair]
				members = append(members, member)
			}
		}

		s.subscribed(net.sets.row(class))
		s.class(net.of(class), members)
	}
}

package handover

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// A postponer chooses the moves that must wait until the new owner has
// prepared.
type postponer struct {
	join   *protocol.Join
	table  *strategy.Table
	within strategy.Constraints

	// units names the unit of each partition that goes to a member together
	// with another partition.
	units     map[strategy.TopicPartition]string
	prepares  map[string]bool
	done      map[move]bool
	releasing map[strategy.TopicPartition]bool
}

// A move identifies partitions that go to one member together: either a unit
// (see [strategy.UnitProvider]) or a single partition.
type move struct {
	to, unit  string
	partition strategy.TopicPartition
}

func newPostponer(j *protocol.Join, t *strategy.Table, a *strategy.Assignment, policy Policy) *postponer {
	p := &postponer{
		join: j, table: t, within: policy.Within, units: sharedUnits(t, a, policy.Units),
		prepares: map[string]bool{}, done: map[move]bool{}, releasing: map[strategy.TopicPartition]bool{},
	}

	for i, prep := range j.Preparations {
		m := &j.Members[i]
		p.prepares[m.ID] = prep.Enabled
		for _, at := range partitionlist.Flatten(m.Releasing) {
			p.releasing[at] = true
		}
		for _, at := range partitionlist.Flatten(prep.Done) {
			p.done[move{to: m.ID, partition: at}] = true
		}
	}
	return p
}

// A memberUnit is the part of a unit that goes to one member.
type memberUnit struct {
	member int32
	name   string
}

// sharedUnits returns the value of [postponer.units].
func sharedUnits(
	t *strategy.Table, a *strategy.Assignment, provider strategy.UnitProvider,
) map[strategy.TopicPartition]string {
	if provider == nil {
		return nil
	}

	first := map[memberUnit]int{}
	names := map[strategy.TopicPartition]string{}
	for i, to := range Destinations(t, a) {
		topic, partition := t.Locate(i)
		unit := memberUnit{to, provider.Unit(t.Group, &t.Group.Topics[topic], partition)}
		if to < 0 || unit.name == "" {
			continue
		}

		other, seen := first[unit]
		if !seen {
			first[unit] = i
			continue
		}
		names[t.Name(other)] = unit.name
		names[t.Name(i)] = unit.name
	}
	return names
}

// postpone selects the partitions whose move must wait for the new owner to
// prepare. The result maps each such partition to its current owner, which
// keeps the partition for now.
func (p *postponer) postpone(
	a *strategy.Assignment, detours map[strategy.TopicPartition]string,
) map[strategy.TopicPartition]string {
	t := p.table
	next := Destinations(t, a)
	members := memberNumbers(t)
	for at, via := range detours {
		next[PartitionNumber(t, at)] = members[via]
	}

	moves := p.unpreparedMoves(a, next)
	p.keepLimits(moves, next)

	waiting := map[string][]strategy.TopicPartition{}
	for m, parts := range moves {
		waiting[m.to] = append(waiting[m.to], parts...)
	}

	postponed := map[strategy.TopicPartition]string{}
	for _, at := range reportable(a, waiting) {
		postponed[at] = t.Group.Members[ownerOf(t, at)].ID
	}
	return postponed
}

// unpreparedMoves returns the moves that can wait, and that their new owners
// have yet to prepare. The argument next holds each partition's next owner.
func (p *postponer) unpreparedMoves(a *strategy.Assignment, next []int32) map[move][]strategy.TopicPartition {
	moves := map[move][]strategy.TopicPartition{}
	unprepared := map[move]bool{}
	urgent := map[move]bool{}
	scattered := p.scatteredUnits(next)

	for _, u := range a.Unassigned {
		at := strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}
		i := PartitionNumber(p.table, at)
		if u.Reason != strategy.ReasonWithheld || !p.prepares[u.For] || i < 0 {
			continue
		}

		single := move{to: u.For, partition: at}
		m := single
		if unit := p.units[at]; unit != "" {
			m = move{to: u.For, unit: unit}
		}
		moves[m] = append(moves[m], at)
		unprepared[m] = unprepared[m] || !p.done[single]
		urgent[m] = urgent[m] || !p.mayStay(i) || scattered(i)
	}

	maps.DeleteFunc(moves, func(m move, _ []strategy.TopicPartition) bool { return urgent[m] || !unprepared[m] })
	return moves
}

// mayStay reports whether partition i has an owner that goes on reading it, and
// that may do so.
func (p *postponer) mayStay(i int) bool {
	owner := p.table.Keeper(i)
	if owner < 0 || p.releasing[p.table.Name(i)] {
		return false
	}
	return p.within.Eligible == nil || p.within.Eligible(owner, i)
}

// scatteredUnits returns a test of whether a partition's present owner lacks
// another partition that the constraints put with it.
func (p *postponer) scatteredUnits(next []int32) func(partition int) bool {
	together := p.within.Together
	if together == nil {
		return func(int) bool { return false }
	}

	owners, scattered := map[memberUnit]int{}, map[memberUnit]bool{}
	for i, to := range next {
		unit := memberUnit{to, together(i)}
		if owner, seen := owners[unit]; seen && unit.name != "" && owner != p.table.Owner(i) {
			scattered[unit] = true
		}
		owners[unit] = p.table.Owner(i)
	}

	return func(i int) bool { return scattered[memberUnit{next[i], together(i)}] }
}

// keepLimits removes moves from those to postpone, until no member exceeds its
// limit by keeping partitions. The argument next holds each partition's next
// owner.
func (p *postponer) keepLimits(moves map[move][]strategy.TopicPartition, next []int32) {
	if p.within.Limit == nil {
		return
	}

	// Count each member's partitions as if all moves went ahead.
	table := p.table
	counts := make([]int, len(table.Group.Members))
	for _, owner := range next {
		if owner >= 0 {
			counts[owner]++
		}
	}

	// Postponing a move shifts its partitions back to their present owners. A
	// shift by -1 undoes that.
	shift := func(parts []strategy.TopicPartition, back int) {
		for _, partition := range parts {
			counts[ownerOf(table, partition)] += back
			counts[next[PartitionNumber(table, partition)]] -= back
		}
	}
	for _, parts := range moves {
		shift(parts, 1)
	}

	ownerIsOver := func(partition strategy.TopicPartition) bool {
		owner := ownerOf(table, partition)
		return counts[owner] > p.within.Limit(owner)
	}
	// A fixed order makes the result independent of map iteration.
	order := slices.SortedFunc(maps.Keys(moves), func(a, b move) int { return moves[a][0].Compare(moves[b][0]) })

	// A move that goes ahead may take its receiver over the limit in turn.
	for before := -1; len(moves) != before; {
		before = len(moves)
		for _, m := range order {
			if slices.ContainsFunc(moves[m], ownerIsOver) {
				shift(moves[m], -1)
				delete(moves, m)
			}
		}
	}
}

// reportable limits each member's incoming partitions to as many as fit in its
// next JoinGroup metadata.
func reportable(a *strategy.Assignment, incoming map[string][]strategy.TopicPartition) (all []strategy.TopicPartition) {
	for to, parts := range incoming {
		fitting := protocol.Fit(partitionlist.Union(nil, parts), protocol.HintRoom(a.UserData[to])/4)
		all = append(all, partitionlist.Flatten(fitting)...)
	}
	return all
}

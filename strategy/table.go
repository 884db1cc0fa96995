package strategy

import (
	"slices"
)

// Special values for the owner of a partition.
const (
	NoOwner  = -1
	Disputed = -2 // two members of the same generation claim the partition, so neither may keep it
)

// A Table is an indexed form of a group, with conflicting ownership claims
// resolved. Assignors use it to work with integers instead of names. A member
// is an index into Group.Members, and a topic is an index into Group.Topics.
// Partition p of topic t has the group-wide partition number Base(t)+p. A Table
// is immutable and safe for concurrent use.
//
// If several members claim a partition, the claim with the highest generation
// wins. Within that generation, a member that subscribes to the topic wins over
// one that does not. If there is still a tie, the partition is [Disputed]
// (KAFKA-12984). Claims on partitions that the group does not have are ignored.
type Table struct {
	// Group is the group in canonical order. It shares memory with the
	// original. Pass this group to other functions instead of the original,
	// because [Tabulate] returns the cached table for it.
	Group *Group

	own  Group   // the value that the Group field points to
	base []int32 // first partition number of each topic, then the total
	// owner holds each partition's current owner: a member index, NoOwner or
	// Disputed. An owner that no longer subscribes is encoded by
	// [unsubscribed].
	owner []int32

	names topicNames
	reads subscriptions

	tidy    []bool // for each member, whether its claims are all valid and sorted; see Table.Tidy
	claimed bool   // at least one member has an ownership claim
}

// unsubscribed encodes the index of an owner that no longer subscribes to the
// topic. The result is less than [Disputed]. Calling the function on the result
// returns the original index.
func unsubscribed(member int32) int32 { return -3 - member }

// Tabulate indexes g and determines the owner of each partition. If g is
// invalid, it returns the [*GroupError] from [Group.Check].
func Tabulate(g *Group) (*Table, error) {
	if g == nil {
		return nil, &GroupError{Subject: "group", Problem: "is nil"}
	}
	if g.table != nil && g.table.Group == g {
		return g.table, nil
	}
	if err := g.Check(); err != nil {
		return nil, err
	}
	t := &Table{Group: g.sorted()}
	topics := t.Group.Topics
	t.base, t.names = make([]int32, len(topics)+1), newTopicNames(topics)
	for i := range topics {
		t.base[i+1] = t.base[i] + topics[i].Partitions
	}
	if !t.subscribe() {
		t.Group = t.Group.Canonical()
		t.subscribe()
	}
	t.resolve()
	t.own = *t.Group
	t.own.table, t.Group = t, &t.own
	return t, nil
}

// Len returns the number of partitions of all topics.
func (t *Table) Len() int { return int(t.base[len(t.base)-1]) }

// Base returns the number of the first partition of a topic.
func (t *Table) Base(topic int) int { return int(t.base[topic]) }

// Sizes returns the number of partitions of each topic, in a new list.
func (t *Table) Sizes() []int32 {
	sizes := make([]int32, len(t.Group.Topics))
	for i := range sizes {
		sizes[i] = t.Group.Topics[i].Partitions
	}
	return sizes
}

// Shares returns a new slice with each member's [Member.Share], or nil if all
// shares are 1.
func (t *Table) Shares() []int32 {
	shares := make([]int32, len(t.Group.Members))
	equal := true
	for i := range shares {
		shares[i] = t.Group.Members[i].Share()
		equal = equal && shares[i] == 1
	}
	if equal {
		return nil
	}
	return shares
}

// Locate converts partition number i to a topic index and a partition of that
// topic.
func (t *Table) Locate(i int) (topic int, partition int32) {
	topic, found := slices.BinarySearch(t.base, int32(i))
	if found {
		for t.base[topic+1] == int32(i) { // skip topics without partitions
			topic++
		}
	} else {
		topic--
	}
	return topic, int32(i) - t.base[topic]
}

// Name returns the topic name and partition for partition number i.
func (t *Table) Name(i int) TopicPartition {
	topic, p := t.Locate(i)
	return TopicPartition{Topic: t.Group.Topics[topic].Name, Partition: p}
}

// Topic returns the index of the named topic, and reports whether the group has
// it.
func (t *Table) Topic(name string) (int, bool) {
	i := t.names.find(name)
	return int(i), i >= 0
}

// Owner returns the current owner of partition number i. If there is no single
// owner, it returns NoOwner or Disputed. The owner may no longer subscribe to
// the topic.
func (t *Table) Owner(i int) int {
	if o := t.owner[i]; o > Disputed {
		return int(o)
	} else if o < Disputed {
		return int(unsubscribed(o))
	}
	return Disputed
}

// Keeper returns the current owner of partition number i if that member still
// subscribes to the topic, and [NoOwner] otherwise.
func (t *Table) Keeper(i int) int { return max(NoOwner, int(t.owner[i])) }

// Keepers returns the result of [Table.Keeper] for every partition. If a
// partition has no subscribed owner, its entry may be any negative value, not
// only NoOwner. The caller must not modify the slice.
func (t *Table) Keepers() []int32 { return t.owner }

// Tidy reports whether a member's Owned list matches its partitions in
// [Table.Keepers] exactly. They match if all the member's ownership claims are
// valid, are for subscribed topics, and are sorted as in an [Assignment].
func (t *Table) Tidy(member int) bool { return t.tidy[member] }

// Unowned returns a new owner slice for [Table.Assignment], with every entry
// set to [NoOwner].
func (t *Table) Unowned() []int32 {
	const piece = 1024 // maximum entries per copy
	owner := make([]int32, t.Len())
	n := min(len(owner), 16)
	for i := range n {
		owner[i] = NoOwner
	}
	for n < len(owner) {
		n += copy(owner[n:], owner[:min(n, piece)])
	}
	return owner
}

// resolve computes each partition's owner, and the results of [Table.Tidy],
// from the members' ownership claims.
func (t *Table) resolve() {
	g := t.Group
	t.owner = t.Unowned()
	t.tidy = make([]bool, len(g.Members))
	var disputes disputes
	for i := range g.Members {
		if len(g.Members[i].Owned) == 0 {
			t.tidy[i] = true
			continue
		}
		t.claimed = true
		t.claim(int32(i), &disputes)
	}
}

// claim records the partitions that one member claims to own.
func (t *Table) claim(member int32, disputes *disputes) {
	owned, cursor := t.Group.Members[member].Owned, t.topicCursor(member)
	tidy := true
	topic, step := cursor.first-1, int32(1)
	for k := range owned {
		claim := &owned[k]
		n := cursor.next(topic, step)
		if !t.names.is(n, claim.Topic) {
			n = t.names.find(claim.Topic)
			if n < 0 {
				tidy = false
				continue
			}
		}
		step, topic = n-topic, n
		mine := member
		if !cursor.reads(n) {
			mine = unsubscribed(member)
		}
		rest := claimFree(t.owner[t.base[n]:t.base[n+1]], claim.Partitions, mine)
		if len(rest) > 0 || step <= 0 || mine < 0 || len(claim.Partitions) == 0 {
			tidy = false
			t.contest(n, rest, mine, disputes)
		}
	}
	t.tidy[member] = tidy
}

// contest is the slow path for recording a member's claims on one topic. The
// claims may be unsorted, out of range, or in conflict with another member's
// claims.
func (t *Table) contest(topic int32, claims []int32, mine int32, disputes *disputes) {
	base, count := t.base[topic], t.base[topic+1]-t.base[topic]
	for _, p := range claims {
		if p < 0 || p >= count {
			continue
		}
		if o := &t.owner[base+p]; *o == NoOwner {
			*o = mine
		} else if *o != mine {
			*o = t.compare(*o, mine, base+p, disputes)
		}
	}
}

// claimFree is the fast path for recording a member's claims on one topic. It
// stops at the first partition that is out of order, out of range or already
// owned. It returns the remaining claims.
func claimFree(owner, claims []int32, member int32) []int32 {
	last := int32(-1)
	for k, p := range claims {
		if p <= last || uint(p) >= uint(len(owner)) || owner[p] != NoOwner {
			return claims[k:]
		}
		owner[p], last = member, p
	}
	return nil
}

// A dispute holds the generation and subscription status of the members whose
// claims on a partition are tied. Another member wins the partition only if its
// claim outranks theirs by the rules listed at [Table].
type dispute struct {
	generation int32
	subscribed bool
}

// disputes maps the number of each Disputed partition to its dispute.
type disputes map[int32]dispute

// compare returns the winner of two claims on partition number i, or Disputed
// if they tie. Arguments and result are encoded as in t.owner.
func (t *Table) compare(holder, claimant, i int32, disputes *disputes) int32 {
	rank := func(o int32) dispute {
		switch {
		case o == Disputed:
			return (*disputes)[i]
		case o < Disputed:
			return dispute{t.Group.Members[unsubscribed(o)].Generation, false}
		}
		return dispute{t.Group.Members[o].Generation, true}
	}
	was, now := rank(holder), rank(claimant)
	if now.generation < was.generation || now.generation == was.generation && was.subscribed && !now.subscribed {
		return holder
	}
	if holder >= 0 {
		t.tidy[holder] = false // Table.claim clears this flag for the other claimant
	}
	if now.generation > was.generation || now.subscribed && !was.subscribed {
		return claimant
	}
	if *disputes == nil {
		*disputes = map[int32]dispute{}
	}
	(*disputes)[i] = now
	return Disputed
}

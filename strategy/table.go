package strategy

import (
	"slices"

	"github.com/assignkit/assignkit/internal/alias"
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
func Tabulate(g *Group) (*Table, error) { return tabulate(g, nil) }

// Retabulate returns what [Tabulate] returns for g. It is faster if g is a
// changed copy of t.Group, as it does not read the subscriptions and claims
// again that are the same slices in both. So nothing that t.Group refers to may
// have been changed in place. t may be nil.
func (t *Table) Retabulate(g *Group) (*Table, error) { return tabulate(g, t) }

// tabulate indexes g. It takes what still holds from previous, which may be
// nil.
func tabulate(g *Group, previous *Table) (*Table, error) {
	if g == nil {
		return nil, &GroupError{Subject: "group", Problem: "is nil"}
	}
	// A copy of a group has the same pointer but may have been changed, so only
	// the table's own group uses the cache.
	if g.table != nil && g.table.Group == g {
		return g.table, nil
	}
	if err := g.Check(); err != nil {
		return nil, err
	}

	table := &Table{Group: g.sorted()}
	if previous != nil && slices.EqualFunc(previous.Group.Topics, table.Group.Topics, sameNameAndSize) {
		table.names = previous.names
		table.base = previous.base
	} else {
		previous = nil // its topic indexes mean other topics
		table.indexTopics()
	}

	// Indexing the subscriptions also checks their order, so they are sorted
	// only if that fails.
	sameReaders := previous.membersMatch(table.Group, sameSubscription)
	if sameReaders {
		table.reads = previous.reads
	} else if !table.subscribe(previous) {
		table.Group = table.Group.Canonical()
		table.subscribe(previous)
	}

	if sameReaders && previous.membersMatch(table.Group, sameClaims) {
		table.owner = previous.owner
		table.tidy = previous.tidy
		table.claimed = previous.claimed
	} else {
		table.resolve()
	}

	// The cache goes into a copy, because the caller's group must not be
	// modified.
	table.own = *table.Group
	table.own.table = table
	table.Group = &table.own
	return table, nil
}

// indexTopics numbers the group's topics and their partitions.
func (t *Table) indexTopics() {
	topics := t.Group.Topics
	t.names = newTopicNames(topics)
	t.base = make([]int32, len(topics)+1)
	for i := range topics {
		t.base[i+1] = t.base[i] + topics[i].Partitions
	}
}

// membersMatch reports whether each member of g matches the table's member with
// the same index. A nil table matches no group.
func (t *Table) membersMatch(g *Group, match func(a, b *Member) bool) bool {
	if t == nil || len(t.Group.Members) != len(g.Members) {
		return false
	}
	for i := range g.Members {
		if !match(&t.Group.Members[i], &g.Members[i]) {
			return false
		}
	}
	return true
}

func sameNameAndSize(a, b Topic) bool { return a.Name == b.Name && a.Partitions == b.Partitions }

// sameSubscription compares all that [Table.subscribe] reads of a member.
func sameSubscription(a, b *Member) bool {
	return a.Draining == b.Draining && alias.Same(a.Topics, b.Topics)
}

// sameClaims compares all that [Table.resolve] reads of a member.
func sameClaims(a, b *Member) bool {
	return a.Generation == b.Generation && alias.Same(a.Owned, b.Owned)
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
		topic-- // the search stopped at the first topic that starts after i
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

// memberIndexes returns each member's index by its id.
func (t *Table) memberIndexes() map[string]int32 {
	indexes := make(map[string]int32, len(t.Group.Members))
	for m := range t.Group.Members {
		indexes[t.Group.Members[m].ID] = int32(m)
	}
	return indexes
}

// Owner returns the current owner of partition number i. If there is no single
// owner, it returns NoOwner or Disputed. The owner may no longer subscribe to
// the topic.
func (t *Table) Owner(i int) int {
	owner := t.owner[i]
	if owner < Disputed {
		return int(unsubscribed(owner))
	}
	return int(owner)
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
	return slices.Repeat([]int32{NoOwner}, t.Len())
}

// resolve computes each partition's owner, and the results of [Table.Tidy],
// from the members' ownership claims.
func (t *Table) resolve() {
	group := t.Group
	t.owner = t.Unowned()
	t.tidy = make([]bool, len(group.Members))

	var disputes disputes
	for i := range group.Members {
		if len(group.Members[i].Owned) == 0 {
			t.tidy[i] = true
			continue
		}
		t.claimed = true
		t.claim(int32(i), &disputes)
	}
}

// claim records the partitions that one member claims to own.
func (t *Table) claim(member int32, disputes *disputes) {
	owned := t.Group.Members[member].Owned
	cursor := t.topicCursor(member)
	tidy := true
	previous := cursor.first - 1
	step := int32(1)
	for k := range owned {
		claim := &owned[k]

		// A member's topics tend to be evenly spaced, so guess the next one.
		// Looking each up makes sticky's BenchmarkGrid over a fifth slower.
		topic := cursor.next(previous, step)
		if !t.names.is(topic, claim.Topic) {
			topic = t.names.find(claim.Topic)
			if topic < 0 {
				tidy = false
				continue
			}
		}
		step = topic - previous
		previous = topic

		claimant := member
		if !cursor.reads(topic) {
			claimant = unsubscribed(member)
		}
		rest := claimFree(t.owner[t.base[topic]:t.base[topic+1]], claim.Partitions, claimant)

		// Table.Assignment reuses a tidy list as it is, so anything that an
		// assignment may not contain makes the list untidy.
		if len(rest) > 0 || step <= 0 || claimant < 0 || len(claim.Partitions) == 0 {
			tidy = false
			t.contest(topic, rest, claimant, disputes)
		}
	}
	t.tidy[member] = tidy
}

// contest is the slow path for recording a member's claims on one topic. The
// claims may be unsorted, out of range, or in conflict with another member's
// claims.
func (t *Table) contest(topic int32, claims []int32, claimant int32, disputes *disputes) {
	base := t.base[topic]
	count := t.base[topic+1] - base
	for _, partition := range claims {
		if partition < 0 || partition >= count {
			continue
		}

		if owner := &t.owner[base+partition]; *owner == NoOwner {
			*owner = claimant
		} else if *owner != claimant {
			*owner = t.compare(*owner, claimant, base+partition, disputes)
		}
	}
}

// claimFree is the fast path for recording a member's claims on one topic. It
// stops at the first partition that is out of order, out of range or already
// owned. It returns the remaining claims. This path saves up to a tenth in
// sticky's BenchmarkGrid.
func claimFree(owner, claims []int32, member int32) []int32 {
	last := int32(-1)
	for k, p := range claims {
		if p <= last || uint(p) >= uint(len(owner)) || owner[p] != NoOwner {
			return claims[k:]
		}
		owner[p] = member
		last = p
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

// compare returns the winner of two claims on a partition, or Disputed if they
// tie. The holder, the claimant and the result are encoded as in t.owner.
func (t *Table) compare(holder, claimant, number int32, disputes *disputes) int32 {
	rank := func(owner int32) dispute {
		switch {
		case owner == Disputed:
			return (*disputes)[number]
		case owner < Disputed:
			return dispute{t.Group.Members[unsubscribed(owner)].Generation, false}
		}
		return dispute{t.Group.Members[owner].Generation, true}
	}

	was, now := rank(holder), rank(claimant)
	if now.generation < was.generation || now.generation == was.generation && was.subscribed && !now.subscribed {
		return holder
	}

	// The holder loses the partition, to the claimant or to a dispute.
	if holder >= 0 {
		t.tidy[holder] = false // Table.claim clears this flag for the other claimant
	}
	if now.generation > was.generation || now.subscribed && !was.subscribed {
		return claimant
	}

	// Disputed names no member, so keep the rank for comparing later claims.
	if *disputes == nil {
		*disputes = map[int32]dispute{}
	}
	(*disputes)[number] = now
	return Disputed
}

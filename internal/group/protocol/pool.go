package protocol

import (
	"bytes"
	"hash/maphash"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/alias"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// A pool allocates decoded values, and shares them between a group's members.
type pool struct {
	names names
	racks map[string]string
	free  []strategy.TopicPartitions
	spare []int32
	room  int // total input size, which limits preallocation

	// The last partition list decoded, and its bytes. raw is nil if encoding
	// the list would give different bytes.
	partitions []strategy.TopicPartitions
	raw        []byte

	// These fields cache topic lists for [pool.shared].
	lists []topicList
	byRaw map[uint64]int32 // maps a hash of topicList.raw to the index of the latest list with that hash
	seed  maphash.Seed
	last  int // the list that the previous member sent

	// These fields serve subscriptions that a client has decoded.
	given, sorted []string        // the previous member's topics
	subscribed    map[string]bool // the topics of all
}

// newPool returns a pool for a group with size bytes of metadata. The zero pool
// suffices for a single subscription.
func newPool(size int) *pool {
	return &pool{room: size, byRaw: map[uint64]int32{}, seed: maphash.MakeSeed(), subscribed: map[string]bool{}}
}

// These chunk sizes balance the waste at the end of each chunk against the
// unused part of the last one.
const (
	chunkEntries = 8 << 10
	chunkNumbers = 64 << 10
)

// entries returns space for n entries. The space is reused unless
// [pool.consume] is called.
func (p *pool) entries(n int) []strategy.TopicPartitions {
	if n > len(p.free) {
		p.free = make([]strategy.TopicPartitions, max(n, min(chunkEntries, p.room/64)))
	}
	return p.free[:n]
}

// numbers returns space for n partition numbers. The space is reused unless
// [pool.consume] is called.
func (p *pool) numbers(n int) []int32 {
	if n > len(p.spare) {
		p.spare = make([]int32, max(n, min(chunkNumbers, p.room/16)))
	}
	return p.spare[:n]
}

// consume marks the given amounts of space as used. Later allocations reuse the
// remaining space.
func (p *pool) consume(entries, numbers int) {
	p.free, p.spare = p.free[entries:], p.spare[numbers:]
}

// written returns the bytes that list was decoded from. It returns nil unless
// list is the most recently decoded list and all its topics had partitions.
func (p *pool) written(list []strategy.TopicPartitions) []byte {
	if !alias.Same(list, p.partitions) {
		return nil
	}
	return p.raw
}

// rack returns the rack name in raw as an interned string.
func (p *pool) rack(raw []byte) string {
	if known, ok := p.racks[string(raw)]; ok {
		return known
	}

	if p.racks == nil {
		p.racks = map[string]string{}
	}
	s := string(raw)
	p.racks[s] = s
	return s
}

// A topicList is a decoded topic array that members can share.
type topicList struct {
	raw      []byte // the encoded array, including its length
	topics   []string
	unmarked []int32 // numbers of the topics that [pool.accept] has yet to mark as subscribed
	next     int32   // another list with the same hash, or -1
}

// topics reads an array of topics. If the pool is shared by a whole group, the
// result is sorted and has no duplicates.
func (p *pool) topics(r *reader, field string) []string {
	if p.byRaw != nil {
		return p.shared(r, field)
	}
	return p.names.strings(r.names(field, p))
}

// shared reads an array of topics, and returns the same slice for equal bytes.
// Most members have the same subscription, so it is decoded only once, and
// assignors can compare the slices by address.
func (p *pool) shared(in *reader, field string) []string {
	// Try the previous member's list first, which needs no hash.
	rest := in.data[in.at:]
	if p.last < len(p.lists) {
		// An encoded array starts with its length. If the input starts with the
		// cached array's bytes, the two arrays are therefore equal.
		if l := &p.lists[p.last]; bytes.HasPrefix(rest, l.raw) {
			in.at += len(l.raw)
			return l.topics
		}
	}

	// Find the end of the array without decoding its names.
	skip := reader{data: rest}
	for range skip.count("", 2) {
		skip.text("")
	}
	if skip.err != nil {
		in.names(field, p) // decode again, only to record the error
		return nil
	}

	// Lists with the same hash form a chain.
	raw := rest[:skip.at]
	hash := maphash.Bytes(p.seed, raw)
	first, known := p.byRaw[hash]
	if !known {
		first = -1
	}
	for i := first; i >= 0; i = p.lists[i].next {
		if l := &p.lists[i]; bytes.Equal(l.raw, raw) {
			in.at += len(raw)
			p.last = int(i)
			return l.topics
		}
	}

	// No member has sent this list before.
	list := topicList{raw: raw, unmarked: in.names(field, p), next: first}
	if in.err != nil {
		return nil
	}
	list.topics = p.names.strings(list.unmarked)
	if !slices.IsSorted(list.topics) {
		slices.Sort(list.topics)
	}
	list.topics = slices.Compact(list.topics)

	p.last = len(p.lists)
	p.byRaw[hash] = int32(p.last)
	p.lists = append(p.lists, list)
	return list.topics
}

// subscription returns a member's subscription, and notes its topics. Those of
// an unreadable one do not count as the group's.
func (p *pool) subscription(m *JoinMember) (Subscription, error) {
	if m.Decoded != nil {
		return p.adopt(*m.Decoded), nil
	}
	if len(m.Metadata) == 0 {
		return Subscription{}, ErrNoMetadata
	}

	s, err := decodeSubscription(m.Metadata, p)
	if err == nil {
		p.accept()
	}
	return s, err
}

// adopt sorts a subscription's lists, whose order depends on the client.
func (p *pool) adopt(s Subscription) Subscription {
	if !slices.Equal(s.Topics, p.given) {
		p.given = s.Topics
		p.sorted = append([]string(nil), s.Topics...)
		slices.Sort(p.sorted)
		p.sorted = slices.Compact(p.sorted)
		for _, topic := range p.sorted {
			p.subscribed[topic] = true
		}
	}
	s.Topics = p.sorted

	owned := partitionlist.Sorted(s.Owned)
	s.Owned = nil
	for _, tp := range owned {
		if len(tp.Partitions) > 0 {
			s.Owned = append(s.Owned, tp)
		}
	}
	return s
}

// accept marks the topics of the most recently read list as subscribed.
func (p *pool) accept() {
	l := &p.lists[p.last]
	for _, i := range l.unmarked {
		p.names.read[i] = true
	}
	l.unmarked = nil
}

// accepted returns all topics that are marked as subscribed, sorted.
func (p *pool) accepted() []string {
	all := make([]string, 0, len(p.names.list)+len(p.subscribed))
	for i, name := range p.names.list {
		if p.names.read[i] {
			all = append(all, name)
		}
	}
	all = slices.AppendSeq(all, maps.Keys(p.subscribed))
	slices.Sort(all)
	return slices.Compact(all)
}

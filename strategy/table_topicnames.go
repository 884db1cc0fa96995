package strategy

import (
	"slices"

	"github.com/assignkit/assignkit/internal/balance"
)

// topicNames is a hash table from topic name to index. A Go map makes sticky's
// BenchmarkGrid up to a quarter slower.
type topicNames struct {
	names      []string // sorted
	hashes     []uint64 // the hash of each name, in the same order
	unusedHash uint64   // differs from every name's hash
	slots      []int32  // open-addressing table, at most half full; each slot is a topic index+1, or 0 if free
	shift      uint     // how far to shift a hash to get an index into slots
}

func newTopicNames(topics []Topic) topicNames {
	index := topicNames{names: make([]string, len(topics)), hashes: make([]uint64, len(topics)), shift: 63}

	// The size is a power of two, so that a hash's top bits select a slot.
	size := 2
	for size < 2*len(topics) {
		size *= 2
		index.shift--
	}

	index.slots = make([]int32, size)
	for i := range topics {
		hash := hashName(topics[i].Name)
		index.names[i] = topics[i].Name
		index.hashes[i] = hash
		slot := index.slot(hash)
		for index.slots[slot] != 0 {
			slot = (slot + 1) & (size - 1)
		}
		index.slots[slot] = int32(i) + 1
	}

	for slices.Contains(index.hashes, index.unusedHash) {
		index.unusedHash++
	}
	return index
}

// hashName hashes a name's length and its first and last eight bytes, where
// topic names usually differ. At worst, collisions make a lookup a linear
// search.
func hashName(name string) uint64 {
	const odd = 0x9E3779B97F4A7C15 // 2^64 divided by the golden ratio
	hash := uint64(len(name))
	if len(name) < 8 {
		for i := range len(name) {
			hash = hash<<8 | uint64(name[i])
		}
		return hash * odd
	}
	hash += loadUint64(name[len(name)-8:]) * odd
	return (hash ^ hash>>29 ^ loadUint64(name)) * odd
}

// loadUint64 reads the first eight bytes in little-endian order.
func loadUint64(s string) uint64 {
	_ = s[7] // one bounds check for all eight reads
	return uint64(s[0]) | uint64(s[1])<<8 | uint64(s[2])<<16 | uint64(s[3])<<24 |
		uint64(s[4])<<32 | uint64(s[5])<<40 | uint64(s[6])<<48 | uint64(s[7])<<56
}

// slot returns the first slot to probe for a hash, by Fibonacci hashing.
func (n *topicNames) slot(hash uint64) int { return int(hash * 0x9E3779B97F4A7C15 >> n.shift) }

// find returns the number of the topic with this name, or -1.
func (n *topicNames) find(name string) int32 {
	hash := hashName(name)
	for slot := n.slot(hash); n.slots[slot] != 0; slot = (slot + 1) & (len(n.slots) - 1) {
		if i := n.slots[slot] - 1; n.hashes[i] == hash && n.names[i] == name {
			return i
		}
	}
	return -1
}

// guess looks up a name like [topicNames.find], but tries the given index
// first.
func (n *topicNames) guess(guess int32, name string) int32 {
	if n.is(guess, name) {
		return guess
	}
	return n.find(name)
}

// The method "is" reports whether the topic at an index has this name. Hot
// loops use it together with [topicNames.find], because [topicNames.guess] is
// too large to be inlined.
func (n *topicNames) is(number int32, name string) bool {
	return uint(number) < uint(len(n.names)) && n.names[number] == name
}

// A nameSearch converts lists of topic names to indexes, reusing its buffers.
type nameSearch struct {
	names  *topicNames
	hashes []uint64 // scratch buffer
	lists  int32Arena
	every  []int32 // all topic indexes, in ascending order
}

// run returns the indexes of the named topics if those indexes are consecutive.
// That is true of a subscription to all topics, or to all topics with one
// prefix. Without this path, sticky's BenchmarkGrid is up to a fifth slower.
func (s *nameSearch) run(names []string) (numbers []int32, ok bool) {
	if len(names) == 0 {
		return nil, false
	}

	known := s.names.names
	from := int(s.names.guess(0, names[0]))
	to := from + len(names)
	if from < 0 || to > len(known) || known[to-1] != names[len(names)-1] || !slices.Equal(known[from:to], names) {
		return nil, false
	}

	if s.every == nil {
		s.every = balance.UpTo[int32](len(known))
	}
	return s.every[from:to:to], true
}

// The method "all" returns the topic indexes for a sorted list of existing
// topics. If it returns false, the caller must look up each name separately.
//
// One branch-free pass matches the hashes, and a second pass verifies the
// names. Separate lookups make sticky's BenchmarkAssign up to a third slower.
func (s *nameSearch) all(names []string) (numbers []int32, ok bool) {
	numbers, ok = s.run(names)
	if ok {
		return numbers, true
	}

	// The pass visits every topic of the group, which a short list does not
	// repay.
	index := s.names
	if len(names) > len(index.names) || len(names)*8 < len(index.names) {
		return nil, false
	}

	// The extra last hash matches no topic, and so ends the matching.
	hashes := slices.Grow(s.hashes[:0], len(names)+1)[:len(names)+1]
	s.hashes = hashes
	for k, name := range names {
		hashes[k] = hashName(name)
	}
	hashes[len(names)] = index.unusedHash

	// Both lists are in name order. Each topic overwrites the next result,
	// which is kept only if the hashes match.
	numbers = s.lists.empty(len(names) + 1)[:len(names)+1]
	matched := 0
	for i, hash := range index.hashes {
		numbers[matched] = int32(i)
		step := 0
		if hashes[matched] == hash {
			step = 1
		}
		matched += step
	}
	if matched != len(names) {
		return nil, false
	}

	// Different names can have the same hash.
	numbers = numbers[:matched]
	for k, i := range numbers {
		if index.names[i] != names[k] {
			return nil, false
		}
	}
	return numbers, true
}

package balance

import "slices"

// classes groups topics that have the same subscribers. The partitions of one
// class are interchangeable when counting loads and moves. The topics of class
// c are topics[start[c]:start[c+1]], in ascending order, and its subscribers
// are sets.row(c). Classes are sorted by number of subscribers, then by first
// topic. Topics without partitions or without subscribers are in no class.
type classes struct {
	count  int
	start  []int32
	topics []int32
	sets   rows
	full   int // number of 64-bit words in a bit set of all members
}

var hashMask = ^uint64(0) // tests change this to make every hash collide

// newClasses groups p's assignable topics by their subscribers.
func newClasses(p *Problem) *classes {
	result := &classes{full: (p.Members + 63) / 64}
	topics := sortedTopics(p)
	if len(topics) == 0 {
		result.start, result.sets.start = make([]int32, 1), make([]int32, 1)
		return result
	}

	// If everyone subscribes to everything, there is one class.
	if p.Start == nil {
		result.count = 1
		result.start = []int32{0, int32(len(topics))}
		result.topics = topics
		result.sets = rows{start: []int32{0, int32(result.full)}, words: appendRow(nil, p.memory.numbers(p.Members))}
		return result
	}

	sets := &result.sets
	sets.start = p.memory.int32s(len(topics) + 1)[:1]
	sets.words = p.memory.words.take(min(len(p.Subscribers), len(topics)*result.full))[:0]
	classOf := p.memory.int32s(len(p.Partitions))

	// A hash table with linear probing, at most half full, finds equal rows. A
	// slot holds a class number plus 1, or 0 if it is empty. Unlike a map, the
	// table fits in scratch memory; see "Fast paths" in the package comment.
	size := uint64(2)
	for size < 2*uint64(len(topics)) {
		size *= 2
	}
	slots := p.memory.int32s(int(size))

	for _, topic := range topics {
		// Build the topic's row after the others. It stays only if it is new.
		extended := appendRow(sets.words, p.Subscribers[p.Start[topic]:p.Start[topic+1]])
		row := extended[len(sets.words):]

		slot := (hashRow(row) & hashMask) % size
		for slots[slot] != 0 && !slices.Equal(sets.row(slots[slot]-1), row) {
			slot = (slot + 1) % size
		}
		if slots[slot] == 0 {
			result.count++
			slots[slot] = int32(result.count)
			sets.words = extended
			sets.start = append(sets.start, int32(len(extended)))
		}
		classOf[topic] = slots[slot] - 1
	}

	result.topics = topics
	result.start = p.memory.sortByKey(topics, classOf, result.count)
	return result
}

// of returns the topics of class c.
func (k *classes) of(c int32) []int32 { return k.topics[k.start[c]:k.start[c+1]] }

// sortedTopics lists the assignable topics by ascending number of subscribers,
// then by index.
func sortedTopics(p *Problem) []int32 {
	topics := p.memory.int32s(len(p.Partitions))[:0]
	degree := p.memory.int32s(len(p.Partitions))
	for t, partitions := range p.Partitions {
		degree[t] = p.Degree(t)
		if partitions > 0 && degree[t] > 0 {
			topics = append(topics, int32(t))
		}
	}

	p.memory.sortByKey(topics, degree, p.Members+1)
	return topics
}

// sortByKey sorts the list stably by key[element], which must be below keys.
// Afterwards, the elements with key k are list[start[k]:start[k+1]].
//
// With these offsets, a counting sort needs only one more pass. Using
// slices.SortStableFunc makes BenchmarkUnequal up to a tenth slower; see "Fast
// paths" in the package comment.
func (m *memory) sortByKey(list, key []int32, keys int) (start []int32) {
	start = m.int32s(keys + 1)
	for _, element := range list {
		start[key[element]+1]++
	}
	for k := range keys {
		start[k+1] += start[k]
	}

	unsorted := m.int32s(len(list))
	copy(unsorted, list)
	next := m.int32s(keys)
	copy(next, start)
	for _, element := range unsorted {
		list[next[key[element]]] = element
		next[key[element]]++
	}
	return start
}

// appendRow appends a row to a sparse bit matrix, with the given columns set.
// The columns must be ascending.
func appendRow(words []rowWord, columns []int32) []rowWord {
	last := int32(-1)
	var word *rowWord
	for _, column := range columns {
		if place := column >> 6; place != last {
			words = append(words, rowWord{place: place})
			word = &words[len(words)-1]
			last = place
		}
		word.bits |= bit(column)
	}
	return words
}

// hashRow is a multiplicative hash. Its factor is 2⁶⁴ divided by the golden
// ratio, and the shift mixes high bits back into the low ones.
func hashRow(row []rowWord) uint64 {
	h := uint64(len(row))
	for _, w := range row {
		h = (h ^ w.bits) * 0x9E3779B97F4A7C15
		h ^= h>>29 ^ uint64(w.place)
	}
	return h >> 7 // the lowest bits of a product depend on the fewest input bits
}

package strategy

import "slices"

// topicNames finds the number of a topic by its name. Claims and subscriptions name a topic for every few partitions, so in a large
// group this is most of the work of understanding it, and a map costs three times as much.
type topicNames struct {
	names []string // sorted
	marks []uint64 // of the names
	none  uint64   // the mark of none of them
	slots []int32  // open addressing by mark, number+1, 0 is free; at most half full
	shift uint
}

func newTopicNames(topics []Topic) topicNames {
	n := topicNames{names: make([]string, len(topics)), marks: make([]uint64, len(topics)), shift: 63}
	size := 2
	for size < 2*len(topics) {
		size *= 2
		n.shift--
	}
	n.slots = make([]int32, size)
	for i := range topics {
		m := mark(topics[i].Name)
		n.names[i], n.marks[i] = topics[i].Name, m
		at := n.slot(m)
		for n.slots[at] != 0 {
			at = (at + 1) & (size - 1)
		}
		n.slots[at] = int32(i) + 1
	}
	for slices.Contains(n.marks, n.none) {
		n.none++
	}
	return n
}

// mark tells most names apart by their length and both ends: topics of one group differ in their last letters, or their first. Names
// made to collide cost a comparison with each of them, no more than a search through the list.
func mark(name string) uint64 {
	const odd = 0x9E3779B97F4A7C15
	h := uint64(len(name))
	if len(name) < 8 {
		for i := range len(name) {
			h = h<<8 | uint64(name[i])
		}
		return h * odd
	}
	h += eight(name[len(name)-8:]) * odd
	return (h ^ h>>29 ^ eight(name)) * odd
}

// eight reads the first eight bytes as a number.
func eight(s string) uint64 {
	_ = s[7]
	return uint64(s[0]) | uint64(s[1])<<8 | uint64(s[2])<<16 | uint64(s[3])<<24 | uint64(s[4])<<32 | uint64(s[5])<<40 | uint64(s[6])<<48 | uint64(s[7])<<56
}

func (n *topicNames) slot(mark uint64) int { return int(mark * 0x9E3779B97F4A7C15 >> n.shift) }

// find returns the number of the topic with this name, or -1.
func (n *topicNames) find(name string) int32 {
	m := mark(name)
	for at := n.slot(m); n.slots[at] != 0; at = (at + 1) & (len(n.slots) - 1) {
		if i := n.slots[at] - 1; n.marks[i] == m && n.names[i] == name {
			return i
		}
	}
	return -1
}

// guess is find for a name that probably is that of the topic guessed.
func (n *topicNames) guess(guess int32, name string) int32 {
	if n.is(guess, name) {
		return guess
	}
	return n.find(name)
}

// is says whether there is a topic with this number and this name. Loops over all claims call it and then find: guess is too long to be inlined.
func (n *topicNames) is(number int32, name string) bool {
	return uint(number) < uint(len(n.names)) && n.names[number] == name
}

// A nameSearch looks up one list of names after the other.
type nameSearch struct {
	names *topicNames
	marks []uint64 // memory to use
	lists numberLists
	every []int32 // 0, 1, 2 and so on
}

// run returns the numbers of names that are those of topics in a row, as all are, or all with one prefix; false if they are not.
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
		s.every = upTo(len(known))
	}
	return s.every[from:to:to], true
}

// upTo lists the numbers below n.
func upTo(n int) []int32 {
	list := make([]int32, n)
	for i := range list {
		list[i] = int32(i)
	}
	return list
}

// all returns the numbers of names that are sorted and all known, false if it cannot tell. Where most topics are named this takes a
// third of the time of looking up each: one pass without a branch that depends on the names, then one that makes sure.
func (s *nameSearch) all(names []string) (numbers []int32, ok bool) {
	if numbers, ok = s.run(names); ok {
		return numbers, true
	}
	n := s.names
	if len(names) > len(n.names) || len(names)*8 < len(n.names) {
		return nil, false
	}
	marks := slices.Grow(s.marks[:0], len(names)+1)[:len(names)+1]
	s.marks = marks
	for k, name := range names {
		marks[k] = mark(name)
	}
	marks[len(names)] = n.none
	numbers = s.lists.empty(len(names) + 1)[:len(names)+1]
	k := 0
	for i, m := range n.marks {
		numbers[k] = int32(i)
		step := 0
		if marks[k] == m {
			step = 1
		}
		k += step
	}
	if k != len(names) {
		return nil, false
	}
	numbers = numbers[:k]
	for k, i := range numbers {
		if n.names[i] != names[k] {
			return nil, false
		}
	}
	return numbers, true
}

package protocol

import "unicode/utf8"

// names interns topic names and numbers them in order of first appearance.
//
// Members usually send sorted subsets of the group's topics. The names
// therefore also form a roughly sorted linked list. A lookup usually finds its
// name a few links after the result of the previous lookup.
type names struct {
	list   []string
	number map[string]int32
	read   []bool  // per name, whether a member subscribes to the topic
	first  int32   // head of the linked list
	next   []int32 // each name's successor in the list, or the end marker
}

const (
	end  = -1
	hops = 8 // the maximum number of links that the find method follows
)

// find returns a name's number, and adds the name if it is new. It returns -1
// if raw is not UTF-8. The argument "after" is the previous name's number, or
// -1. The search tries number after+step, then the previous name's successors,
// and finally the slower map.
func (n *names) find(raw []byte, after, step int32) int32 {
	if guess := int(after) + int(step); guess >= 0 && guess < len(n.list) && n.is(int32(guess), raw) {
		return int32(guess)
	}

	at := n.successor(after)
	for range hops {
		if at == end {
			break
		}
		if n.is(at, raw) {
			return at
		}
		at = n.next[at]
	}

	if i, ok := n.number[string(raw)]; ok {
		return i
	}
	if !utf8.Valid(raw) {
		return -1
	}
	return n.add(string(raw), after)
}

// successor returns the next name in the linked list, or its head for -1.
func (n *names) successor(at int32) int32 {
	switch {
	case at >= 0:
		return n.next[at]
	case len(n.list) == 0:
		return end
	}
	return n.first
}

// add numbers a new name, and inserts it into the linked list a few links
// beyond the previous name. The position need not be exact, because a misplaced
// name only slows down lookups.
func (n *names) add(name string, after int32) int32 {
	next := n.successor(after)
	for range hops {
		if next == end || n.list[next] > name {
			break
		}
		after, next = next, n.next[next]
	}

	i := int32(len(n.list))
	n.list = append(n.list, name)
	n.read = append(n.read, false)
	n.next = append(n.next, next)
	if after < 0 {
		n.first = i
	} else {
		n.next[after] = i
	}

	if n.number == nil {
		n.number = map[string]int32{}
	}
	n.number[name] = i
	return i
}

// strings returns the names with these numbers, nil if there are none.
func (n *names) strings(numbers []int32) []string {
	if len(numbers) == 0 {
		return nil
	}
	list := make([]string, len(numbers))
	for i, number := range numbers {
		list[i] = n.list[number]
	}
	return list
}

// is reports whether name i equals raw. It compares the last byte first,
// because neighbours in a sorted list mostly differ there.
func (n *names) is(i int32, raw []byte) bool {
	name := n.list[i]
	last := len(raw) - 1
	return len(name) == last+1 && (last < 0 || name[last] == raw[last]) && name == string(raw)
}

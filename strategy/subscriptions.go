package strategy

import (
	"cmp"
	"slices"
)

// subscriptions says who subscribes to what, in numbers.
type subscriptions struct {
	// topics lists each member's topics, ascending, nil if all members subscribe to all topics. Then everybody is all members and
	// ready those that are not draining; otherwise topic t has subscribers[start[t]:start[t+1]].
	topics             [][]int32
	everybody, ready   []int32
	start, subscribers []int32
	draining           bool // some member is
}

// Subscribed reports whether a member subscribes to a topic.
func (t *Table) Subscribed(member, topic int) bool {
	if t.reads.topics == nil {
		return true
	}
	_, ok := slices.BinarySearch(t.reads.topics[member], int32(topic))
	return ok
}

// Subscribers returns the indexes of a topic's subscribers, in ascending order.
// The caller must not modify the slice.
func (t *Table) Subscribers(topic int) []int32 {
	if t.reads.topics == nil {
		return t.reads.everybody
	}
	return t.reads.subscribers[t.reads.start[topic]:t.reads.start[topic+1]]
}

// Readers returns the members that are eligible for a topic's partitions. These
// are the topic's subscribers that are not draining. If every subscriber is
// draining, all of them are eligible. The caller must not modify the slice.
func (t *Table) Readers(topic int) []int32 {
	if t.reads.topics == nil {
		return t.reads.ready
	}
	return t.notDraining(t.Subscribers(topic))
}

// Subscriptions returns the subscribers of all topics in one slice. Those of
// topic t are members[start[t]:start[t+1]]. Both slices are nil if every member
// subscribes to every topic. The caller must not modify them.
func (t *Table) Subscriptions() (start, members []int32) { return t.reads.start, t.reads.subscribers }

func (t *Table) notDraining(list []int32) []int32 {
	if !t.reads.draining {
		return list
	}
	live := make([]int32, 0, len(list))
	for _, m := range list {
		if !t.Group.Members[m].Draining {
			live = append(live, m)
		}
	}
	if len(live) == 0 {
		return list
	}
	return live
}

// subscribe numbers each member's topics. It returns false, and has done nothing, if a subscription is not sorted. Members mostly
// share their subscriptions, often the very list, so that each list is looked up once.
func (t *Table) subscribe() (sorted bool) {
	members := t.Group.Members
	numbers := make([][]int32, len(members))
	search := nameSearch{names: &t.names}
	distinct := make([]int, 0, 8) // members whose lists are told apart from the others' at once
	uniform, draining := true, false
	for i := range members {
		draining = draining || members[i].Draining
		list := members[i].Topics
		if i > 0 && sameList(list, members[i-1].Topics) {
			numbers[i] = numbers[i-1]
			continue
		}
		if k := slices.IndexFunc(distinct, func(k int) bool { return oneList(list, members[k].Topics) }); k >= 0 {
			numbers[i] = numbers[distinct[k]]
			continue
		}
		var ok bool
		if numbers[i], ok = search.all(list); !ok {
			if !isSubscription(list) {
				return false
			}
			numbers[i] = t.names.known(list)
		}
		if len(distinct) < cap(distinct) {
			distinct = append(distinct, i)
		}
		uniform = uniform && len(numbers[i]) == len(t.Group.Topics)
	}
	t.reads.draining = draining
	if !uniform {
		t.reads.topics = numbers
		t.invert()
		return true
	}
	t.reads.everybody = upTo(len(members))
	t.reads.ready = t.notDraining(t.reads.everybody)
	return true
}

// sameList says whether two lists are equal, at once if they are one list.
func sameList(a, b []string) bool { return oneList(a, b) || slices.Equal(a, b) }

// oneList says whether two lists are the same memory.
func oneList(a, b []string) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

// isSubscription says whether a list is in order and without duplicates.
func isSubscription(list []string) bool {
	return slices.IsSortedFunc(list, func(a, b string) int { return strictly(cmp.Compare(a, b)) })
}

// known returns the numbers of those names of a sorted list that are topics.
func (n *topicNames) known(list []string) []int32 {
	numbers := make([]int32, 0, min(len(list), len(n.names)))
	at := int32(NoOwner)
	for _, name := range list {
		if i := n.guess(at+1, name); i >= 0 {
			numbers = append(numbers, i)
			at = i
		}
	}
	return numbers
}

// invert lists the subscribers of each topic.
func (t *Table) invert() {
	topics := len(t.Group.Topics)
	start := make([]int32, topics+1)
	for _, list := range t.reads.topics {
		for _, topic := range list {
			start[topic+1]++
		}
	}
	for i := range topics {
		start[i+1] += start[i]
	}
	subscribers := make([]int32, start[topics])
	next := slices.Clone(start[:topics])
	for m, list := range t.reads.topics {
		for _, topic := range list {
			subscribers[next[topic]] = int32(m)
			next[topic]++
		}
	}
	t.reads.start, t.reads.subscribers = start, subscribers
}

// A reader tells which topics a member subscribes to, quickly if they are in a row or it is asked for them in ascending order.
type reader struct {
	first, row int32   // its first topic, and how many there are if they are in a row; otherwise 0
	topics     []int32 // if they are not
	at         int     // in topics, behind the last one asked for
}

func (t *Table) reader(member int32) reader {
	if t.reads.topics == nil {
		return reader{row: int32(len(t.Group.Topics))}
	}
	topics := t.reads.topics[member]
	if len(topics) == 0 {
		return reader{}
	}
	if n := int32(len(topics)); topics[n-1]-topics[0] == n-1 {
		return reader{first: topics[0], row: n}
	}
	return reader{first: topics[0], topics: topics}
}

// next guesses which topic will be asked for, if the last one was topic and the one before step less.
func (r *reader) next(topic, step int32) int32 {
	if r.at < len(r.topics) {
		return r.topics[r.at]
	}
	return topic + step
}

// reads says whether the member subscribes to a topic.
func (r *reader) reads(topic int32) bool {
	return uint32(topic-r.first) < uint32(r.row) || r.lists(topic)
}

func (r *reader) lists(topic int32) bool {
	topics, at := r.topics, r.at
	if at > 0 && topics[at-1] >= topic {
		at = 0
	}
	for near := min(at+8, len(topics)); at < near && topics[at] < topic; {
		at++
	}
	if at < len(topics) && topics[at] < topic {
		ahead, _ := slices.BinarySearch(topics[at:], topic)
		at += ahead
	}
	found := at < len(topics) && topics[at] == topic
	if r.at = at; found {
		r.at++
	}
	return found
}

package strategy

import (
	"cmp"
	"slices"

	"github.com/assignkit/assignkit/internal/alias"
	"github.com/assignkit/assignkit/internal/balance"
)

// subscriptions indexes the group's subscriptions by member and by topic.
//
// If all members subscribe to all topics, only the fields "everybody" and
// "ready" are allocated. They hold the results of [Table.Subscribers] and
// [Table.Readers]. In any other group, the subscribers of topic t are
// subscribers[start[t]:start[t+1]].
type subscriptions struct {
	// topics holds each member's topic indexes, in ascending order.
	topics             [][]int32
	everybody, ready   []int32
	start, subscribers []int32
	draining           bool // at least one member is draining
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

// notDraining returns the listed members that are not draining, or the whole
// list if all are.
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

// subscribe builds the table's index of subscriptions. If a subscription is
// unsorted or has duplicates, the method changes nothing and returns false.
// Members usually have equal subscriptions, so it reuses the topic indexes that
// it computed for earlier members. previous is nil, or a table with the same
// topics.
func (t *Table) subscribe(previous *Table) (sorted bool) {
	members := t.Group.Members
	numbers := previous.knownSubscriptions(members)
	search := nameSearch{names: &t.names}
	uniform := true // every member so far subscribes to every topic
	draining := false

	// Remember the first few members with different subscriptions, as later
	// ones may share their slices. Without that, sticky's BenchmarkGrid is up
	// to a third slower for disjoint subscriptions.
	distinct := make([]int, 0, 8)
	for i := range members {
		draining = draining || members[i].Draining
		if numbers[i] != nil {
			uniform = uniform && len(numbers[i]) == len(t.Group.Topics)
			continue
		}

		list := members[i].Topics
		if i > 0 && alias.Equal(list, members[i-1].Topics) {
			numbers[i] = numbers[i-1]
			continue
		}
		if k := slices.IndexFunc(distinct, func(k int) bool { return alias.Same(list, members[k].Topics) }); k >= 0 {
			numbers[i] = numbers[distinct[k]]
			continue
		}

		var ok bool
		numbers[i], ok = search.all(list)
		if !ok {
			// Only this path needs the check: a list that search.all accepts is
			// sorted.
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
	t.reads.everybody = balance.UpTo[int32](len(members))
	t.reads.ready = t.notDraining(t.reads.everybody)
	return true
}

// knownSubscriptions returns the topic indexes of each member that has the same
// slice of topics in t, and nil for the others. The members must be sorted. t
// may be nil.
func (t *Table) knownSubscriptions(members []Member) [][]int32 {
	numbers := make([][]int32, len(members))
	if t == nil || t.reads.topics == nil {
		return numbers
	}

	known := t.Group.Members
	k := 0
	for i := range members {
		for k < len(known) && known[k].Compare(&members[i]) < 0 {
			k++
		}
		if k < len(known) && alias.Same(known[k].Topics, members[i].Topics) {
			numbers[i] = t.reads.topics[k]
		}
	}
	return numbers
}

// isSubscription reports whether a list is in order and without duplicates.
func isSubscription(list []string) bool {
	// Equal names compare as -1, so that they count as out of order.
	return slices.IsSortedFunc(list, func(a, b string) int { return cmp.Or(cmp.Compare(a, b), -1) })
}

// known returns the topic indexes for a sorted list, skipping unknown names.
func (n *topicNames) known(list []string) []int32 {
	numbers := make([]int32, 0, min(len(list), len(n.names)))
	previous := int32(NoOwner)
	for _, name := range list {
		if i := n.guess(previous+1, name); i >= 0 {
			numbers = append(numbers, i)
			previous = i
		}
	}
	return numbers
}

// invert lists the subscribers of each topic.
func (t *Table) invert() {
	// Count each topic's subscribers. The running sums are then the offsets.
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

// A topicCursor tests whether one member subscribes to a topic. It is fastest
// if the member's topic indexes are consecutive, or if queries are ascending.
// With [Table.Subscribed] in its place, sticky's BenchmarkAssign is over a
// fifth slower for random subscriptions.
type topicCursor struct {
	first       int32   // the member's lowest topic index
	consecutive int32   // the topic count if the indexes are consecutive, or 0
	topics      []int32 // set only if the topics are not consecutive
	position    int     // the index in topics at which the last query stopped
}

func (t *Table) topicCursor(member int32) topicCursor {
	if t.reads.topics == nil {
		return topicCursor{consecutive: int32(len(t.Group.Topics))}
	}

	topics := t.reads.topics[member]
	if len(topics) == 0 {
		return topicCursor{}
	}
	if n := int32(len(topics)); topics[n-1]-topics[0] == n-1 {
		return topicCursor{first: topics[0], consecutive: n}
	}
	return topicCursor{first: topics[0], topics: topics}
}

// next predicts the index of the topic that will be looked up next. Its
// arguments are the last index and the distance between the last two indexes.
func (r *topicCursor) next(topic, step int32) int32 {
	if r.position < len(r.topics) {
		return r.topics[r.position]
	}
	return topic + step
}

// reads reports whether the member subscribes to a topic.
func (r *topicCursor) reads(topic int32) bool {
	return r.first <= topic && topic < r.first+r.consecutive || r.lists(topic)
}

// lists reports whether r.topics contains a topic, and moves the cursor past
// it.
func (r *topicCursor) lists(topic int32) bool {
	topics := r.topics
	position := r.position
	if position > 0 && topics[position-1] >= topic {
		position = 0 // the query is out of order, so start over
	}
	if position < len(topics) && topics[position] < topic {
		skip, _ := slices.BinarySearch(topics[position:], topic)
		position += skip
	}

	found := position < len(topics) && topics[position] == topic
	r.position = position
	if found {
		r.position++
	}
	return found
}

package rangeassign

import (
	"context"
	"math"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// alignRacks divides all topics evenly, preferring members in a replica's rack.
// If racks cannot affect any topic, it does nothing and returns false.
//
// The algorithm matches Kafka's RangeAssignor in detail, so that the result
// does not depend on which client leads the group. If racks affect one topic,
// all co-partitioned topics are assigned by rack. A member without a rack
// matches any rack.
func (d *division) alignRacks(ctx context.Context) (done bool, err error) {
	if !slices.ContainsFunc(d.table.Group.Members, func(m strategy.Member) bool { return m.Rack != "" }) {
		return false, nil
	}

	cohorts := d.cohorts()
	for _, c := range cohorts {
		if err := ctx.Err(); err != nil {
			return false, err
		}
		matter := func(topic int) bool { return racksMatter(&d.table.Group.Topics[topic], c.racks) }
		c.matters = slices.ContainsFunc(c.topics, matter)
		done = done || c.matters
	}
	if !done {
		return false, nil
	}

	for _, c := range cohorts {
		if err := ctx.Err(); err != nil {
			return false, err
		}
		d.divideCohort(c)
	}
	return true, nil
}

// A cohort is a set of co-partitioned topics: they have the same partition
// count and the same subscribers.
type cohort struct {
	topics  []int
	readers []int32
	racks   map[string]bool // the subscribers' racks
	matters bool            // racks can affect the assignment of at least one topic
}

// cohorts groups the topics into sets of co-partitioned topics. It skips topics
// without partitions or subscribers.
func (d *division) cohorts() []*cohort {
	type shape struct{ partitions, readers int }
	var all []*cohort
	byShape := map[shape][]*cohort{}
	for topic, readers := range d.readers {
		key := shape{len(d.ownersOf(topic)), len(readers)}
		if key.partitions == 0 || key.readers == 0 {
			continue
		}

		i := slices.IndexFunc(byShape[key], func(c *cohort) bool { return slices.Equal(c.readers, readers) })
		if i >= 0 {
			byShape[key][i].topics = append(byShape[key][i].topics, topic)
			continue
		}

		added := &cohort{topics: []int{topic}, readers: readers, racks: map[string]bool{}}
		for _, m := range readers {
			if rack := d.table.Group.Members[m].Rack; rack != "" {
				added.racks[rack] = true
			}
		}
		all = append(all, added)
		byShape[key] = append(byShape[key], added)
	}
	return all
}

// racksMatter reports whether racks can affect a topic's assignment. Two
// conditions must hold. A subscriber is in a rack that has a replica of the
// topic, and the partitions do not all have the same set of replica racks.
func racksMatter(topic *strategy.Topic, readerRacks map[string]bool) bool {
	if len(readerRacks) == 0 || len(topic.Racks) == 0 {
		return false
	}

	// Count each partition's distinct racks; two replicas may share one.
	lastSeen := map[string]int{} // the last partition seen in each rack
	fewest := math.MaxInt        // the smallest number of replica racks of any partition
	for partition, racks := range topic.Racks {
		distinct := 0
		for _, rack := range racks {
			if previous, known := lastSeen[rack]; !known || previous != partition {
				lastSeen[rack] = partition
				distinct++
			}
		}
		fewest = min(fewest, distinct)
	}

	// If every partition is in all of the topic's racks, all are equally local.
	if fewest == len(lastSeen) {
		return false
	}
	for rack := range lastSeen {
		if readerRacks[rack] {
			return true
		}
	}
	return false
}

// divideCohort assigns a set of co-partitioned topics, all in the same way. It
// assigns rack-local partitions first, then the rest.
func (d *division) divideCohort(c *cohort) {
	quotas := newShares(d, c)
	switch {
	case len(c.topics) > 1:
		quotas.alignTogether()
	case c.matters:
		quotas.alignAlone()
	}
	quotas.fill()
	for _, n := range c.topics {
		copy(d.ownersOf(n), quotas.owners)
	}
}

// shares tracks each subscriber's quota, so that partitions can be assigned
// evenly in any order. With P partitions and C subscribers, each subscriber
// gets ⌊P/C⌋ partitions. P mod C subscribers get one more, on a first-come
// basis.
type shares struct {
	*cohort
	topicRacks  [][][]string // replica racks, by topic and partition
	readerRacks []string     // each subscriber's rack
	owners      []int32      // member assigned to each partition
	counts      []int        // each subscriber's partition count so far
	size, extra int
}

func newShares(d *division, c *cohort) *shares {
	partitions := len(d.ownersOf(c.topics[0]))
	s := &shares{
		cohort:      c,
		readerRacks: make([]string, len(c.readers)),
		owners:      slices.Repeat([]int32{strategy.NoOwner}, partitions),
		counts:      make([]int, len(c.readers)),
		size:        partitions / len(c.readers),
		extra:       partitions % len(c.readers),
	}

	for _, topic := range c.topics {
		s.topicRacks = append(s.topicRacks, d.table.Group.Topics[topic].Racks)
	}
	for i, m := range c.readers {
		s.readerRacks[i] = d.table.Group.Members[m].Rack
	}
	return s
}

// room returns how many more partitions a subscriber may get. That number never
// increases.
func (s *shares) room(reader int) int {
	room := s.size - s.counts[reader]
	if s.extra > 0 {
		room++
	}
	return max(0, room)
}

// give assigns partition p to the subscriber at the given index in s.readers.
func (s *shares) give(p int, reader int) {
	s.owners[p] = s.readers[reader]
	s.counts[reader]++
	if s.counts[reader] > s.size {
		s.extra--
	}
}

// alignTogether assigns partition n of all co-partitioned topics to the first
// subscriber that has room and is rack-local to all of those partitions.
func (s *shares) alignTogether() {
	// The map holds a queue of subscribers for each rack. A subscriber that has
	// reached its quota is removed at the next lookup.
	waiting := map[string][]int{}
	for i, rack := range s.readerRacks {
		waiting[rack] = append(waiting[rack], i)
	}

	// first returns the first subscriber in a rack that has room. If there is
	// none, it returns an index after all others.
	first := func(rack string) int {
		queue := waiting[rack]
		for len(queue) > 0 && s.room(queue[0]) == 0 {
			queue = queue[1:]
		}
		waiting[rack] = queue
		if len(queue) == 0 {
			return len(s.readers)
		}
		return queue[0]
	}

	for p := range s.owners {
		// A subscriber without a rack is local to every partition.
		best := first("")
		for _, rack := range s.common(p) {
			best = min(best, first(rack))
		}
		if best < len(s.readers) {
			s.give(p, best)
		}
	}
}

// common returns the subscribers' racks that hold a replica of partition p of
// every topic.
func (s *shares) common(p int) []string {
	var common []string
	for k, racks := range s.topicRacks {
		if len(racks) == 0 {
			return nil
		}
		if k == 0 {
			common = slices.DeleteFunc(slices.Clone(racks[p]), func(rack string) bool { return !s.racks[rack] })
			continue
		}
		common = slices.DeleteFunc(common, func(rack string) bool { return !slices.Contains(racks[p], rack) })
	}
	return common
}

// alignAlone handles a topic that is not co-partitioned with any other. Each
// subscriber in turn gets the lowest unassigned partitions in its rack, up to
// its quota.
func (s *shares) alignAlone() {
	within := map[string][]int{} // partitions by rack, ascending; some may be assigned already
	for p, racks := range s.topicRacks[0] {
		for _, rack := range racks {
			if s.racks[rack] {
				within[rack] = append(within[rack], p)
			}
		}
	}

	next := 0 // all partitions below this number are assigned
	for reader, rack := range s.readerRacks {
		// A subscriber without a rack is local to every partition.
		if rack == "" {
			next = s.take(reader, next)
			continue
		}

		local := within[rack]
		for room := s.room(reader); room > 0 && len(local) > 0; local = local[1:] {
			if s.owners[local[0]] == strategy.NoOwner {
				s.give(local[0], reader)
				room--
			}
		}
		within[rack] = local
	}
}

// fill assigns the remaining partitions, ignoring racks.
func (s *shares) fill() {
	next := 0
	for i := range s.readers {
		next = s.take(i, next)
	}
}

// take gives a subscriber unassigned partitions up to its quota, starting at
// the given partition. It returns the partition at which it stopped.
func (s *shares) take(reader, next int) int {
	for room := s.room(reader); room > 0 && next < len(s.owners); next++ {
		if s.owners[next] == strategy.NoOwner {
			s.give(next, reader)
			room--
		}
	}
	return next
}

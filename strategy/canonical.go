package strategy

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/assignkit/assignkit/internal/alias"
)

// Limits on the size of a group. They are far above what Kafka supports, and
// prevent a mistyped number from exhausting memory.
const (
	MaxPartitions = 1 << 25 // the limit on the total over all topics
	MaxCapacity   = 1<<20 - 1
	MaxWeight     = 1e100 // the limit for one partition, which keeps sums of squared weights finite
)

// GroupError reports an invalid group, which no assignor can assign.
type GroupError struct {
	Subject string // the invalid part of the group, such as `topic "orders"`
	Problem string
}

func (e *GroupError) Error() string { return e.Subject + ": " + e.Problem }

// topicError returns a [*GroupError] about the named topic.
func topicError(name, format string, args ...any) error {
	return &GroupError{Subject: fmt.Sprintf("topic %q", name), Problem: fmt.Sprintf(format, args...)}
}

// Check returns a [*GroupError] for the first invalid value in g. It rejects
// empty names, negative or excessive counts, invalid weights, lists of the
// wrong length, and conflicting entries for one topic. It accepts inconsistent
// ownership claims, which [Tabulate] resolves.
func (g *Group) Check() error {
	// Strictly sorted topics have no duplicates, and so need no map.
	sorted := g.sortedTopics()
	var seen map[string]int
	if !sorted {
		seen = make(map[string]int, len(g.Topics))
	}

	total := int64(0)
	for i := range g.Topics {
		topic := &g.Topics[i]
		if err := topic.check(); err != nil {
			return err
		}

		if !sorted {
			if earlier, twice := seen[topic.Name]; twice && !topic.same(&g.Topics[earlier]) {
				return topicError(topic.Name, "is listed twice with different values")
			}
			seen[topic.Name] = i
		}

		total += int64(topic.Partitions)
		if total > MaxPartitions {
			return topicError(topic.Name, "the group has more than %d partitions in total", MaxPartitions)
		}
	}

	for i := range g.Members {
		member := &g.Members[i]
		if member.ID == "" {
			return &GroupError{Subject: fmt.Sprintf("member %d", i+1), Problem: "has no id"}
		}
		if member.Capacity < 0 || member.Capacity > MaxCapacity {
			problem := fmt.Sprintf("capacity %d is not within 0..%d", member.Capacity, MaxCapacity)
			return &GroupError{Subject: fmt.Sprintf("member %q", member.ID), Problem: problem}
		}
		if member.Uptime < 0 {
			problem := fmt.Sprintf("uptime %v is negative", member.Uptime)
			return &GroupError{Subject: fmt.Sprintf("member %q", member.ID), Problem: problem}
		}
		if name, found := firstName(member.Signals, notSignal); found {
			problem := fmt.Sprintf("signal %q is %v, which is not within ±%v", name, member.Signals[name], MaxWeight)
			return &GroupError{Subject: fmt.Sprintf("member %q", member.ID), Problem: problem}
		}
	}
	return nil
}

// same reports whether two entries of one topic agree.
func (t *Topic) same(other *Topic) bool {
	return t.Partitions == other.Partitions &&
		slices.Equal(t.Weights, other.Weights) &&
		slices.EqualFunc(t.Racks, other.Racks, slices.Equal) &&
		slices.Equal(t.LeaderRacks, other.LeaderRacks) &&
		maps.EqualFunc(t.Signals, other.Signals, slices.Equal)
}

func (t *Topic) check() error {
	if t.Name == "" {
		return topicError(t.Name, "has no name")
	}

	if t.Partitions < 0 {
		return topicError(t.Name, "has %d partitions", t.Partitions)
	}
	if t.Partitions > MaxPartitions {
		return topicError(t.Name, "has %d partitions; the maximum is %d", t.Partitions, MaxPartitions)
	}

	// Each of these lists is either absent or has an entry for every partition.
	if n := len(t.Racks); n != 0 && n != int(t.Partitions) {
		return topicError(t.Name, "has racks for %d of %d partitions", n, t.Partitions)
	}
	if n := len(t.Weights); n != 0 && n != int(t.Partitions) {
		return topicError(t.Name, "has weights for %d of %d partitions", n, t.Partitions)
	}
	for p, w := range t.Weights {
		if w < 0 || w > MaxWeight || math.IsNaN(w) {
			return topicError(t.Name, "partition %d has weight %v, which is not within 0..%v", p, w, MaxWeight)
		}
	}
	if n := len(t.LeaderRacks); n != 0 && n != int(t.Partitions) {
		return topicError(t.Name, "has leader racks for %d of %d partitions", n, t.Partitions)
	}

	invalid := func(list []float64) bool {
		return len(list) != int(t.Partitions) || slices.ContainsFunc(list, notSignal)
	}
	if name, found := firstName(t.Signals, invalid); found {
		list := t.Signals[name]
		if len(list) != int(t.Partitions) {
			return topicError(t.Name, "has signal %q for %d of %d partitions", name, len(list), t.Partitions)
		}
		p := slices.IndexFunc(list, notSignal)
		return topicError(t.Name, "partition %d has signal %q of %v, which is not within ±%v",
			p, name, list[p], MaxWeight)
	}
	return nil
}

// firstName returns the lowest key whose value satisfies match, so that an
// error message does not depend on the map's order.
func firstName[V any](m map[string]V, match func(V) bool) (first string, found bool) {
	if len(m) == 0 { // the common case; avoids setting up an iterator
		return "", false
	}

	for name, v := range m {
		if match(v) && (!found || name < first) {
			first, found = name, true
		}
	}
	return first, found
}

// notSignal reports whether a number is NaN or too large for a signal.
func notSignal(x float64) bool { return math.IsNaN(x) || math.Abs(x) > MaxWeight }

// Canonical returns the group in canonical order, without duplicates. Topics
// and subscriptions are sorted by name, and members by [Member.Compare].
// Ownership claims are not reordered. If g is already canonical, Canonical
// returns g itself. Otherwise it returns a copy that shares memory with g where
// possible.
//
// Duplicate entries for a member are merged. The merged member subscribes to
// the topics of both entries. Its owned partitions come from the entry with the
// later generation.
func (g *Group) Canonical() *Group {
	g = g.sorted()

	// Members often share one subscription slice, which needs only one check.
	var last []string
	for i := range g.Members {
		list := g.Members[i].Topics
		if len(list) == 0 || alias.Same(last, list) {
			continue
		}
		if !isSubscription(list) {
			canonical := *g
			canonical.Members = sortSubscriptions(g.Members)
			return &canonical
		}
		last = list
	}
	return g
}

// sorted is like Canonical, but does not sort the subscriptions.
func (g *Group) sorted() *Group {
	topicsSorted := g.sortedTopics()
	// Entries with the same member id but different instance ids are not
	// adjacent, so the order alone does not rule out duplicates.
	membersSorted := strictlySorted(g.Members) && !g.duplicateIDs()
	if topicsSorted && membersSorted {
		return g
	}

	sorted := *g
	if !topicsSorted {
		sorted.Topics = sortTopics(g.Topics)
	}
	if !membersSorted {
		sorted.Members = sortMembers(g.Members)
	}
	return &sorted
}

func (g *Group) sortedTopics() bool {
	for i := 1; i < len(g.Topics); i++ {
		if g.Topics[i-1].Name >= g.Topics[i].Name {
			return false
		}
	}
	return true
}

func strictlySorted(members []Member) bool {
	for i := 1; i < len(members); i++ {
		if members[i-1].Compare(&members[i]) >= 0 {
			return false
		}
	}
	return true
}

// duplicateIDs reports whether a member id occurs twice. The members must be
// strictly sorted.
func (g *Group) duplicateIDs() bool {
	if !slices.ContainsFunc(g.Members, func(m Member) bool { return m.InstanceID != "" }) {
		return false // duplicates would be adjacent, and strictlySorted finds those
	}

	seen := make(map[string]struct{}, len(g.Members))
	for i := range g.Members {
		seen[g.Members[i].ID] = struct{}{}
	}
	return len(seen) < len(g.Members)
}

func sortTopics(topics []Topic) []Topic {
	out := slices.Clone(topics)
	slices.SortFunc(out, func(a, b Topic) int { return cmp.Compare(a.Name, b.Name) })
	return slices.CompactFunc(out, func(a, b Topic) bool { return a.Name == b.Name })
}

// sortMembers returns a copy in the order of [Member.Compare], in which entries
// with the same id are merged.
func sortMembers(members []Member) []Member {
	out := slices.Clone(members)
	// Sort duplicates by content, so that the merged member does not depend on
	// the input order.
	slices.SortStableFunc(out, func(a, b Member) int {
		if c := cmp.Compare(a.ID, b.ID); c != 0 {
			return c
		}
		return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b))
	})

	// Merge each duplicate into the first entry with its id, in place.
	unique := 0
	for i := range out {
		if unique > 0 && out[unique-1].ID == out[i].ID {
			out[unique-1].merge(&out[i])
			continue
		}
		out[unique] = out[i]
		unique++
	}
	out = out[:unique]

	// The final order goes by instance id first, and merging can give a member
	// one.
	slices.SortFunc(out, func(a, b Member) int { return a.Compare(&b) })
	return out
}

// sortSubscriptions returns a copy of the members in which each subscription is
// sorted and has no duplicates.
func sortSubscriptions(members []Member) []Member {
	out := slices.Clone(members)
	for i := range out {
		switch member := &out[i]; {
		case isSubscription(member.Topics):
		case i > 0 && slices.Equal(member.Topics, members[i-1].Topics):
			// Most members subscribe alike, and can share one sorted list.
			member.Topics = out[i-1].Topics
		default:
			member.Topics = slices.Clone(member.Topics)
			slices.Sort(member.Topics)
			member.Topics = slices.Compact(member.Topics)
		}
	}
	return out
}

// merge merges a duplicate entry for the same member into m.
func (m *Member) merge(other *Member) {
	m.Topics = slices.Concat(m.Topics, other.Topics)
	switch {
	case other.Generation > m.Generation:
		m.Owned, m.Generation = other.Owned, other.Generation
	case other.Generation == m.Generation:
		m.Owned = slices.Concat(m.Owned, other.Owned)
	}

	m.InstanceID = cmp.Or(m.InstanceID, other.InstanceID)
	m.Rack = cmp.Or(m.Rack, other.Rack)
	m.Capacity = max(m.Capacity, other.Capacity)
	m.Draining = m.Draining || other.Draining
	m.Uptime = max(m.Uptime, other.Uptime)

	if m.Signals == nil {
		m.Signals = other.Signals
	}
	if m.Labels == nil {
		m.Labels = other.Labels
	}
	if m.UserData == nil {
		m.UserData = other.UserData
	}
}

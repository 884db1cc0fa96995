package starts

import (
	"slices"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// Baselines returns each topic's first added partition, which the member
// reports to the leader when it joins. It returns nil if all partitions start
// at their first offset anyway.
func (t *Tracker) Baselines(selector uint64, names []string) *protocol.Baselines {
	if !t.Active() {
		return nil
	}

	b := &protocol.Baselines{Selector: selector, FirstAdded: make([]int32, len(names))}
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, name := range names {
		s := t.topicLocked(name)
		b.FirstAdded[i] = s.firstKnown
		// A number above 0 claims that the lower partitions are original. A
		// member that guesses, or has not read the offsets yet, cannot claim
		// that. A wrong claim would make the owners skip records.
		if s.firstKnown > 0 && (s.baseline == nil || s.state != knowing) {
			b.FirstAdded[i] = protocol.UnknownBaseline
		}
	}
	return b
}

// Share adds what all members know of the assigned topics to the user data that
// the leader sends. It returns the members that would choose a wrong start
// without it. The others may go without, as user data keeps a broker from
// converting the group to the consumer protocol.
func (t *Tracker) Share(
	join *protocol.Join, a *strategy.Assignment, hints map[string]protocol.UserData,
) (needed map[string]bool) {
	needed = map[string]bool{}
	firstAdded := join.FirstAdded()
	for i := range join.Members {
		id := join.Members[i].ID
		u := hints[id]
		for _, tp := range a.Members[id] {
			first, known := firstAdded[tp.Topic]
			if known {
				// The hint's only partition is the topic's first added one.
				hint := strategy.TopicPartitions{Topic: tp.Topic, Partitions: []int32{first}}
				u.FirstAdded = append(u.FirstAdded, hint)
				needed[id] = needed[id] || t.misjudges(tp, join.Baseline(i, tp.Topic), first)
			}
		}
		// Leave the hints out if the user data could not be encoded with them.
		if len(u.FirstAdded) > 0 && u.Fits(a.UserData[id]) {
			hints[id] = u
		}
	}
	return needed
}

// misjudges reports whether an owner would be wrong about whether a partition
// without an offset was added. It would then skip that partition's records, or
// read its backlog. own is the first added partition as the owner knows it, and
// firstAdded as the group does.
func (t *Tracker) misjudges(assigned strategy.TopicPartitions, own, firstAdded int32) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.topicLocked(assigned.Topic)
	return slices.ContainsFunc(assigned.Partitions, func(partition int32) bool {
		takesForAdded := partition >= own
		if own == protocol.UnknownBaseline {
			// Such an owner guesses as this member would: from the group's
			// commits.
			takesForAdded = t.mayGuess() && s.offsets == commits
		}
		return !s.hasOffset[partition] && takesForAdded != (partition >= firstAdded)
	})
}

// Adopt reads the first added partitions that the leader's Share has written. A
// number above 0 comes from a member that has known the topic since before its
// first commit, which ends any guessing.
func (t *Tracker) Adopt(u *protocol.UserData) {
	if !t.Active() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for p := range callbacks.Each(u.FirstAdded) {
		s := t.topicLocked(p.Topic)
		s.firstKnown = min(s.firstKnown, p.Partition)
		if p.Partition > 0 {
			s.state = knowing
		}
	}
}

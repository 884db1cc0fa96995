package starts

import (
	"slices"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// Baselines returns what the member tells the leader of its topics, or nil if
// the start makes that needless. It leaves guesses out.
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
		if s.firstKnown > 0 && (s.baseline == nil || s.state != knowing) {
			b.FirstAdded[i] = protocol.UnknownBaseline
		}
	}
	return b
}

// Share adds what all members know of the assigned topics to the user data that
// the leader sends. It returns the members that would choose a wrong start
// without it.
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
				hint := strategy.TopicPartitions{Topic: tp.Topic, Partitions: []int32{first}}
				u.FirstAdded = append(u.FirstAdded, hint)
				needed[id] = needed[id] || t.misjudges(tp, join.Baseline(i, tp.Topic), first)
			}
		}
		if len(u.FirstAdded) > 0 && u.Fits(a.UserData[id]) {
			hints[id] = u
		}
	}
	return needed
}

// misjudges reports whether an owner is wrong about a partition that has no
// offset. own is the first added partition as the owner knows it.
func (t *Tracker) misjudges(assigned strategy.TopicPartitions, own, firstAdded int32) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.topicLocked(assigned.Topic)
	return slices.ContainsFunc(assigned.Partitions, func(partition int32) bool {
		takesForAdded := partition >= own
		if own == protocol.UnknownBaseline {
			takesForAdded = t.mayGuess() && s.offsets == commits
		}
		return !s.stored[partition] && takesForAdded != (partition >= firstAdded)
	})
}

// Adopt reads what Share has written. A member that names original partitions
// has known the topic since before its first commit, which ends any guessing.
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

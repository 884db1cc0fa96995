package starts

import (
	"slices"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// Share adds the first added partition of each assigned topic to the user data
// that the leader sends to each member. It returns the members that could choose
// a wrong start without it.
func (t *Tracker) Share(a *strategy.Assignment, hints map[string]protocol.UserData) (needed map[string]bool) {
	if !t.Active() {
		return nil
	}
	needed = map[string]bool{}
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, assigned := range a.Members {
		u := hints[id]
		for _, tp := range assigned {
			s := t.topicLocked(tp.Topic)
			missesGrowth := s.grewUnrecorded() && slices.ContainsFunc(tp.Partitions, s.isAdded)
			guessesWrong := t.mayGuess() && slices.ContainsFunc(tp.Partitions, s.looksAdded)
			needed[id] = needed[id] || missesGrowth || guessesWrong
			if s.baseline != nil && (s.checked || s.firstKnown == 0) {
				u.FirstAdded = append(u.FirstAdded,
					strategy.TopicPartitions{Topic: tp.Topic, Partitions: []int32{s.firstAdded()}})
			}
		}
		if len(u.FirstAdded) > 0 && u.Fits(a.UserData[id]) {
			hints[id] = u
		}
	}
	return needed
}

// looksAdded reports whether a new member would guess that an original partition
// was added.
func (s *topic) looksAdded(partition int32) bool {
	return !s.isAdded(partition) && s.committed && !s.stored[partition]
}

// grewUnrecorded reports whether the topic has grown, and the group's offsets do
// not show that.
func (s *topic) grewUnrecorded() bool {
	return 0 < s.firstKnown && s.firstKnown < s.Partitions && !s.recorded()
}

// Adopt reads what Share has written. A leader that names original partitions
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
			s.checked = true
			s.guessing = false
		}
	}
}

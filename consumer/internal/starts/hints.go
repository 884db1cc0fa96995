package starts

import (
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// Share adds the first added partition of each assigned topic to the user data
// that the leader sends to each member. It returns the members that could choose
// a wrong start without it. In a large group it also adds the starts themselves.
func (t *Tracker) Share(a *strategy.Assignment, hints map[string]protocol.UserData) (needed map[string]bool) {
	if !t.Active() {
		return nil
	}
	needed = map[string]bool{}
	withStarts := t.opts.Start.From == callbacks.FromLatest && t.leavesToLeader()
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
		if !withStarts {
			continue
		}
		u.Starts = t.startsLocked(assigned)
		if u.Starts != nil && u.Fits(a.UserData[id]) {
			hints[id] = u
		}
	}
	return needed
}

// startsLocked returns the log ends that the leader has looked up for those of a
// member's partitions that have no offset, or nil if there are none.
func (t *Tracker) startsLocked(assigned []strategy.TopicPartitions) *protocol.Starts {
	var positions []protocol.Position
	some := false
	for p := range callbacks.Each(assigned) {
		s := t.topicLocked(p.Topic)
		shared := protocol.Position{Offset: -1, LeaderEpoch: -1}
		if at := s.resolved[p.Partition]; s.pending(p.Partition) && !at.added && !at.chosen && t.sharesLocked(s, p) {
			shared = protocol.Position{Offset: at.offset, LeaderEpoch: at.epoch}
			some = true
		}
		positions = append(positions, shared)
	}
	if !some {
		return nil
	}
	return &protocol.Starts{Digest: t.digestLocked(assigned), Positions: positions}
}

// sharesLocked reports whether a partition's start is one for the whole group.
func (t *Tracker) sharesLocked(s *topic, p strategy.TopicPartition) bool {
	return t.storesLocked(s, p.Partition) && !t.leftToReader(s, p)
}

// digestLocked keeps a member from adopting the ends of a topic's earlier
// incarnation, or ends beyond a transaction that it must wait for.
func (t *Tracker) digestLocked(assigned []strategy.TopicPartitions) uint64 {
	h := fnv.New64a()
	_, _ = fmt.Fprintf(h, "%d\n", t.opts.Sarama.Consumer.IsolationLevel)
	for _, tp := range assigned {
		_, _ = fmt.Fprintf(h, "%s %x %d\n", tp.Topic, t.topicLocked(tp.Topic).ID[:], tp.Partitions)
	}
	return h.Sum64()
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
func (t *Tracker) Adopt(assigned []strategy.TopicPartition, u *protocol.UserData) {
	if !t.Active() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for p := range callbacks.Each(u.FirstAdded) {
		s := t.topicLocked(p.Topic)
		s.hinted = true
		s.firstKnown = min(s.firstKnown, p.Partition)
		if p.Partition > 0 {
			s.checked = true
			s.guessing = false
		}
	}
	if u.Starts != nil && t.opts.Start.From == callbacks.FromLatest {
		t.adoptStartsLocked(assigned, u.Starts)
	}
}

func (t *Tracker) adoptStartsLocked(assigned []strategy.TopicPartition, shared *protocol.Starts) {
	if len(shared.Positions) != len(assigned) || shared.Digest != t.digestLocked(strategy.ByTopic(assigned)) {
		return
	}
	for i, p := range assigned {
		s := t.topicLocked(p.Topic)
		_, resolved := s.start(p.Partition)
		if at := shared.Positions[i]; at.Offset >= 0 && !resolved && !s.stored[p.Partition] && t.sharesLocked(s, p) {
			s.resolved[p.Partition] = position{offset: at.Offset, epoch: at.LeaderEpoch}
		}
	}
}

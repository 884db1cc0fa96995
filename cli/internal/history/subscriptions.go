package history

import (
	"hash/maphash"
	"slices"
)

// subscriptions lets equal lists of topics share one sorted copy, across
// members and generations. That saves memory, and makes them quick to compare.
type subscriptions struct {
	seed  maphash.Seed
	known map[uint64]subscription // by the hash of given
}

type subscription struct{ given, sorted []string }

// maxSubscriptions bounds the lists that outlive their dropped generations.
const maxSubscriptions = 1 << 12

func newSubscriptions() *subscriptions {
	return &subscriptions{seed: maphash.MakeSeed(), known: map[uint64]subscription{}}
}

// sorted returns the topics in order, without duplicates. The caller must
// modify neither list afterwards.
func (s *subscriptions) sorted(topics []string) []string {
	var hash maphash.Hash
	hash.SetSeed(s.seed)
	for _, name := range topics {
		_, _ = hash.WriteString(name) // it never fails
	}

	found := s.known[hash.Sum64()]
	if !slices.Equal(found.given, topics) {
		if len(s.known) == maxSubscriptions {
			clear(s.known)
		}
		found = subscription{given: topics, sorted: slices.Compact(slices.Sorted(slices.Values(topics)))}
		s.known[hash.Sum64()] = found
	}
	return found.sorted
}

// A listID identifies a list of topics by its memory.
type listID struct {
	first  *string
	length int
}

func idOf(topics []string) listID {
	if len(topics) == 0 {
		return listID{}
	}
	return listID{&topics[0], len(topics)}
}

// subscribers knows which topics have a subscriber. It reads only the lists
// that have come or gone since the last generation.
type subscribers struct {
	lists  map[listID][]string
	topics map[string]int // how many of the lists have each topic; never 0
}

func (s *subscribers) update(members []*Member) {
	if s.topics == nil {
		s.topics = map[string]int{}
	}
	gone := s.lists
	s.lists = make(map[listID][]string, len(gone))
	for _, m := range members {
		s.lists[idOf(m.Topics)] = m.Topics
	}

	for id, list := range s.lists {
		if _, stays := gone[id]; stays {
			delete(gone, id)
		} else {
			s.count(list, 1)
		}
	}
	for _, list := range gone {
		s.count(list, -1)
	}
}

func (s *subscribers) count(list []string, change int) {
	for _, name := range list {
		s.topics[name] += change
		if s.topics[name] == 0 {
			delete(s.topics, name)
		}
	}
}

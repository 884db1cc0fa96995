package history

import (
	"hash/maphash"
	"maps"
	"slices"
)

// texts lets equal strings share their memory.
type texts map[string]string

func (t texts) intern(text string) string {
	if known, ok := t[text]; ok {
		return known
	}
	if len(t) < 1<<16 {
		t[text] = text
	}
	return text
}

// subscriptions lets equal lists of topics share one sorted copy, across
// members and generations. That saves memory, and makes them quick to compare.
type subscriptions struct {
	seed  maphash.Seed
	known map[uint64]subscription // by the hash of given
	names texts                   // shared by all lists, as each generation's metrics read every name
}

type subscription struct{ given, sorted []string }

// maxSubscriptions bounds the lists that outlive their dropped generations.
const maxSubscriptions = 1 << 12

func newSubscriptions() *subscriptions {
	return &subscriptions{seed: maphash.MakeSeed(), known: map[uint64]subscription{}, names: texts{}}
}

// sorted returns the topics in order, without duplicates. The caller must not
// modify the result.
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
		found = s.newSubscription(topics)
		s.known[hash.Sum64()] = found
	}
	return found.sorted
}

func (s *subscriptions) newSubscription(topics []string) subscription {
	given := make([]string, len(topics))
	for i, name := range topics {
		given[i] = s.names.intern(name)
	}

	sorted := slices.Compact(slices.Sorted(slices.Values(given)))
	if slices.Equal(given, sorted) {
		sorted = given
	}
	return subscription{given: given, sorted: sorted}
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
	sorted []string       // the keys of topics; nil after they have changed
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
		before := s.topics[name]
		s.topics[name] = before + change
		if before+change == 0 {
			delete(s.topics, name)
		}
		if before == 0 || before+change == 0 {
			s.sorted = nil
		}
	}
}

// names returns the topics that have a subscriber, in order.
func (s *subscribers) names() []string {
	if s.sorted == nil {
		s.sorted = slices.Sorted(maps.Keys(s.topics))
	}
	return s.sorted
}

package consumer

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// What topics makes of what it sees.

// wants is what is to be read.
func (t *topics) wants() *subscription {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.wanted
}

// want changes what is to be read. What is not any more is forgotten at once.
func (t *topics) want(s *subscription) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.wanted, t.settled, t.reported = s, false, nil
	clear(t.matched)
	for n, is := range t.known {
		if !s.named[n] && s.pattern.picks(n, is.internal) {
			t.matched[n] = true
			if _, ok := t.starts[n]; !ok {
				t.starts[n] = baseline{first: is.Partitions}
			}
		}
	}
	for n := range t.missing {
		if !s.named[n] {
			delete(t.missing, n)
		}
	}
	for n := range t.starts {
		if !s.named[n] && !t.matched[n] {
			delete(t.starts, n)
			delete(t.doubts, n)
			delete(t.unseen, n)
		}
	}
}

// reads lists the topics that the member subscribes to: those with names, whether they exist or not, and those of the pattern that do.
func (t *topics) reads() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.readsLocked()
}

func (t *topics) readsLocked() []string {
	return sortedNames(slices.AppendSeq(slices.Clone(t.wanted.topics), maps.Keys(t.matched)))
}

// unsureOf lists the topics that are to be looked for soon.
func (t *topics) unsureOf() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Sorted(maps.Keys(t.unsure))
}

// lookFor returns the pattern, and the names to look for beside.
func (t *topics) lookFor() (*pattern, []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.wanted.pattern, sortedNames(append(t.readsLocked(), t.planned...))
}

// toTell is what the member is told: what it subscribes to, which topics of the pattern it does not any more as they are gone, which it is told of
// once, and all that is known.
func (t *topics) toTell() (names, gone []string, counts []membership.TopicCount) {
	t.mu.Lock()
	defer t.mu.Unlock()
	gone = slices.Sorted(maps.Keys(t.gone))
	clear(t.gone)
	counts = []membership.TopicCount{}
	for _, n := range slices.Sorted(maps.Keys(t.known)) {
		is := t.known[n]
		counts = append(counts, membership.TopicCount{Topic: n, Partitions: is.Partitions, ID: is.id})
	}
	return t.readsLocked(), gone, counts
}

// take takes over what was seen, and returns whether it is to be looked at again soon. Whole says that all
// topics of the
// pattern were asked for.
func (t *topics) take(s sight, whole bool) (again bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	refused := nameSet(s.refused)
	for _, n := range s.names {
		t.looked[n] = now
		is, ok := s.found[n]
		doubtful := false
		switch {
		case ok && t.outdated(is):
			doubtful = true // that broker is behind
		case s.odd[n] != nil:
			doubtful = true
			if _, known := t.known[n]; !known && t.wanted.named[n] {
				t.unreadable(n, s.odd[n])
			}
		case ok:
			t.appeared(is)
		case refused[n]:
			doubtful = t.hidden(n)
		default:
			doubtful = t.vanished(n, &s)
		}
		if delete(t.unsure, n); doubtful {
			t.unsure[n] = true
		}
	}
	if whole {
		t.settled = true
		t.report()
	}
	t.forget(now)
	return len(t.unsure) > 0
}

// outdated reports that a topic has fewer partitions than it is known to have. Under one id they only ever become more.
func (t *topics) outdated(is topic) bool {
	was := t.known[is.Name]
	return is.id != (topicID{}) && is.id == was.id && is.Partitions < was.Partitions
}

// appeared takes over a topic that is there.
func (t *topics) appeared(is topic) {
	was, known := t.known[is.Name]
	delete(t.doubts, is.Name)
	delete(t.unseen, is.Name)
	if is.id == (topicID{}) {
		is.id = was.id // it was told by a broker before Kafka 2.8, while brokers are being upgraded
	}
	t.known[is.Name] = is
	named := t.wanted.named[is.Name]
	if !named && !t.wanted.pattern.picks(is.Name, is.internal) {
		return
	}
	if !named {
		t.matched[is.Name] = true
		delete(t.gone, is.Name)
	}
	if _, ok := t.starts[is.Name]; !ok {
		t.starts[is.Name] = baseline{first: is.Partitions}
		if !named && t.settled {
			t.starts[is.Name] = baseline{} // all of it is new
		}
	}
	switch {
	case t.missing[is.Name]:
		delete(t.missing, is.Name)
		t.starts[is.Name] = baseline{}
		t.driver.observe(TopicFound{Topic: is.Name, Partitions: is.Partitions})
	case known && was.id != is.id && was.id != (topicID{}):
		t.starts[is.Name] = baseline{}
		t.driver.observe(TopicRecreated{Topic: is.Name, Partitions: is.Partitions})
	}
}

// hidden deals with a topic that the user may not see. One of the pattern is given up, as if it did not match; one with a name may come back.
func (t *topics) hidden(name string) (unsure bool) {
	if !t.wanted.named[name] && !t.matched[name] {
		return true
	}
	t.unreadable(name, ErrTopicUnauthorized)
	if t.matched[name] {
		t.drop(name)
		return false
	}
	return true
}

// unreadable notes why a topic's metadata is unavailable, and reports it once.
func (t *topics) unreadable(name string, err error) {
	if t.unseen[name] == nil {
		t.driver.observe(ReadTrouble{Partition: strategy.TopicPartition{Topic: name, Partition: -1}, Err: err})
	}
	t.unseen[name] = err
}

// check returns an error for each subscribed topic that does not exist, or whose
// partitions are unknown because its metadata is unavailable.
func (t *topics) check() (errs []error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(t.unseen)) {
		if _, known := t.known[name]; !known && t.wanted.named[name] {
			errs = append(errs, fmt.Errorf("consumer: topic %s cannot be read: %w", name, t.unseen[name]))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(t.missing)) {
		errs = append(errs, missingTopic(name))
	}
	return errs
}

// vanished deals with a topic that is not there.
func (t *topics) vanished(name string, s *sight) (unsure bool) {
	delete(t.unseen, name)
	if _, known := t.known[name]; known {
		d := t.doubts[name]
		if !d.add(s, t.driver.cfg.TopicInterval) {
			t.doubts[name] = d
			return true
		}
		delete(t.known, name)
		delete(t.doubts, name)
	}
	if t.matched[name] {
		t.drop(name)
		t.gone[name] = true
	}
	if !t.wanted.named[name] {
		return false
	}
	if !t.missing[name] {
		t.missing[name] = true
		t.driver.observe(TopicMissing{Topic: name})
	}
	return true
}

// drop forgets a topic of the pattern.
func (t *topics) drop(name string) {
	delete(t.matched, name)
	delete(t.starts, name)
	delete(t.doubts, name)
	delete(t.unseen, name)
}

// forget drops what nobody has looked for of late, so that what is remembered does not grow with every topic that there ever was.
func (t *topics) forget(now time.Time) {
	for n, at := range t.looked {
		if now.Sub(at) > keepTime && !t.wanted.named[n] && !t.matched[n] {
			delete(t.looked, n)
			delete(t.known, n)
			delete(t.doubts, n)
			delete(t.unsure, n)
		}
	}
}

// report tells observers which topics the pattern has, if that is news.
func (t *topics) report() {
	names := slices.AppendSeq([]string{}, maps.Keys(t.matched))
	slices.Sort(names)
	if t.reported != nil && slices.Equal(names, t.reported) {
		return
	}
	t.driver.observe(TopicsMatched{Topics: names, Added: without(names, t.reported), Removed: without(t.reported, names)})
	t.reported = names
}

// missed says whether one of the topics was there before.
func (t *topics) missed(names []string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(names, func(n string) bool {
		_, known := t.known[n]
		return known
	})
}

// without returns those of a sorted list that another one does not have.
func without(list, other []string) (rest []string) {
	for _, n := range list {
		if _, ok := slices.BinarySearch(other, n); !ok {
			rest = append(rest, n)
		}
	}
	return rest
}

// sortedNames sorts names that it is given, and leaves out what is there twice.
func sortedNames(names []string) []string {
	names = slices.Clone(names)
	slices.Sort(names)
	return slices.Compact(names)
}

func nameSet(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, n := range names {
		set[n] = true
	}
	return set
}

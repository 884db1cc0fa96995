package signals

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A Scope lists the signals, topics and members to measure.
type Scope struct {
	OfPartitions []string // names of partition signals
	OfMembers    []string // names of member signals; disjoint from OfPartitions
	Topics       []strategy.Topic
	Members      []strategy.Member
}

// Has reports whether a measurement of s yields every value that other needs.
// Topics matter only if other has partition signals, and members only if it has
// member signals.
func (s *Scope) Has(other *Scope) bool {
	counts, ids := s.counts(), s.ids()
	lacksTopic := func(t strategy.Topic) bool { return counts[t.Name] != t.Partitions }
	lacksMember := func(m strategy.Member) bool { return !ids[m.ID] }
	hasTopics := len(other.OfPartitions) == 0 || !slices.ContainsFunc(other.Topics, lacksTopic)
	hasMembers := len(other.OfMembers) == 0 || !slices.ContainsFunc(other.Members, lacksMember)
	return hasTopics && hasMembers && containsAll(s.OfPartitions, other.OfPartitions) &&
		containsAll(s.OfMembers, other.OfMembers)
}

func containsAll(names, wanted []string) bool {
	return !slices.ContainsFunc(wanted, func(name string) bool { return !slices.Contains(names, name) })
}

func (s *Scope) counts() map[string]int32 {
	counts := make(map[string]int32, len(s.Topics))
	for i := range s.Topics {
		counts[s.Topics[i].Name] = s.Topics[i].Partitions
	}
	return counts
}

func (s *Scope) ids() map[string]bool {
	ids := make(map[string]bool, len(s.Members))
	for i := range s.Members {
		ids[s.Members[i].ID] = true
	}
	return ids
}

// A Store holds the latest measurements within its [Scope], and none outside
// it. Each of the scope's signals has a map of readings. A topic's list of
// readings is either nil or has one for each partition. The scope, counts and
// ids are replaced together and never modified, so clones share them.
type Store struct {
	maxAge     time.Duration
	scope      Scope
	counts     map[string]int32                // partition counts of the scope's topics
	ids        map[string]bool                 // ids of the scope's members
	partitions map[string]map[string][]reading // partitions' values, by signal name and then topic
	members    map[string]map[string]reading   // members' values, by signal name and then member id
}

// A reading is a value and the time of its measurement. The zero value means
// unknown.
type reading struct {
	value float64
	at    Time
	known bool
}

// New returns a store with an empty scope. It ignores values older than maxAge.
func New(maxAge time.Duration) *Store {
	return &Store{
		maxAge: maxAge, partitions: map[string]map[string][]reading{}, members: map[string]map[string]reading{},
	}
}

// Narrow sets the scope and drops the values outside it. If a topic has grown,
// its existing partitions keep their values.
func (s *Store) Narrow(scope Scope) {
	s.scope = scope
	s.counts, s.ids = scope.counts(), scope.ids()

	partitions := s.partitions
	s.partitions = map[string]map[string][]reading{}
	for _, name := range scope.OfPartitions {
		s.partitions[name] = make(map[string][]reading, len(partitions[name]))
		for topic, list := range partitions[name] {
			if n := int(s.counts[topic]); n > 0 {
				s.partitions[name][topic] = resized(list, n)
			}
		}
	}

	members := s.members
	s.members = map[string]map[string]reading{}
	for _, name := range scope.OfMembers {
		s.members[name] = map[string]reading{}
		maps.Copy(s.members[name], members[name])
		maps.DeleteFunc(s.members[name], func(id string, _ reading) bool { return !s.ids[id] })
	}
}

// resized returns list, or a copy that is cut or padded with zeros to length n.
func resized[T any](list []T, n int) []T {
	if len(list) == n {
		return list
	}
	next := make([]T, n)
	copy(next, list)
	return next
}

// Clone returns an independent copy of s.
func (s *Store) Clone() *Store {
	c := New(s.maxAge)
	c.scope = s.scope
	c.counts = s.counts
	c.ids = s.ids

	for name, topics := range s.partitions {
		c.partitions[name] = make(map[string][]reading, len(topics))
		for topic, list := range topics {
			c.partitions[name][topic] = slices.Clone(list)
		}
	}
	for name, members := range s.members {
		c.members[name] = maps.Clone(members)
	}
	return c
}

// Follow is like Narrow, but also fills in values from another store for the
// signals, topics and members that are new to the scope. A topic with another
// partition count is new.
//
// It carries one round's values over to the next round of a rebalance. Values
// that were in the old scope but unknown stay unknown, as any change could make
// the assignor choose other moves.
func (s *Store) Follow(scope Scope, other *Store) {
	was := s.scope
	counts := s.counts
	ids := s.ids
	s.Narrow(scope)

	for _, name := range scope.OfPartitions {
		wasInScope := slices.Contains(was.OfPartitions, name)
		for i := range scope.Topics {
			t := &scope.Topics[i]
			before, had := counts[t.Name]
			if wasInScope && had && before == t.Partitions {
				continue
			}
			if list := other.partitions[name][t.Name]; len(list) == int(t.Partitions) && len(list) > 0 {
				copy(s.list(name, t.Name), list)
			}
		}
	}

	for _, name := range scope.OfMembers {
		wasInScope := slices.Contains(was.OfMembers, name)
		for id, r := range other.members[name] {
			if s.ids[id] && (!wasInScope || !ids[id]) {
				s.members[name][id] = r
			}
		}
	}
}

// Errors for invalid measurements.
var (
	errNumber = errors.New("is not a valid signal value")
	errLength = errors.New("expected one value per partition")
)

// ErrLeftOut is wrapped by the error of a measurement whose values are all
// valid, but which leaves out topics or members.
var ErrLeftOut = errors.New("no values")

// check refuses a value that would make an assignor's group invalid.
func check(x float64) error {
	if math.IsNaN(x) || x < -strategy.MaxWeight || x > strategy.MaxWeight {
		return fmt.Errorf("%v %w", x, errNumber)
	}
	return nil
}

// PutPartition stores one partition's value. It ignores values that are invalid
// or outside the scope.
func (s *Store) PutPartition(now Time, signal string, p strategy.TopicPartition, value float64) {
	if !slices.Contains(s.scope.OfPartitions, signal) || check(value) != nil {
		return
	}
	if p.Partition < 0 || p.Partition >= s.counts[p.Topic] {
		return
	}
	s.list(signal, p.Topic)[p.Partition] = reading{value, now, true}
}

// list returns a topic's readings for writing, and creates them if necessary.
func (s *Store) list(signal, topic string) []reading {
	topics := s.partitions[signal]
	if topics[topic] == nil {
		topics[topic] = make([]reading, s.counts[topic])
	}
	return topics[topic]
}

// PutTopics stores the values of whole topics, ignoring those outside the
// scope, which may have changed during the measurement. The error names invalid
// topics, or else missing ones. Both keep their earlier values. The others are
// still stored.
func (s *Store) PutTopics(now Time, signal string, values map[string][]float64) error {
	if !slices.Contains(s.scope.OfPartitions, signal) {
		return nil
	}

	var errs, leftOut []error
	for i := range s.scope.Topics {
		t := &s.scope.Topics[i]
		list, ok := values[t.Name]
		switch invalid := slices.IndexFunc(list, func(x float64) bool { return check(x) != nil }); {
		case !ok:
			leftOut = append(leftOut, fmt.Errorf("%w for topic %s", ErrLeftOut, t.Name))
		case len(list) != int(t.Partitions):
			errs = append(errs, fmt.Errorf("%d numbers for the %d partitions of topic %s: %w",
				len(list), t.Partitions, t.Name, errLength))
		case invalid >= 0:
			errs = append(errs, fmt.Errorf("partition %d of topic %s: %w", invalid, t.Name, check(list[invalid])))
		default:
			to := s.list(signal, t.Name)
			for p, x := range list {
				to[p] = reading{x, now, true}
			}
		}
	}
	return cmp.Or(errors.Join(few(errs)...), errors.Join(few(leftOut)...))
}

// PutMembers stores the values of members, ignoring those outside the scope,
// which may have changed during the measurement. The error names invalid
// values, or else missing members. The others are still stored.
func (s *Store) PutMembers(now Time, signal string, values map[string]float64) error {
	if !slices.Contains(s.scope.OfMembers, signal) {
		return nil
	}

	var errs, leftOut []error
	for i := range s.scope.Members {
		id := s.scope.Members[i].ID
		x, ok := values[id]
		switch err := check(x); {
		case !ok:
			leftOut = append(leftOut, fmt.Errorf("%w for member %s", ErrLeftOut, id))
		case err != nil:
			errs = append(errs, fmt.Errorf("member %s: %w", id, err))
		default:
			s.members[signal][id] = reading{x, now, true}
		}
	}
	return cmp.Or(errors.Join(few(errs)...), errors.Join(few(leftOut)...))
}

// few truncates a list of errors, which may cover thousands of topics or
// members.
func few(errs []error) []error {
	const most = 3
	if n := len(errs); n > most {
		return append(errs[:most:most], fmt.Errorf("and %d more", n-most))
	}
	return errs
}

// fresh reports whether r has a value that is not too old.
func (s *Store) fresh(now Time, r reading) bool { return r.known && now-r.at <= s.maxAge }

// Covers reports whether every value in the scope is known and fresh, so that
// an assignment need not wait for a measurement.
func (s *Store) Covers(now Time) bool {
	for _, name := range s.scope.OfPartitions {
		for i := range s.scope.Topics {
			t := &s.scope.Topics[i]
			list := s.partitions[name][t.Name]
			if len(list) != int(t.Partitions) ||
				slices.ContainsFunc(list, func(r reading) bool { return !s.fresh(now, r) }) {
				return false
			}
		}
	}

	for _, name := range s.scope.OfMembers {
		for i := range s.scope.Members {
			if !s.fresh(now, s.members[name][s.scope.Members[i].ID]) {
				return false
			}
		}
	}
	return true
}

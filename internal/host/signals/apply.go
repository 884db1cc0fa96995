package signals

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// A Missing lists the topics and members for which a signal is unknown or
// stale.
type Missing struct {
	Signal string
	Topics []string // topics without the signal
	Partly []string // topics in which missing values were replaced by the mean
	// Members lists the ids of the members without the signal.
	Members []string
}

// Apply replaces the signal maps of g's topics and members with new maps of the
// known values. It returns the missing signals, sorted.
//
// An assignor sees a signal for all of a topic's partitions or for none. One
// unresponsive broker could therefore hide the signal for every topic. To avoid
// that, missing values are replaced by the topic's mean if at least half are
// known. They are marked, so that no constraint reads them; see
// [strategy.SignalEstimated].
func (s *Store) Apply(now Time, group *strategy.Group) []Missing {
	missing := map[string]*Missing{}
	miss := func(signal string) *Missing {
		if missing[signal] == nil {
			missing[signal] = &Missing{Signal: signal}
		}
		return missing[signal]
	}

	for i := range group.Topics {
		topic := &group.Topics[i]
		topic.Signals = nil
		for _, name := range s.scope.OfPartitions {
			list, marks := s.topic(now, name, topic)
			if list == nil {
				entry := miss(name)
				entry.Topics = append(entry.Topics, topic.Name)
				continue
			}

			if topic.Signals == nil {
				topic.Signals = map[string][]float64{}
			}
			topic.Signals[name] = list
			if slices.Contains(marks, 1) {
				topic.Signals[strategy.SignalEstimated+name] = marks
				entry := miss(name)
				entry.Partly = append(entry.Partly, topic.Name)
			}
		}
	}

	for i := range group.Members {
		member := &group.Members[i]
		member.Signals = nil
		for _, name := range s.scope.OfMembers {
			reading := s.members[name][member.ID]
			if !s.fresh(now, reading) {
				entry := miss(name)
				entry.Members = append(entry.Members, member.ID)
				continue
			}

			if member.Signals == nil {
				member.Signals = map[string]float64{}
			}
			member.Signals[name] = reading.value
		}
	}

	var out []Missing
	for _, signal := range slices.Sorted(maps.Keys(missing)) {
		out = append(out, *missing[signal])
	}
	return out
}

// topic returns a signal's values for a topic, with the mean in place of those
// that are unknown or stale, and a mark of 1 for each of those. It returns
// nil if fewer than half are known, as the values would then be mostly a guess.
func (s *Store) topic(now Time, signal string, t *strategy.Topic) (list, marks []float64) {
	readings := s.partitions[signal][t.Name]
	if len(readings) != int(t.Partitions) { // it was never measured, or with another partition count
		return nil, nil
	}

	list, marks = make([]float64, len(readings)), make([]float64, len(readings))
	known, mean := 0, 0.0
	for _, r := range readings {
		if s.fresh(now, r) {
			known++
			mean += (r.value - mean) / float64(known)
		}
	}

	if 2*known < len(readings) {
		return nil, nil
	}

	for p, r := range readings {
		list[p] = r.value
		if !s.fresh(now, r) {
			list[p], marks[p] = mean, 1
		}
	}
	return list, marks
}

// Worse reports whether a signal value that used to be present is now missing.
// The assignor may then decide differently although the group has not changed.
func Worse(now, before []Missing) bool {
	type item struct{ signal, topic, member string }
	had := map[item]bool{}
	each := func(list []Missing, f func(item)) {
		for _, m := range list {
			for _, t := range slices.Concat(m.Topics, m.Partly) {
				f(item{signal: m.Signal, topic: t})
			}
			for _, id := range m.Members {
				f(item{signal: m.Signal, member: id})
			}
		}
	}

	each(before, func(i item) { had[i] = true })
	worse := false
	each(now, func(i item) { worse = worse || !had[i] })
	return worse
}

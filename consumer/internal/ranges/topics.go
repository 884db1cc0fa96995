package ranges

import (
	"errors"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/strategy"
)

// These errors explain why a range cannot be read. Package consumer exports
// them.
var (
	ErrInvalid     = errors.New("the range cannot be read")
	ErrNoPartition = errors.New("it does not exist")
	ErrTopicGone   = errors.New("the topic was deleted while it was read")
)

var _ topics.Listener = (*Set)(nil)

// Exists handles a topic that a metadata response lists. It starts to read the
// topic's new partitions, and restarts from the beginning if the topic was
// recreated.
func (s *Set) Exists(topic string, partitions int32, change topics.Change) (complete bool) {
	switch change {
	case topics.Recreated:
		s.opts.Recreated(topic, partitions)
		s.restart(topic)
	case topics.Found:
		s.opts.Found(topic, partitions)
	case topics.Unchanged:
	}

	s.expand(topic, partitions)
	lacking := s.wantedBeyond(topic, partitions)
	if change != topics.Unchanged {
		s.dropBeyond(topic, partitions, lacking)
	}

	if len(lacking) == 0 {
		delete(s.lacking, topic)
		return true
	}

	// Fail only on the second response, because a single broker's metadata may
	// be stale.
	s.lacking[topic]++
	if s.lacking[topic] == 2 && !s.opts.WaitMissing {
		s.opts.Fail(s.lackingError(topic, partitions, lacking))
	}
	return false
}

// Missing handles a topic that does not exist. The set waits for the topic if
// WaitMissing is set, and starts over if the topic was deleted. In other cases
// Run fails.
func (s *Set) Missing(topic string, deleted bool) {
	if s.opts.WaitMissing {
		s.opts.Missing(topic)
	}
	if deleted {
		s.restart(topic)
	} else if !s.opts.WaitMissing {
		s.failTopic(topic, fmt.Errorf("%w; is the name right? ReaderConfig.WaitMissing waits for it", ErrNoPartition))
	}
}

// Denied makes Run fail, because the user is not authorised for the topic.
func (s *Set) Denied(topic string) { s.failTopic(topic, topics.ErrUnauthorized) }

// Unavailable reports a topic whose metadata has an error.
func (s *Set) Unavailable(topic string, err error) { s.opts.Unavailable(topic, err) }

// Refreshed retries offset lookups after a metadata refresh, because leaders
// may have moved. If a range's log was truncated, Refreshed makes Run fail, but
// only once the metadata rules out a recreated topic.
func (s *Set) Refreshed(settled bool) {
	for _, r := range s.list() {
		if err := r.truncated.Load(); err != nil && settled {
			s.opts.Fail(*err)
		}
	}
	s.finder.wake.Notify()
	s.resumer.wake.Notify()
}

func (s *Set) failTopic(topic string, err error) { s.opts.Fail(s.opts.RangeError(topic, -1, err)) }

// restart reads a deleted or recreated topic from its beginning. If a range of
// that topic has an end, the range can no longer be completed, so Run fails.
func (s *Set) restart(topic string) {
	for _, r := range s.list() {
		if r.At.Topic != topic {
			continue
		}
		if r.end.Kind != Never || !s.opts.WaitMissing {
			s.failTopic(topic, ErrTopicGone)
			return
		}
		s.find(r.reincarnate())
	}
}

// expand adds the partitions of ranges that cover the whole topic. Partitions
// created later are added only to ranges without an end.
func (s *Set) expand(topic string, partitions int32) {
	for i := range s.opts.Ranges {
		r, later := &s.opts.Ranges[i], s.expanded[i]
		if r.Topic != topic || r.Partitions != nil || later && r.End.Kind != Never {
			continue
		}
		s.expanded[i] = true
		for p := range partitions {
			s.add(strategy.TopicPartition{Topic: topic, Partition: p}, r, later)
		}
		if !later {
			s.mu.Lock()
			s.unexpanded--
			s.mu.Unlock()
		}
	}
}

// wantedBeyond returns the requested partitions that do not exist in the topic.
func (s *Set) wantedBeyond(topic string, partitions int32) (list []int32) {
	for _, r := range s.opts.Ranges {
		for _, p := range r.Partitions {
			if r.Topic == topic && p >= partitions {
				list = append(list, p)
			}
		}
	}
	return list
}

// dropBeyond stops reading partitions that a recreated topic lacks, unless they
// are in the keep list.
func (s *Set) dropBeyond(topic string, partitions int32, keep []int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for p, r := range s.readers {
		if p.Topic == topic && p.Partition >= partitions && !slices.Contains(keep, p.Partition) {
			delete(s.readers, p)
			r.Stop()
		}
	}
}

// lackingError names the first ten partitions that a topic lacks.
func (s *Set) lackingError(topic string, partitions int32, lacking []int32) error {
	var errs []error
	for _, p := range lacking[:min(len(lacking), 10)] {
		why := fmt.Errorf("%w; the topic has partitions 0 to %d", ErrNoPartition, partitions-1)
		errs = append(errs, s.opts.RangeError(topic, p, why))
	}

	switch more := len(lacking) - len(errs); {
	case more > 0:
		errs = append(errs, fmt.Errorf("reading %s: %d more partitions do not exist", topic, more))
	case len(errs) == 1:
		return errs[0]
	}
	return errors.Join(errs...)
}

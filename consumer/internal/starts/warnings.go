package starts

import (
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// warnOfGuesses logs how many records are read only because their partitions
// seem to be added. A wrong guess reads a backlog that the configured start
// would have skipped. It names each partition once, and no empty one.
func (t *Tracker) warnOfGuesses(parts []strategy.TopicPartition) {
	var records int64
	guessed := t.filter(parts, func(s *topic, p strategy.TopicPartition) bool {
		at, ok := s.start(p.Partition)
		if !ok || !s.isGuess(p.Partition) || at.backlog == 0 {
			return false
		}
		records += at.backlog
		at.backlog = 0
		s.resolved[p.Partition] = at
		return true
	})
	if len(guessed) > 0 {
		t.opts.Log.Warn("partitions have no offset, unlike others of their topic; reading them from the beginning",
			"partitions", t.opts.Names(strategy.ByTopic(guessed)), "records", records)
	}
}

// warnOfLateStarts logs the partitions whose log end was looked up after the
// group had begun their topic. Records that were written in between are
// skipped. It names each partition once.
func (t *Tracker) warnOfLateStarts(parts []strategy.TopicPartition) {
	late := t.filter(parts, func(s *topic, p strategy.TopicPartition) bool {
		at, ok := s.start(p.Partition)
		if !ok || !at.late {
			return false
		}
		at.late = false
		s.resolved[p.Partition] = at
		return true
	})
	if len(late) > 0 {
		t.opts.Log.Warn("partitions start later than others of their topic; records written in between are skipped",
			"partitions", t.opts.Names(strategy.ByTopic(late)))
	}
}

// oldAge is how much older than its topic a record must seem for a warning.
const oldAge = time.Hour

// WarnOfAge logs if a topic counts as new, but the record at a partition's
// start is much older. It does so once for each topic. Such a topic may only be
// new to the group, and its whole backlog is read although the configured start
// would skip it.
func (t *Tracker) WarnOfAge(p strategy.TopicPartition, written time.Time) {
	if !t.Active() || written.IsZero() {
		return
	}
	old := t.filter([]strategy.TopicPartition{p}, func(s *topic, p strategy.TopicPartition) bool {
		isNew := s.firstKnown == 0 && !s.isGuess(p.Partition) // a guess has its own warning
		if !isNew || s.warnedOfAge {
			return false
		}
		s.warnedOfAge = s.unstartedAt.Sub(written) > oldAge
		return s.warnedOfAge
	})
	if len(old) > 0 {
		t.opts.Log.Warn("a topic counts as new but has old records; reading it from the beginning",
			"topic", p.Topic, "first_record", written,
			"fix", "to skip them, call Seek, or stop the group and run kafka-consumer-groups --reset-offsets")
	}
}

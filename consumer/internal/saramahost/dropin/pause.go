package dropin

import (
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// Pause pauses the matching partitions. Like Sarama, it ignores partitions
// without a running claim. A partition stays paused across sessions, even if it
// is revoked and assigned again.
func (s *Sessions) Pause(matches func(strategy.TopicPartition) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for p, f := range s.feeds {
		if f.claim != nil && !wait.Closed(f.claim.finished) && matches(p) {
			s.opts.Group.paused.Store(p, true)
			s.applyPauseLocked(f)
		}
	}
}

// Resume resumes the matching partitions.
func (s *Sessions) Resume(matches func(strategy.TopicPartition) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key := range s.opts.Group.paused.Range {
		p := key.(strategy.TopicPartition)
		if !matches(p) {
			continue
		}
		s.opts.Group.paused.Delete(p)
		if f := s.feeds[p]; f != nil {
			s.applyPauseLocked(f)
		}
	}
}

func (s *Sessions) applyPause(f *feed) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.applyPauseLocked(f)
}

// applyPauseLocked lets the worker deliver only while a claim wants records.
// The worker then acts on no offset that Setup may still replace.
func (s *Sessions) applyPauseLocked(f *feed) {
	if s.feeds[f.at] != f {
		return
	}
	_, paused := s.opts.Group.paused.Load(f.at)
	c := f.reader.Load()
	unread := c == nil || c.ctx.Err() != nil
	// Pause fails only if the member no longer owns the partition.
	_ = s.member.Table.Pause([]strategy.TopicPartition{f.at}, paused || unread)
}

// Paused reports whether the application has paused the partition. Its worker
// also pauses between claims.
func (d *Dispatcher) Paused() bool {
	_, paused := d.sessions.opts.Group.paused.Load(d.worker.At)
	return paused
}

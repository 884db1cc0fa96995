package session

import (
	"sync"

	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// Pauses holds paused partitions. As in Sarama, a partition stays paused across
// sessions, even if it is revoked and assigned again. The zero value is ready
// to use.
type Pauses struct{ paused sync.Map }

// Pause pauses the matching partitions. Like Sarama, it ignores partitions
// without a running claim.
func (r *Run) Pause(matches func(strategy.TopicPartition) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for p, f := range r.feeds {
		if f.claim != nil && !wait.Closed(f.claim.returned) && matches(p) {
			r.opts.Pauses.paused.Store(p, true)
			r.applyPauseLocked(p)
		}
	}
}

// Resume resumes the matching partitions.
func (r *Run) Resume(matches func(strategy.TopicPartition) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for key := range r.opts.Pauses.paused.Range {
		if p := key.(strategy.TopicPartition); matches(p) {
			if r.opts.Pauses.paused.Delete(p); r.feeds[p] != nil {
				r.applyPauseLocked(p)
			}
		}
	}
}

func (r *Run) applyPauseLocked(p strategy.TopicPartition) {
	if r.opts.Pauses != nil {
		_, paused := r.opts.Pauses.paused.Load(p)
		// Pause fails only if the member no longer owns the partition.
		_ = r.member.Table.Pause([]strategy.TopicPartition{p}, paused)
	}
}

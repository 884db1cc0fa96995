package dropin

import (
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// Pause pauses the matching partitions. Like Sarama, it ignores partitions
// without a running claim. A partition stays paused across sessions, even if it
// is revoked and assigned again.
func (d *Sessions) Pause(matches func(strategy.TopicPartition) bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for p, f := range d.feeds {
		if f.claim != nil && !wait.Closed(f.claim.finished) && matches(p) {
			d.opts.Group.paused.Store(p, true)
			d.applyPauseLocked(f)
		}
	}
}

// Resume resumes the matching partitions.
func (d *Sessions) Resume(matches func(strategy.TopicPartition) bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for key := range d.opts.Group.paused.Range {
		p := key.(strategy.TopicPartition)
		if !matches(p) {
			continue
		}
		d.opts.Group.paused.Delete(p)
		if f := d.feeds[p]; f != nil {
			d.applyPauseLocked(f)
		}
	}
}

func (d *Sessions) applyPause(f *feed) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.applyPauseLocked(f)
}

// applyPauseLocked lets the worker deliver only while a claim wants records.
// The worker then acts on no offset that Setup may still replace.
func (d *Sessions) applyPauseLocked(f *feed) {
	if d.feeds[f.At] != f {
		return
	}
	_, paused := d.opts.Group.paused.Load(f.At)
	c := f.reader.Load()
	unread := c == nil || c.ctx.Err() != nil
	// Pause fails only if the member no longer owns the partition.
	_ = d.member.Table.Pause([]strategy.TopicPartition{f.At}, paused || unread)
}

// Paused reports whether the application has paused the partition. Its worker
// also pauses between claims.
func (d *Dispatcher) Paused() bool {
	_, paused := d.sessions.opts.Group.paused.Load(d.worker.At)
	return paused
}

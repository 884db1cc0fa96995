package dropin

import (
	"context"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
)

// truncated lowers the marked offset to the point where the log was truncated.
// If records were sent, it ends the session and ignores their further marks,
// because those records no longer exist. It runs on the worker's goroutine.
func (d *Sessions) truncated(_ context.Context, reset callbacks.Reset) error {
	f := d.feedOf(reset.Partition)
	if f == nil {
		return nil
	}
	f.sending.Lock()
	defer f.sending.Unlock()
	f.Lock()
	defer f.Unlock()
	if w := d.member.Table.Worker(f.At); w == nil || w.Repositioned() {
		return nil // the new fetch detects the truncation again, if it matters there
	}
	f.position = partition.AtOffset(reset.Next)
	if f.began != none {
		f.began = min(f.began, reset.Next)
		f.stopped = min(f.stopped, reset.Next)
	}
	c := f.reader.Load()
	sent := c != nil && c.buffer.sent.Load() > 0
	wasDirty := f.Mark.Dirty
	f.Mark.Truncate(reset.Next)
	if !sent && !reset.Diverged {
		// The claim began beyond the log's end. As in Sarama, that alone
		// commits nothing.
		f.Mark.Dirty = wasDirty
		return nil
	}
	f.truncatedAt = reset.Next
	f.outdated = none
	if sent {
		f.marker = nil
		c.fail(sarama.ErrOffsetOutOfRange)
	}
	return nil
}

// predatesTruncationLocked notes a fetched offset, and reports whether it lies
// in the truncated part of the log. Once the offset changes, a transaction may
// have committed it, so the truncation is forgotten.
func (f *feed) predatesTruncationLocked(committed int64) bool {
	if f.outdated == none {
		f.outdated = committed
	}
	if committed != f.outdated {
		f.truncatedAt = none
	}
	return f.truncatedAt != none && committed > f.truncatedAt
}

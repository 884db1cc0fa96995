package partition

import (
	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/finished"
)

// A ParallelDispatcher finishes records in any order, after Dispatch has
// returned. It tracks the finished offsets in its Ledger, which advances the
// partition's [Progress]. The partition's goroutine calls Flush and Drain.
type ParallelDispatcher interface {
	Dispatcher
	Ledger() *finished.Ledger
	// Flush waits until all records are finished, or the partition is
	// repositioned or stopped.
	Flush()
	// Drain waits for the records in flight, and drops the queued records.
	Drain()
	// Check reports any resource limit that is blocking the partition. The
	// watchdog calls it.
	Check()
	// Absorb reports whether the dispatcher handles a seek itself. If so, the
	// caller must not reposition the partition. The dispatcher may call the
	// given function to reposition the partition afterwards. Absorb runs on the
	// seeking goroutine, with the table's lock held. The caller then calls
	// finish without the lock, and returns its error. by may be nil.
	Absorb(to callbacks.Start, by *Seeker, later func()) (absorbed bool, finish func() error)
}

// advance notes that all records below the given offset have been dispatched.
func (w *Worker) advance(next int64) {
	if w.parallel != nil {
		w.parallel.Ledger().Read(next)
	} else {
		w.Progress.Advance(next)
	}
}

// drain returns when no record is in flight.
func (w *Worker) drain() {
	if w.parallel != nil {
		w.parallel.Drain()
	}
}

// flush finishes the records that were fetched before a log truncation, because
// records below the truncation offset will not be read again. It returns false
// if the worker must stop.
func (w *Worker) flush() bool {
	if w.parallel == nil {
		return true
	}
	// Flush returns early after a seek or Stop, with records still in flight.
	w.parallel.Flush()
	w.parallel.Drain()
	return !w.Stopped() && w.Reading.Err() == nil
}

// reset discards the worker's progress after a seek or a truncation.
func (w *Worker) reset(next int64) {
	if w.parallel != nil {
		w.parallel.Ledger().Reset(nil)
	}
	w.Progress.Reset(next)
}

// loadFinished reads, from the commit metadata, the offsets that earlier owners
// finished beyond the committed offset. Their records are not handled again.
// They apply only if reading resumes at that commit. Unreadable metadata is no
// failure, as it only repeats records.
func (w *Worker) loadFinished() {
	if w.parallel == nil || !w.start.Resumed {
		return
	}
	ranges, err := finished.Decode(w.start.Metadata, w.TopicID(), w.start.Offset)
	if err != nil {
		w.table.opts.Log.Warn("reading finished offsets from commit metadata failed; records may be repeated",
			"partition", Name(w.At), "offset", w.start.Offset, "error", err)
	}
	w.parallel.Ledger().Reset(ranges)
}

// finishedSet returns the committable offset and the offset ranges that are
// finished beyond it. It reads both atomically. If they did not match, the next
// owner could repeat one record of a key but skip the following record. The
// caller must hold w.mu. With a pending seek (w.target), the ranges describe
// the old position, so it returns only next.
func (w *Worker) finishedSet(next int64) finished.Set {
	if w.parallel != nil && w.target == nil {
		if first, ranges := w.parallel.Ledger().Snapshot(); first != NoOffset {
			return finished.Set{TopicID: w.TopicID(), Offset: first, Ranges: ranges}
		}
	}
	return finished.Set{Offset: next}
}

// limitCommit lowers the application's commit to the first unfinished record.
// With parallel handlers, a commit proves only that the record just before its
// offset was processed. limitCommit also rejects a commit that would undo a
// pending seek. A handler that started before the seek could send such a
// commit. Records before the offset that are still unfinished would otherwise
// be lost in a crash.
func (w *Worker) limitCommit(offset int64) (int64, error) {
	switch seek, first := w.Target(), w.Progress.Committable(); {
	case seek != nil && (seek.From != callbacks.FromOffset || seek.Offset < offset):
		return offset, ErrSeeked
	case seek == nil && first != NoOffset && first < offset-1 && w.parallel.Ledger().Pending() > 0:
		return first, nil
	}
	return offset, nil
}

// commitHistory records a partition's earlier commits. Automatic commits need
// it when their metadata lists records that finished out of order. Each offset
// is stored plus one, so that 0 means no offset.
type commitHistory struct {
	// requested and stored are the highest offsets sent and committed since a
	// commit last moved the offset backwards.
	requested, stored int64
	metadata          string // the application's commit metadata
	// inheritedAt is the offset at which a previous owner committed the
	// metadata. It is 0 if this member committed the metadata.
	inheritedAt int64
}

// metadataFor returns the application's metadata for an automatic commit.
// Metadata from a previous owner is dropped once the offset changes.
func (h *commitHistory) metadataFor(offset int64) string {
	if h.inheritedAt != 0 && h.inheritedAt != offset+1 {
		h.metadata, h.inheritedAt = "", 0
	}
	return h.metadata
}

// request records a commit that is about to be sent.
func (h *commitHistory) request(c Commit) {
	if c.Rewind || c.Offset.Offset >= h.requested {
		h.requested = c.Offset.Offset + 1
	}
}

// store records a successful commit, unless a higher offset is already stored.
func (h *commitHistory) store(c Commit) {
	if c.Rewind || c.Offset.Offset >= h.stored {
		h.stored = c.Offset.Offset + 1
		// Only the application's own commit changes its metadata.
		if c.Worker == nil {
			h.metadata, h.inheritedAt = finished.Application(c.Metadata), 0
		}
	}
}

// inherit takes the application's metadata from an earlier owner's commit. A
// commit that the member has stored meanwhile, as in OnAssign, is newer.
func (h *commitHistory) inherit(offset int64, metadata string) {
	if h.stored == 0 {
		h.metadata, h.inheritedAt = finished.Application(metadata), offset+1
	}
}

// ShrinkMetadata reduces the metadata of later automatic commits, after the
// broker has rejected c as too large. It returns false if there is nothing to
// reduce: c had no metadata, or it repeated a manual commit.
func (t *Table) ShrinkMetadata(c Commit) bool {
	// Without parallel handlers, an automatic commit has metadata only if it
	// repeats the application's last commit.
	if c.Metadata == "" || c.Worker.parallel == nil {
		return false
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	// The broker does not name its limit. So halve the room for finished
	// offsets first, and drop the application's metadata only if it was all
	// there was.
	if finished.Application(c.Metadata) != c.Metadata {
		t.metadataLimit = min(t.metadataLimit, len(c.Metadata)/2)
	} else if e := t.entries[c.TopicPartition]; e != nil {
		e.commits.metadata = "" // the broker's limit was lowered after this metadata was stored
	}

	t.opts.Log.Warn("commit metadata exceeds the broker's offset.metadata.max.bytes; retrying with less",
		"partition", Name(c.TopicPartition), "bytes", len(c.Metadata))
	return true
}

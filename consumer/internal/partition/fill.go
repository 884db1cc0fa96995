package partition

import (
	"context"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
)

// Fill extends b, the batch being dispatched, until b has the given number of
// records or maxWait has passed. Fill returns early when reading ends, after a
// seek, before a log truncation, at the end of a range, and if the buffer is
// full. The dispatcher must deliver the requested number of records before it
// calls Fill again.
//
// The records stay in the fetcher's buffer and in b, so they count towards the
// lag and are neither in flight nor committable.
func (p *Partition) Fill(b *fetch.Batch, records int, maxWait time.Duration) {
	f := p.Fetch.Load()
	// The records of earlier calls are delivered by now. Their space would
	// otherwise stay in use, and stop the fetch.
	f.Trim(b)
	if b.Len() >= records {
		return
	}

	ctx, cancel := context.WithTimeout(p.Reading, maxWait)
	defer cancel()
	for b.Len() < records && !p.Limit.endsBy(b.Next) && f.Extend(ctx, b) {
		p.Positions.Read(p.At, b)
	}
}

// Fill calls [Partition.Fill], and then advances the worker's position to the
// end of b. If the fetch stalls, the worker reopens it at that position.
func (w *Worker) Fill(b *fetch.Batch, records int, maxWait time.Duration) {
	w.Partition.Fill(b, records, maxWait)
	w.position = b.Next
}

// endsBy reports whether delivery ends at or before offset. It returns false
// for a nil limit.
func (l *Limit) endsBy(offset int64) bool {
	return l != nil && l.Offset != NoOffset && l.Offset <= offset
}

package partition

import (
	"sync/atomic"

	"github.com/assignkit/assignkit/consumer/internal/offsetrule"
)

// NoOffset stands for an offset that is not known.
const NoOffset = offsetrule.NoOffset

// Progress answers two questions about a partition: which offset may be
// committed, and which handler call is in flight. The goroutine that delivers
// records updates it, and any goroutine may read it. Call Init before use.
type Progress struct {
	committable atomic.Int64
	inFlight    atomic.Int64
	batchEnd    atomic.Int64 // the offset after the latest batch
	retries     atomic.Uint64
}

// Init sets the state in which nothing is processed or in flight.
func (p *Progress) Init() {
	p.Reset(NoOffset)
	p.Idle()
}

// Reset sets the committable offset after a seek or a truncation. The offset
// may decrease. Reset also forgets the latest batch.
func (p *Progress) Reset(next int64) {
	p.batchEnd.Store(NoOffset)
	p.committable.Store(next)
}

// Begin records that the record at offset is in flight.
func (p *Progress) Begin(offset int64) { p.inFlight.Store(offset) }

// SetBatchEnd makes Begin cover all records below the given offset.
func (p *Progress) SetBatchEnd(next int64) { p.batchEnd.Store(next) }

// BeginBatch records that the records from first to last are in flight.
func (p *Progress) BeginBatch(first, last int64) {
	p.SetBatchEnd(last + 1) // store this first, so that Delivered sees the whole batch
	p.inFlight.Store(first)
}

// Retry records that a new handler call begins at the same offset. This keeps
// the watchdog from mistaking many short calls for one stuck call.
func (p *Progress) Retry() { p.retries.Add(1) }

// Idle records that nothing is in flight.
func (p *Progress) Idle() { p.inFlight.Store(NoOffset) }

// Advance records that all records below the given offset have been processed.
func (p *Progress) Advance(next int64) { p.committable.Store(next) }

// Committable returns the offset after the processed records, or NoOffset.
func (p *Progress) Committable() int64 { return p.committable.Load() }

// InFlight returns the first offset that is in flight, or NoOffset.
func (p *Progress) InFlight() int64 { return p.inFlight.Load() }

// Retries returns how often Retry has been called.
func (p *Progress) Retries() uint64 { return p.retries.Load() }

// Delivered returns the offset after the records in flight, or NoOffset if
// there are none.
func (p *Progress) Delivered() int64 {
	first := p.InFlight()
	if first == NoOffset {
		return NoOffset
	}
	return max(first+1, p.batchEnd.Load())
}

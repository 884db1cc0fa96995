package partition

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/offsetrule"
	"github.com/assignkit/assignkit/internal/wait"
)

// control is a partition's pause and seek state.
//
// To deliver a record, call Progress.Begin first and check Interrupted after
// it. Then Pause and Seek either stop the record or see it as in flight.
type control struct {
	interrupted atomic.Bool // the partition is paused, or a seek is pending
	changed     wait.Signal

	// mu guards the rest. Whoever changes paused or target of a running worker
	// updates interrupted under it.
	mu          sync.Mutex
	paused      bool
	target      *callbacks.Start // a seek that the partition's goroutine has not applied yet
	targetEpoch uint64           // the seek epoch that the latest seek began, or 0
}

// Interrupted reports whether the partition is paused or repositioned. It is
// cheap enough to call for every record.
func (c *control) Interrupted() bool { return c.interrupted.Load() }

// Paused reports whether the partition is paused.
func (c *control) Paused() bool {
	if !c.Interrupted() {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.paused
}

// Repositioned reports whether a seek has made the fetched records obsolete.
func (c *control) Repositioned() bool { return c.Interrupted() && c.Target() != nil }

// Target returns the seek that the partition's goroutine has not applied yet,
// or nil.
func (c *control) Target() *callbacks.Start {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.target
}

// Changes returns a channel that is signalled after a pause, resume or seek.
// Only the partition's goroutine may receive from it.
func (c *control) Changes() <-chan struct{} { return c.changed }

// Pause pauses or resumes delivery.
func (p *Partition) Pause(paused bool) {
	p.mu.Lock()
	p.paused = paused
	p.interrupted.Store(paused || p.target != nil)
	p.mu.Unlock()

	p.changed.Notify()
	p.Dispatcher.Changed()
}

// Seek discards the fetched records and sets the next position.
func (p *Partition) Seek(to callbacks.Start, epoch uint64) {
	p.setTarget(to, epoch, func() {
		if f := p.Fetch.Load(); f != nil {
			f.Close()
		}
	})
	p.Dispatcher.Changed()
}

// setTarget records a seek, and only then calls closeFetch. In the other order,
// the partition's goroutine would mistake the closed fetch for a failure.
func (c *control) setTarget(to callbacks.Start, epoch uint64, closeFetch func()) {
	c.mu.Lock()
	c.target, c.targetEpoch = &to, epoch
	c.interrupted.Store(true)
	closeFetch()
	c.mu.Unlock()
	c.changed.Notify()
}

// TryBegin marks the record at offset as in flight, and reports whether it may
// be delivered. It marks none on a partition that is paused already, because
// the position would then pass that record for a moment.
func (p *Partition) TryBegin(offset int64) bool {
	if p.Interrupted() {
		return false
	}
	p.Progress.Begin(offset)
	return !p.Interrupted()
}

// AwaitResume blocks while the partition is paused, and runs the given callback
// before each wait. No record counts as in flight meanwhile. AwaitResume
// returns true when the record at offset may be delivered. It returns false
// after a seek, or when ctx ends.
func (p *Partition) AwaitResume(ctx context.Context, offset int64, waiting func()) bool {
	for {
		begun := p.TryBegin(offset)
		if begun {
			return true
		}
		// TryBegin may have marked the record before it saw the pause.
		p.Progress.Idle()
		if p.Repositioned() || ctx.Err() != nil {
			return false
		}
		waiting()
		p.awaitChange(ctx)
	}
}

func (c *control) awaitChange(ctx context.Context) {
	select {
	case <-c.changed:
	case <-ctx.Done():
	}
}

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

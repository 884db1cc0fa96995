package meter

import "time"

const (
	// shortestSpan is the target time between clock readings. At this interval,
	// the overhead of measuring is negligible.
	shortestSpan = 100 * time.Microsecond
	maxStride    = 512
)

// A Stopwatch times consecutive handler calls on one partition. It times
// several fast calls as one span, because reading the clock can take longer
// than a call. A nil Stopwatch does nothing. A Stopwatch is not safe for
// concurrent use.
type Stopwatch struct {
	account *Account
	span    Span
	records int
	stride  int // number of records that are timed together

	// The dropped span, until the stopwatch is started again.
	droppedAt      time.Duration // when it began
	droppedRecords int
}

// Stopwatch returns a stopwatch for the account, or nil for a nil account.
func (a *Account) Stopwatch() *Stopwatch {
	if a == nil {
		return nil
	}
	return &Stopwatch{account: a, stride: 1}
}

// Start starts the stopwatch, unless it is already running.
func (w *Stopwatch) Start() {
	if w != nil && w.span.account == nil {
		w.droppedRecords = 0
		w.account.Begin(&w.span)
	}
}

// Lap counts a finished record. The stopwatch may keep running, so the next
// handler call or Stop must follow immediately.
func (w *Stopwatch) Lap() {
	if w == nil {
		return
	}
	w.records++
	if w.records >= w.stride {
		w.Stop(0)
	}
}

// Stop stops the stopwatch. The parameter records is the number of finished
// records that Lap has not counted.
func (w *Stopwatch) Stop(records int) {
	if w == nil || w.span.account == nil {
		return
	}
	records += w.records
	w.records = 0
	took := w.account.meter.End(&w.span, records)
	fitting := int64(records) * int64(shortestSpan) / int64(max(1, took))
	w.stride = int(max(1, min(maxStride, 2*int64(w.stride), fitting)))
}

// Drop is like Stop, but the records' time is unknown.
func (w *Stopwatch) Drop(records int) {
	if w == nil || w.span.account == nil {
		return
	}
	w.droppedAt = w.span.began
	w.droppedRecords = w.records + records
	w.records = 0
	w.account.meter.drop(&w.span, w.droppedRecords)
}

// StopDropped times the records of the last Drop after all: they were finished
// just now. It does nothing if the stopwatch was started in between.
func (w *Stopwatch) StopDropped() {
	if w == nil || w.droppedRecords == 0 {
		return
	}
	a := w.account
	a.meter.mu.Lock()
	defer a.meter.mu.Unlock()
	a.tick.seconds += (a.meter.now() - w.droppedAt).Seconds()
	a.tick.records += float64(w.droppedRecords)
	a.tick.untimed -= float64(w.droppedRecords)
	w.droppedRecords = 0
}

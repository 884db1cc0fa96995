package meter

import "time"

const (
	// shortestSpan is long enough for the meter's own cost not to matter.
	shortestSpan = 100 * time.Microsecond
	maxStride    = 512
)

// A Stopwatch times consecutive calls on one partition. It joins fast calls
// into one span, as reading the clock for each would cost more than they do. A
// nil Stopwatch does nothing. It is not safe for concurrent use.
type Stopwatch struct {
	account *Account
	span    Span
	records int
	stride  int // records per span
}

// Stopwatch returns a stopwatch for the account, or nil for a nil account.
func (a *Account) Stopwatch() *Stopwatch {
	if a == nil {
		return nil
	}
	return &Stopwatch{account: a, stride: 1}
}

// Start says that a call begins.
func (w *Stopwatch) Start() {
	if w != nil && w.span.account == nil {
		w.account.Begin(&w.span)
	}
}

// Lap says that a call has finished a record, and that another may follow at once.
func (w *Stopwatch) Lap() {
	if w != nil {
		if w.records++; w.records >= w.stride {
			w.Stop(0)
		}
	}
}

// Stop says that no call follows at once. Records counts those finished since Lap.
func (w *Stopwatch) Stop(records int) {
	if w == nil || w.span.account == nil {
		return
	}
	records, w.records = records+w.records, 0
	took := w.account.meter.End(&w.span, records)
	w.stride = int(max(1, min(maxStride, 2*int64(w.stride), int64(records)*int64(shortestSpan)/int64(max(1, took)))))
}

// Drop is like Stop, but for a call whose end is unknown.
func (w *Stopwatch) Drop() {
	if w != nil && w.span.account != nil {
		w.account.meter.Drop(&w.span)
		w.records = 0
	}
}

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
		w.account.Begin(&w.span)
	}
}

// Lap counts a finished record. The stopwatch may keep running, so the next
// handler call or Stop must follow immediately.
func (w *Stopwatch) Lap() {
	if w != nil {
		if w.records++; w.records >= w.stride {
			w.Stop(0)
		}
	}
}

// Stop stops the stopwatch. The parameter records is the number of finished
// records that Lap has not counted.
func (w *Stopwatch) Stop(records int) {
	if w == nil || w.span.account == nil {
		return
	}
	records, w.records = records+w.records, 0
	took := w.account.meter.End(&w.span, records)
	w.stride = int(max(1, min(maxStride, 2*int64(w.stride), int64(records)*int64(shortestSpan)/int64(max(1, took)))))
}

// Drop stops the stopwatch and discards the time. Use it if a call's end time
// is unknown.
func (w *Stopwatch) Drop() {
	if w != nil && w.span.account != nil {
		w.account.meter.Drop(&w.span)
		w.records = 0
	}
}

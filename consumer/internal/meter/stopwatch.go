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
func (s *Stopwatch) Start() {
	if s != nil && s.span.account == nil {
		s.droppedRecords = 0
		s.account.Begin(&s.span)
	}
}

// Lap counts a finished record. The stopwatch may keep running, so the next
// handler call or Stop must follow immediately.
func (s *Stopwatch) Lap() {
	if s == nil {
		return
	}
	s.records++
	if s.records >= s.stride {
		s.Stop(0)
	}
}

// Stop stops the stopwatch. The parameter records is the number of finished
// records that Lap has not counted.
func (s *Stopwatch) Stop(records int) {
	if s == nil || s.span.account == nil {
		return
	}
	records += s.records
	s.records = 0
	took := s.account.meter.End(&s.span, records)
	fitting := int64(records) * int64(shortestSpan) / int64(max(1, took))
	s.stride = int(max(1, min(maxStride, 2*int64(s.stride), fitting)))
}

// Drop is like Stop, but the records' time is unknown.
func (s *Stopwatch) Drop(records int) {
	if s == nil || s.span.account == nil {
		return
	}
	s.droppedAt = s.span.began
	s.droppedRecords = s.records + records
	s.records = 0
	s.account.meter.drop(&s.span, s.droppedRecords)
}

// StopDropped times the records of the last Drop after all: they were finished
// just now. It does nothing if the stopwatch was started in between.
func (s *Stopwatch) StopDropped() {
	if s == nil || s.droppedRecords == 0 {
		return
	}
	a := s.account
	a.meter.mu.Lock()
	defer a.meter.mu.Unlock()
	a.tick.seconds += (a.meter.now() - s.droppedAt).Seconds()
	a.tick.records += float64(s.droppedRecords)
	a.tick.untimed -= float64(s.droppedRecords)
	s.droppedRecords = 0
}

package meter

import (
	"sync"
	"time"
)

// tie is the interval within which two calls count as starting simultaneously,
// because scheduling decides their order.
const tie = 50 * time.Microsecond

// A Span times a period in which the application processes records, such as a
// handler call. The zero value is a span that has not begun.
type Span struct {
	previous, next *Span
	account        *Account // nil if the span times the records of one Poll
	parts          []Part   // set only if the span times the records of one Poll

	began     time.Duration
	served    time.Duration // start of the time in a slot that is not charged yet
	charged   time.Duration
	callTime  float64 // Meter.callTime when the span began
	shareTime float64 // Meter.shareTime when the span was last charged
	hasSlot   bool
	// tied is true if this span and the previous span began at almost the same
	// time, so that their order is unknown.
	tied                bool
	others, endedBefore int // numbers of running and of ended spans when this span began
}

// A Part describes one partition's records in the result of a Poll call.
type Part struct {
	Account *Account
	Records int
}

// InFlight reports whether the span has begun and not ended.
func (s *Span) InFlight() bool { return s.account != nil || s.parts != nil }

// Begin starts to time the processing of the account's partition.
func (a *Account) Begin(s *Span) { a.meter.begin(s, a, nil) }

// BeginPoll starts to time the processing of a Poll result, which may cover
// several partitions.
func (m *Meter) BeginPoll(s *Span, parts []Part) { m.begin(s, nil, parts) }

func (m *Meter) begin(s *Span, a *Account, parts []Part) {
	now := m.now()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.advance(now)
	newest := m.head.previous
	*s = Span{
		previous: newest, next: &m.head, account: a, parts: parts,
		began: now, callTime: m.callTime, shareTime: m.shareTime,
		tied: m.running > 0 && now-newest.began < tie, others: m.running, endedBefore: m.limit.ended,
	}

	newest.next = s
	m.head.previous = s
	m.running++
	if m.waiting == &m.head {
		m.waiting = s
	}

	m.serve(now)
}

// advance updates the virtual clocks callTime and shareTime.
func (m *Meter) advance(now time.Duration) {
	if now <= m.clocksAt {
		return
	}
	dt := (now - m.clocksAt).Seconds()
	running := float64(max(1, m.running))
	m.callTime += dt / running
	m.shareTime += dt * min(1, float64(m.serves)/running)
	m.clocksAt = now
}

// serve marks the oldest queued calls as running, up to the concurrency limit.
func (m *Meter) serve(now time.Duration) {
	for m.serving < m.serves && m.waiting != &m.head {
		m.waiting.hasSlot = true
		m.waiting.served = now
		m.waiting = m.waiting.next
		m.serving++
	}
}

// End ends a span that finished the given number of records, and returns its
// duration.
func (m *Meter) End(s *Span, records int) time.Duration {
	now := m.now()
	m.mu.Lock()
	defer m.mu.Unlock()

	holder := m.waiting.previous
	if !s.hasSlot && holder.hasSlot && !m.sharing {
		// The call ended while it still counted as queued. Assume that it ran
		// in place of the newest call that counts as running.
		from := max(holder.served, s.began)
		m.chargeSlot(holder, from)
		holder.served = now
		s.served = from
		m.chargeSlot(s, now)
	}

	m.charge(s, now)
	a := s.account
	a.tick.seconds += s.charged.Seconds()
	a.tick.records += float64(records)
	if m.opts.MaxBatch > 0 {
		a.batches.add(records, s.charged)
	}

	took := now - s.began
	m.limit.end(s, now, records, took.Seconds()/max(1e-9, m.callTime-s.callTime))
	m.remove(s, now)
	return took
}

// EndPoll ends a span that BeginPoll started. Records that were not processed
// count as failures.
func (m *Meter) EndPoll(s *Span, processed bool) {
	now := m.now()
	m.mu.Lock()
	defer m.mu.Unlock()

	m.charge(s, now)
	s.divide(func(a *Account, seconds float64) { a.tick.seconds += seconds })

	records := 0
	for _, part := range s.parts {
		if processed {
			part.Account.tick.records += float64(part.Records)
			records += part.Records
		} else {
			part.Account.tick.failures += float64(part.Records)
		}
	}

	m.polls.add(records, s.charged)
	m.remove(s, now)
}

// drop ends a span whose length is unknown.
func (m *Meter) drop(s *Span, records int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.now()
	s.account.tick.untimed += float64(records)
	m.limit.end(s, now, 0, 0)
	m.remove(s, now)
}

func (m *Meter) remove(s *Span, now time.Duration) {
	m.advance(now)
	m.running--
	if s.hasSlot {
		m.serving--
	} else if m.waiting == s {
		m.waiting = s.next
	}

	s.previous.next = s.next
	s.next.previous = s.previous
	*s = Span{}
	m.serve(now)
}

// charge brings the time that a span has used up to date.
func (m *Meter) charge(s *Span, now time.Duration) {
	if s.account != nil {
		s.account.tick.inFlight += max(0, now-max(s.began, m.updated)).Seconds()
	}

	m.advance(now)
	if m.sharing {
		s.served = now - time.Duration((m.shareTime-s.shareTime)*float64(time.Second))
	}
	s.shareTime = m.shareTime
	if s.hasSlot || m.sharing {
		m.chargeSlot(s, now)
	}
}

// chargeSlot charges a span for its time in a slot.
func (m *Meter) chargeSlot(s *Span, now time.Duration) {
	if now < s.served {
		return
	}
	took := now - s.served
	s.served = now
	s.charged += took
	m.served += took.Seconds()
}

// divide passes each of the span's partitions its part of the charged time. A
// Poll result is divided by the expected cost of its records.
func (s *Span) divide(add func(a *Account, seconds float64)) {
	if s.account != nil {
		add(s.account, s.charged.Seconds())
	}

	total := 0.0
	for _, part := range s.parts {
		total += float64(part.Records) * part.Account.expected
	}
	for _, part := range s.parts {
		add(part.Account, s.charged.Seconds()*float64(part.Records)*part.Account.expected/total)
	}
}

// setServes changes how many calls count as running at once. It first notes the
// time that the calls in flight have used, so that a stuck call is counted
// before it ends.
func (m *Meter) setServes(slots int, now time.Duration) {
	for s := m.head.next; s != &m.head; s = s.next {
		m.charge(s, now)
		s.divide(func(a *Account, seconds float64) { a.tick.spent += seconds })
		s.hasSlot = false
	}

	m.advance(now)
	m.serves = slots
	m.sharing = m.limit.sharing
	m.serving = 0
	m.waiting = m.head.next
	m.serve(now)
}

// A Call times one handler call, for partitions whose calls run concurrently.
type Call struct{ span Span }

var calls = sync.Pool{New: func() any { return new(Call) }}

// BeginCall starts a call on the account's partition.
func (a *Account) BeginCall() *Call {
	c := calls.Get().(*Call)
	a.Begin(&c.span)
	return c
}

// End ends the call, which must not be used again.
func (c *Call) End(records int) {
	c.span.account.meter.End(&c.span, records)
	calls.Put(c)
}

package meter

import "time"

// tie is the interval within which two calls count as starting simultaneously,
// because scheduling decides their order.
const tie = 50 * time.Microsecond

// A Span is an interval that the application spends on records. Its zero value
// is not in flight.
type Span struct {
	previous, next *Span
	account        *Account // nil for a poll
	parts          []Part   // set only for a poll

	began               time.Duration
	served              time.Duration // start of the slot time that is not yet charged
	charged             time.Duration
	callTime            float64 // Meter.callTime when the span began
	shareTime           float64 // Meter.shareTime when the span was last charged
	hasSlot             bool
	tied                bool // began together with the previous span, so their order is unknown
	others, endedBefore int  // numbers of running and of ended spans when this span began
}

// A Part is one partition's records in a poll.
type Part struct {
	Account *Account
	Records int
}

// InFlight reports whether the span has begun and not ended.
func (s *Span) InFlight() bool { return s.account != nil || s.parts != nil }

// Begin starts a span on the account's partition.
func (a *Account) Begin(s *Span) { a.meter.begin(s, a, nil) }

// BeginPoll starts a span on several partitions.
func (m *Meter) BeginPoll(s *Span, parts []Part) { m.begin(s, nil, parts) }

func (m *Meter) begin(s *Span, a *Account, parts []Part) {
	now := m.now()
	m.mu.Lock()
	defer m.mu.Unlock()
	s.previous, s.next, s.account, s.parts = m.head.previous, &m.head, a, parts
	s.began, s.others, s.endedBefore, s.callTime = now, m.running, m.limit.ended, m.advance(now)
	s.shareTime = m.shareTime
	s.tied = m.running > 0 && now-s.previous.began < tie
	s.previous.next, m.head.previous = s, s
	if m.running++; m.waiting == &m.head {
		m.waiting = s
	}
	m.serve(now)
}

// advance brings callTime and shareTime up to now, and returns callTime.
func (m *Meter) advance(now time.Duration) float64 {
	if now > m.clocksAt {
		dt := (now - m.clocksAt).Seconds()
		m.callTime, m.clocksAt = m.callTime+dt/float64(max(1, m.running)), now
		m.shareTime += dt * min(1, float64(m.serves)/float64(max(1, m.running)))
	}
	return m.callTime
}

// serve gives free slots to the oldest spans.
func (m *Meter) serve(now time.Duration) {
	for ; m.serving < m.serves && m.waiting != &m.head; m.waiting = m.waiting.next {
		m.waiting.hasSlot, m.waiting.served = true, now
		m.serving++
	}
}

// End ends a span that finished the given number of records, and returns its
// duration.
func (m *Meter) End(s *Span, records int) time.Duration {
	now := m.now()
	m.mu.Lock()
	defer m.mu.Unlock()
	a, took := s.account, now-s.began
	if holder := m.waiting.previous; !s.hasSlot && holder.hasSlot && !m.sharing {
		// The span ended without being given a slot, so assume that it used the
		// slot of the newest span that has one.
		from := max(holder.served, s.began)
		holder.chargeSlot(from)
		holder.served, s.served = now, from
		s.chargeSlot(now)
	}
	m.charge(s, now)
	if a.tick.records += float64(records); m.opts.MaxBatch > 0 {
		a.batches.add(records, s.charged)
	}
	m.limit.end(s, now, records, took.Seconds()/max(1e-9, m.advance(now)-s.callTime))
	m.remove(s, now)
	return took
}

// EndPoll ends a span on several partitions.
func (m *Meter) EndPoll(s *Span, processed bool) {
	now := m.now()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.charge(s, now); processed {
		records := 0
		for _, part := range s.parts {
			part.Account.tick.records += float64(part.Records)
			records += part.Records
		}
		m.polls.add(records, s.charged)
	}
	m.remove(s, now)
}

// Drop ends a span whose length is unknown.
func (m *Meter) Drop(s *Span) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.now()
	m.limit.end(s, now, 0, 0)
	m.remove(s, now)
}

func (m *Meter) remove(s *Span, now time.Duration) {
	m.advance(now)
	if m.running--; s.hasSlot {
		m.serving--
	} else if m.waiting == s {
		m.waiting = s.next
	}
	s.previous.next, s.next.previous = s.next, s.previous
	*s = Span{}
	m.serve(now)
}

// charge adds a span's time up to now to its accounts.
func (m *Meter) charge(s *Span, now time.Duration) {
	if a := s.account; a != nil {
		a.tick.inFlight += max(0, now-max(s.began, m.updated)).Seconds()
	}
	if m.advance(now); m.sharing {
		s.served = now - time.Duration((m.shareTime-s.shareTime)*float64(time.Second))
	}
	if s.shareTime = m.shareTime; s.hasSlot || m.sharing {
		s.chargeSlot(now)
	}
}

// chargeSlot charges the time for which a span has held a slot. A poll's time
// is split among its partitions in proportion to the expected cost of their
// records.
func (s *Span) chargeSlot(now time.Duration) {
	if now < s.served {
		return
	}
	took := now - s.served
	s.served, s.charged = now, s.charged+took
	if s.account != nil {
		s.account.tick.seconds += took.Seconds()
	}
	total := 0.0
	for _, part := range s.parts {
		total += float64(part.Records) * part.Account.expected
	}
	for _, part := range s.parts {
		part.Account.tick.seconds += took.Seconds() * float64(part.Records) * part.Account.expected / total
	}
}

// setServes changes the number of slots and reassigns them. It first charges
// the spans in flight, so that a stuck call is counted before it ends.
func (m *Meter) setServes(slots int, now time.Duration) {
	for s := m.head.next; s != &m.head; s = s.next {
		m.charge(s, now)
		s.hasSlot = false
	}
	m.advance(now)
	m.serves, m.sharing, m.serving, m.waiting = slots, m.limit.sharing, 0, m.head.next
	m.serve(now)
}

package meter

import "time"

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
	served    time.Duration // start of the processing time that is not yet added to an account
	charged   time.Duration
	callTime  float64 // Meter.callTime when the span began
	shareTime float64 // Meter.shareTime when the span's time was last added to an account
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

// advance updates the virtual clocks callTime and shareTime, and returns
// callTime.
func (m *Meter) advance(now time.Duration) float64 {
	if now > m.clocksAt {
		dt := (now - m.clocksAt).Seconds()
		m.callTime, m.clocksAt = m.callTime+dt/float64(max(1, m.running)), now
		m.shareTime += dt * min(1, float64(m.serves)/float64(max(1, m.running)))
	}
	return m.callTime
}

// serve marks the oldest queued calls as running, up to the concurrency limit.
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
		// The call ended while it still counted as queued. Assume that it ran
		// in place of the newest call that counts as running.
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

// EndPoll ends a span that BeginPoll started.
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

// charge adds the time that a span has used so far to its partitions' accounts.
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

// chargeSlot adds the time that a span has run, excluding queueing, to its
// partitions' accounts. The time for a Poll result is split among its
// partitions in proportion to the expected cost of their records.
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

// setServes changes how many calls count as running at once. It first records
// the time that the calls in flight have used, so that a stuck call is counted
// before it ends.
func (m *Meter) setServes(slots int, now time.Duration) {
	for s := m.head.next; s != &m.head; s = s.next {
		m.charge(s, now)
		s.hasSlot = false
	}
	m.advance(now)
	m.serves, m.sharing, m.serving, m.waiting = slots, m.limit.sharing, 0, m.head.next
	m.serve(now)
}

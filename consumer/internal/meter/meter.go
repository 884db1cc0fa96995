// Package meter measures a member's load: what arrives on each partition, what
// the handler takes for it, and how much the member can do. It does no I/O.
//
// The member's limit is often hidden in the handler, as a pool or the CPU. So the
// meter estimates how many calls are served at once, its slots, and charges time
// only to that many of the oldest calls. The others count as waiting. If calls
// rather take turns on the slots, each is charged an equal share.
package meter

import (
	"cmp"
	"sync"
	"time"
)

// tie is the time within which the order of two goroutines is chance.
const tie = 50 * time.Microsecond

// A Meter measures one member. It is safe for concurrent use.
type Meter struct {
	opts  Options
	began time.Time

	mu         sync.Mutex
	head       Span  // of a ring of the spans in flight, oldest first
	waiting    *Span // the oldest that has no slot; &head if there is none
	running    int
	serving    int
	callTime   float64 // seconds in flight of all spans together, up to callTimeAt
	shareTime  float64 // seconds that a span was served until then, if spans share the slots
	callTimeAt time.Duration
	serves     int  // how many spans get a slot
	sharing    bool // all spans are charged a share of the slots
	limit      limit

	// The rest is for Update.
	updated    time.Duration
	slots      int     // as reported
	usualSlots int     // before a slowdown
	owned      int     // partitions at the last update
	calls      float64 // in flight, on average, before the last update
	active     float64 // seconds with calls
	cpu        cpuLimit
	speed      speed
	polls      batchFit
}

// Options say how records are delivered.
type Options struct {
	// MaxSlots is the most calls that the delivery makes at once, and any partition
	// can use them all. It is 0 if each partition has one goroutine.
	MaxSlots int
	// MaxBatch is the most records in a call. It is 0 if a call has one.
	MaxBatch int
}

// New returns a meter that has measured nothing.
func New(opts Options) *Meter {
	m := &Meter{
		opts: opts, began: time.Now(), serves: cmp.Or(opts.MaxSlots, unlimited), slots: max(1, opts.MaxSlots),
		speed: speed{slowness: 1, usual: 1},
	}
	m.head.next, m.head.previous, m.waiting = &m.head, &m.head, &m.head
	return m
}

func (m *Meter) now() time.Duration { return time.Since(m.began) }

// A Span is a time that the application spends on records. Its zero value is not
// in flight.
type Span struct {
	previous, next *Span
	account        *Account // nil for a poll
	parts          []Part   // of a poll

	began               time.Duration
	served              time.Duration // since when it has a slot and is not charged
	charged             time.Duration
	callTime            float64 // the meter's when it began
	shareTime           float64 // the meter's when it was last charged
	hasSlot             bool
	tied                bool // it began with the span before it, so either may be served first
	others, endedBefore int  // spans that were in flight, and that had ended, when it began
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
	if now > m.callTimeAt {
		dt := (now - m.callTimeAt).Seconds()
		m.callTime, m.callTimeAt = m.callTime+float64(m.running)*dt, now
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

// End ends a span in which so many records were finished, and returns how long it
// took.
func (m *Meter) End(s *Span, records int) time.Duration {
	now := m.now()
	m.mu.Lock()
	defer m.mu.Unlock()
	a, took := s.account, now-s.began
	if holder := m.waiting.previous; !s.hasSlot && holder.hasSlot && !m.sharing {
		// It has ended, so it was served in that span's place.
		from := max(holder.served, s.began)
		holder.chargeSlot(from)
		holder.served, s.served = now, from
		s.chargeSlot(now)
	}
	if m.charge(s, now); records > 0 {
		if a.tick.records += float64(records); m.opts.MaxBatch > 0 {
			a.batches.add(records, s.charged)
		}
	}
	m.limit.end(s, now, records, (m.advance(now)-s.callTime)/max(1, took).Seconds())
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

// chargeSlot adds the time for which a span was served. A poll's time is divided
// by what its records are expected to cost.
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

// setServes charges the spans in flight, so that a stuck call counts before it
// ends, and then shares out a new number of slots.
func (m *Meter) setServes(slots int, now time.Duration) {
	for s := m.head.next; s != &m.head; s = s.next {
		m.charge(s, now)
		s.hasSlot = false
	}
	m.advance(now)
	m.serves, m.sharing, m.serving, m.waiting = slots, m.limit.sharing, 0, m.head.next
	m.serve(now)
}

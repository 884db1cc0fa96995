// Package meter measures a member's load: each partition's arrival rate and
// handler time, and the member's capacity. It does no I/O.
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

// A Meter measures one member. It is safe for concurrent use.
type Meter struct {
	opts  Options
	began time.Time

	mu sync.Mutex

	head    Span  // head of the ring of spans in flight, oldest first
	waiting *Span // the oldest that has no slot; &head if there is none
	running int   // spans in flight
	serving int   // those that have a slot
	serves  int   // the number of slots
	sharing bool  // spans share the slots equally instead of queueing
	limit   limit

	// Two virtual clocks, in seconds, last updated at clocksAt. Each advances
	// by one in-flight span's share: of a single slot for callTime, and of all
	// slots for shareTime.
	callTime, shareTime float64
	clocksAt            time.Duration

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
		speed: speed{slowness: 1, usual: 1}, cpu: cpuLimit{quota: readQuota(quotaFile)},
	}
	m.head.next, m.head.previous, m.waiting = &m.head, &m.head, &m.head
	return m
}

func (m *Meter) now() time.Duration { return time.Since(m.began) }

// Package meter measures a member's load: each partition's arrival rate and
// handler time, and the member's capacity. It does no I/O.
//
// A member's concurrency is often limited inside the handler, for example by a
// connection pool or the CPU. The meter therefore estimates the member's slots:
// the number of calls that can make progress at once. With n slots, it charges
// time only to the n oldest calls, and counts the other calls as waiting. If
// the calls time-share the slots instead, each call is charged an equal share.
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

	head    Span  // head of a circular list of the calls in flight, oldest first
	waiting *Span // the oldest call that counts as queued, or &head
	running int   // number of calls in flight
	serving int   // number of calls that count as making progress
	serves  int   // how many calls can make progress at once (the slots)
	sharing bool  // calls share the slots equally instead of queueing
	limit   limit

	// callTime and shareTime are virtual clocks, in seconds, last updated at
	// clocksAt. With n calls in flight, callTime advances at 1/n of real time.
	// shareTime advances at min(1, serves/n) of real time.
	callTime, shareTime float64
	clocksAt            time.Duration

	// The remaining fields are used by Update.
	updated    time.Duration
	slots      int     // the concurrency limit that load reports state
	usualSlots int     // the concurrency limit before the member slowed down
	owned      int     // number of owned partitions at the last update
	calls      float64 // mean calls in flight during the last update interval
	active     float64 // total length, in seconds, of the update intervals that had handler calls
	cpu        cpuLimit
	speed      speed
	polls      batchFit
}

// Options describe how the consumer delivers records to the handler.
type Options struct {
	// MaxSlots is the maximum number of concurrent handler calls, which may all
	// be for one partition. It is 0 if each partition has one goroutine.
	MaxSlots int
	// MaxBatch is the maximum number of records per handler call. It is 0 if
	// records are delivered one at a time.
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

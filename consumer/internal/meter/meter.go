package meter

import (
	"cmp"
	"sync"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/process"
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
	served  float64 // seconds charged to calls since the last update

	// callTime and shareTime are virtual clocks, in seconds, last updated at
	// clocksAt. With n calls in flight, callTime advances at 1/n of real time.
	// shareTime advances at min(1, serves/n) of real time.
	callTime, shareTime float64
	clocksAt            time.Duration

	// The remaining fields are used by Update.
	updated  time.Duration
	slots    int     // the concurrency limit that load reports state
	owned    int     // number of owned partitions at the last update
	calls    float64 // mean calls in flight during the last update interval
	cpu      cpuLimit
	slowdown float64
	burst    burst
	finished ratio // records per second
	failures ratio // failed calls per second
	polls    batchFit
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
		slowdown: 1, cpu: cpuLimit{quota: process.Container.CPULimit()},
	}
	m.head.next = &m.head
	m.head.previous = &m.head
	m.waiting = &m.head
	return m
}

func (m *Meter) now() time.Duration { return time.Since(m.began) }

// partitionSlots returns how many slots one partition can use.
func (m *Meter) partitionSlots() float64 {
	if m.opts.MaxSlots > 0 {
		return float64(m.slots)
	}
	return 1
}

// trustAfter is how many records in a row a handler must mark before its marks
// are trusted again.
const trustAfter = 10

// Marks follows how a Sarama handler marks its records. If no further record
// waits, only a mark shows when the handler has finished one. The zero value
// expects a mark for each record.
type Marks struct {
	doubts int   // how many more records must be marked one by one
	at     int64 // the records that were received at the last mark
	step   int64 // the records between the last two marks
}

// Late reports whether the handler has recently left a record unmarked. Its
// time since the last record may then be idle time.
func (m *Marks) Late() bool { return m.doubts > 0 }

// Omitted notes that the handler has received a record without marking the one
// before.
func (m *Marks) Omitted() { m.doubts = trustAfter }

// Marked notes that the handler has marked the last of all the records that it
// has received. It reports whether the handler marks at regular counts. Such a
// mark follows its record directly, unlike one that a timer sets.
func (m *Marks) Marked(received int64) (regular bool) {
	step := received - m.at
	regular = step == m.step
	m.at = received
	m.step = step
	if step == 1 {
		m.doubts = max(0, m.doubts-1)
	}
	return regular
}

package process

import (
	"runtime"
	"sync/atomic"
	"time"
)

const (
	timeSlice    = 10 * time.Millisecond // after which Go preempts a goroutine
	shortestTurn = 100 * time.Microsecond
	maxStride    = 128 // most handler calls between two readings of the clock
)

// waiting counts the goroutines that have yielded and wait for a processor. All
// consumers share it, as they share Go's run queue.
var waiting atomic.Int64

// A Turn makes a goroutine yield between handler calls. Otherwise a heartbeat
// or a probe would wait for a time slice of each busy partition or worker.
//
// The zero value is ready for use. A Turn is not safe for concurrent use.
type Turn struct {
	began  time.Time // zero until a call has returned
	length time.Duration
	calls  int
	check  int // the value of calls at which to read the clock
}

// Reset starts over. Call it when the goroutine waits for records, so that a
// consumer that keeps up does not yield.
func (t *Turn) Reset() { *t = Turn{} }

// YieldIfOver yields the processor if the turn is over. Call it after each
// handler call, while the load meter runs: the wait is part of the load.
func (t *Turn) YieldIfOver() {
	t.calls++
	if t.calls >= t.check {
		t.checkClock()
	}
}

func (t *Turn) checkClock() {
	switch {
	case t.began.IsZero():
		*t = Turn{began: time.Now(), length: shortestTurn}
	case time.Since(t.began) < t.length:
		t.check = t.calls + min(t.calls/2, maxStride) // a reading can cost more than a call
	default:
		t.yield()
	}
}

func (t *Turn) yield() {
	before := CPUTime()
	waiting.Add(1)
	runtime.Gosched()
	others := waiting.Add(-1)
	length := turnLength(runtime.GOMAXPROCS(0), others+1, CPUTime()-before)
	*t = Turn{began: time.Now(), length: length}
}

// turnLength divides one time slice of each processor among the goroutines that
// take turns. They get more if others used much CPU time during their wait, or
// goroutines that never yield would starve them. A third of that time is little
// enough for their own long turns to shrink again.
func turnLength(processors int, goroutines int64, used time.Duration) time.Duration {
	round := max(time.Duration(processors)*timeSlice, used/3)
	return max(shortestTurn, round/time.Duration(goroutines))
}

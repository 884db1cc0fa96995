package process

import (
	"runtime"
	"sync/atomic"
	"time"
)

const (
	timeSlice    = 10 * time.Millisecond // after which Go preempts a goroutine
	shortestTurn = 100 * time.Microsecond
	// This much of a record's time does not count. A handler that is faster
	// would pay a fifth more CPU time for taking turns, and soon waits for
	// records anyway.
	freeTime  = 500 * time.Nanosecond
	maxStride = 128 // most records between two readings of the clock
)

// All consumers share these, as they share Go's run queue.
var (
	waiting atomic.Int64 // goroutines that have yielded
	// queued admits only some of them to the run queue, so that others need not
	// wait for a call of each of thousands of partitions.
	queued = make(chan struct{}, 16*runtime.GOMAXPROCS(0))
)

// A Turn makes a goroutine yield between handler calls. Otherwise a heartbeat
// or a probe would wait for a time slice of each busy partition or worker.
//
// The zero value is ready for use. A Turn is not safe for concurrent use.
type Turn struct {
	started bool          // a call has returned since the last Reset
	left    time.Duration // at readAt

	// Reading the clock can cost more than a call, so the stride grows.
	readAt          time.Time
	records, stride int // since readAt, and until the next reading
}

// Reset starts over. Call it when the goroutine waits for records, so that a
// consumer that keeps up does not yield.
func (t *Turn) Reset() { *t = Turn{} }

// Resume goes on timing from now. Call it after decoding records, so that
// decoding does not end a turn while they are in the CPU's cache.
func (t *Turn) Resume() {
	if t.started {
		t.grant(t.left)
	}
}

func (t *Turn) grant(length time.Duration) {
	*t = Turn{started: true, left: length, readAt: time.Now(), stride: 1}
}

// YieldIfOver counts a handler call's records, and yields the processor if the
// turn is over. Call it while the load meter runs: the wait is part of the
// load.
func (t *Turn) YieldIfOver(records int) {
	t.records += records
	if t.records >= t.stride {
		t.readClock()
	}
}

func (t *Turn) readClock() {
	if !t.started {
		t.grant(shortestTurn)
		return
	}

	took := time.Since(t.readAt)
	if t.stride == 1 && took >= timeSlice { // the call has blocked, or Go preempts it anyway
		t.Resume()
		return
	}

	t.left -= max(0, took-time.Duration(t.records)*freeTime)
	if t.left <= 0 {
		t.yield()
		return
	}

	fitting := t.left * time.Duration(t.records) / max(1, took)
	t.stride = int(max(1, min(fitting, time.Duration(4*t.stride), maxStride)))
	t.readAt = t.readAt.Add(took)
	t.records = 0
}

func (t *Turn) yield() {
	before := CPUTime()
	waiting.Add(1)
	queued <- struct{}{}
	runtime.Gosched()
	<-queued
	others := waiting.Add(-1)
	t.grant(turnLength(runtime.GOMAXPROCS(0), others+1, CPUTime()-before))
}

// turnLength divides one time slice of each processor among the goroutines that
// take turns. They get more if others used much CPU time during their wait, or
// goroutines that never yield would starve them. They get less than all of that
// time, so that their own long turns shrink again.
func turnLength(processors int, goroutines int64, used time.Duration) time.Duration {
	round := max(time.Duration(processors)*timeSlice, used*2/3)
	return max(shortestTurn, round/time.Duration(goroutines))
}

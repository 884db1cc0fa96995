package main

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

// lostAfter is how long a record may be missing before it counts as lost.
const lostAfter = 10 * time.Second

// stamp returns a copy of value that starts with a sequence number and the
// time. A record's own timestamp has only milliseconds.
func stamp(value []byte, sequence uint64) []byte {
	value = slices.Clone(value)
	binary.BigEndian.PutUint64(value, sequence)
	binary.BigEndian.PutUint64(value[8:], uint64(time.Now().UnixNano()))
	return value
}

// A latency holds percentiles of the time from the producer to the handler.
type latency struct {
	P50 time.Duration
	P99 time.Duration
}

// arrivals holds the latency of each stamped record. It is safe for concurrent
// use, without a lock that would burden only the parallel readers.
type arrivals struct {
	latencies  []atomic.Int64 // by sequence number; 0 until the record arrives
	started    []atomic.Bool  // by partition
	arrived    atomic.Int64
	unexpected atomic.Int64 // records that repeat or have no valid stamp
}

func newArrivals(l load) *arrivals {
	return &arrivals{
		latencies: make([]atomic.Int64, l.Rate*int(loadPatience.Seconds())),
		started:   make([]atomic.Bool, l.Partitions),
	}
}

func (a *arrivals) add(partition int32, value []byte) {
	sequence := binary.BigEndian.Uint64(value)
	produced := int64(binary.BigEndian.Uint64(value[8:]))
	took := max(1, time.Now().UnixNano()-produced)
	if sequence >= uint64(len(a.latencies)) || !a.latencies[sequence].CompareAndSwap(0, took) {
		a.unexpected.Add(1)
	}
	if !a.started[partition].Load() {
		a.started[partition].Store(true)
	}
	a.arrived.Add(1)
}

// A reader has fallen behind if it passes either limit.
const (
	minRateShare = 0.95
	maxP99       = time.Second
)

// measure returns the process's usage in one window. It fails if the reader
// falls behind, or loses or repeats a record.
func (a *arrivals) measure(l load) (usage, error) {
	a.awaitPartitions()
	time.Sleep(l.WarmUp)
	first := a.next()
	cpu, err := processorTime()
	if err != nil {
		return usage{}, err
	}

	began := time.Now()
	before := a.arrived.Load()
	time.Sleep(l.Window)
	// A stall can leave the window empty, so extend it until a record arrives.
	// The caller gives up after loadPatience.
	for a.arrived.Load() == before {
		time.Sleep(10 * time.Millisecond)
	}
	u := usage{Took: time.Since(began), Records: a.arrived.Load() - before}
	u.CPU, err = processorTime()
	if err != nil {
		return usage{}, err
	}
	u.CPU -= cpu

	u.Latency, err = a.since(first)
	if err != nil {
		return usage{}, err
	}
	least := minRateShare * float64(l.Rate)
	// The short window of -quick says nothing about speed.
	if l.Window > time.Second && (u.rate() < least || u.Latency.P99 > maxP99) {
		return usage{}, fmt.Errorf("fell behind: %.0f records/s with a p99 of %v, want at least %.0f and at most %v",
			u.rate(), u.Latency.P99, least, maxP99)
	}
	return u, nil
}

// awaitPartitions waits for a record from every partition. Until then, a reader
// that starts at the end of the log may rightly skip records.
func (a *arrivals) awaitPartitions() {
	for p := range a.started {
		for !a.started[p].Load() {
			time.Sleep(10 * time.Millisecond)
		}
	}
}

// next returns the sequence number after the highest that has arrived.
func (a *arrivals) next() int {
	n := len(a.latencies)
	for n > 0 && a.latencies[n-1].Load() == 0 {
		n--
	}
	return n
}

// since returns the latency of the records from first to the newest. It waits
// for those in flight, and fails if a record is lost or repeated.
func (a *arrivals) since(first int) (latency, error) {
	list := make([]time.Duration, max(1, a.next()-first))
	deadline := time.Now().Add(lostAfter)
	for i := range list {
		took := &a.latencies[first+i]
		for took.Load() == 0 {
			if time.Now().After(deadline) {
				return latency{}, fmt.Errorf("record %d is lost: still missing after %v", first+i, lostAfter)
			}
			time.Sleep(10 * time.Millisecond)
		}
		list[i] = time.Duration(took.Load())
	}
	if n := a.unexpected.Load(); n > 0 {
		return latency{}, fmt.Errorf("%d records were repeated or had no valid stamp", n)
	}
	slices.Sort(list)
	return latency{P50: list[len(list)/2], P99: list[len(list)*99/100]}, nil
}

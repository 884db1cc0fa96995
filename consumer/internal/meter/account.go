package meter

import (
	"math"
	"sync/atomic"
)

const (
	// The first three constants are the windows of the moving averages, in
	// seconds. The next two are the minimum numbers of samples that the
	// averages keep, regardless of age.
	arrivalMemory, costMemory, densityMemory = 6, 3, 30
	fewestArrivals, fewestCalls              = 30, 10
	// surprise is the distance, in standard deviations, at which a sample
	// counts as an outlier and resets the average.
	surprise = 4
	// bursty is the number of recent outliers at which traffic counts as
	// bursty.
	bursty = 3.5
)

// An Account measures one partition for as long as the member owns it. A nil
// Account measures nothing.
type Account struct {
	meter *Meter

	records, offsets atomic.Int64 // records and offsets read since the last update
	next             int64        // next offset to read; accessed only by the reader
	epoch            uint64

	// Meter.mu guards the remaining fields.
	tick     usage
	service  serviceTime
	expected float64 // relative cost per record; used to split a Poll result's time among partitions
	batches  batchFit

	last       usage // the usage in the latest update interval
	end        int64
	unseen     float64 // seconds since the log end offset was last read
	density    ratio   // records per offset
	arrivals   ratio   // offsets per second
	surprises  float64 // number of recent sudden changes in the arrival rate
	finished   ratio   // records per second
	cost       ratio   // seconds per record
	costs      int     // number of updates averaged into cost
	unfinished float64 // seconds since a record was last finished
	// needed is the fraction of the time per record that the handler would
	// still need if every batch were full.
	needed       float64
	age, idleFor float64
	inherited    inheritance
	normal       float64 // seconds per record on a member of normal speed; 0 until it is known
	hotFor       float64
	result       Result // the latest result with Known set
}

// usage is the handler time and record count since the last update.
type usage struct{ seconds, inFlight, records float64 }

// An inheritance holds the measurements of the partition's previous owner.
type inheritance struct {
	arrivals, cost float64
	compared       bool // the inherited cost was already used to compare the old and new owners' speeds
}

// NewAccount returns an account, or nil for a nil meter.
func (m *Meter) NewAccount() *Account {
	if m == nil {
		return nil
	}
	return &Account{meter: m, next: -1, end: -1, expected: 1, needed: 1}
}

// Inherit initialises the account with the arrival rate and the cost per record
// that the partition's previous owner reported.
func (a *Account) Inherit(arrivals, cost float64) {
	a.meter.mu.Lock()
	defer a.meter.mu.Unlock()
	a.inherited = inheritance{arrivals: arrivals, cost: cost}
}

// Read counts records that were read, given the last record's offset. The epoch
// parameter changes with each seek. Records and offsets are counted separately,
// because transaction markers and compaction leave offsets without records.
func (a *Account) Read(records int, last int64, epoch uint64) {
	if a == nil {
		return
	}
	if a.next >= 0 && a.epoch == epoch && last >= a.next {
		a.records.Add(int64(records))
		a.offsets.Add(last + 1 - a.next)
	}
	a.next, a.epoch = last+1, epoch
}

// update adds the last dt seconds to the averages. The parameter end is the log
// end offset, or negative if unknown. If jumped is true, the member's time per
// record has suddenly changed.
func (a *Account) update(dt float64, end int64, jumped bool) {
	a.last, a.tick, a.age = a.tick, usage{}, a.age+dt
	a.density.add(fade(dt, densityMemory), float64(a.records.Swap(0)), float64(a.offsets.Swap(0)))
	a.finished.add(fade(dt, arrivalMemory), a.last.records, dt)
	a.updateCost(dt, jumped)
	if a.unseen += dt; end < 0 {
		return
	}
	if a.end >= 0 && end >= a.end {
		a.updateArrivals(a.unseen, float64(end-a.end))
	}
	a.end, a.unseen = end, 0
}

func (a *Account) updateArrivals(dt, offsets float64) {
	if rate := a.inherited.arrivals / a.recordsPerOffset(); a.arrivals.units == 0 && rate > 0 {
		a.arrivals = ratio{rate * arrivalMemory, arrivalMemory}
	}
	keep, expected := fade(dt, arrivalMemory), a.arrivals.value()*dt
	surprised := math.Abs(offsets-expected) > surprise*math.Sqrt(expected+1)+expected/4
	if a.surprises *= fade(dt, 2*densityMemory); surprised {
		a.surprises++
	}
	switch {
	case a.surprises > bursty:
		keep = fade(dt, densityMemory)
	case surprised:
		keep = min(keep, dt/2/max(dt, a.arrivals.units))
	case a.arrivals.amount < fewestArrivals && a.arrivals.units < densityMemory:
		keep = 1
	}
	a.arrivals.add(keep, offsets, dt)
}

func (a *Account) updateCost(dt float64, jumped bool) {
	if a.idleFor += dt; a.last.records == 0 && a.last.seconds == 0 {
		return
	}
	a.idleFor = 0
	if a.unfinished += a.last.seconds; a.last.records == 0 {
		return
	}
	keep := max(fade(dt, costMemory), min(1, fewestCalls/max(1, a.cost.units+a.last.records)))
	if jumped || isJump(a.last.records, a.unfinished, a.last.records*a.cost.value()) {
		keep = min(keep, a.last.records/4/a.cost.units)
	}
	a.cost.add(keep, a.unfinished, a.last.records)
	a.unfinished, a.costs = 0, a.costs+1
}

// isJump reports whether the time per record has suddenly doubled or halved. It
// requires at least three records. After such a jump, older samples lose most
// of their weight.
func isJump(records, seconds, expected float64) bool {
	return records >= 3 && (seconds > 2*expected || seconds < expected/2)
}

// measuredCost returns the handler time per record on this member, in seconds.
// An unfinished call counts too, once it has run longer than a full batch is
// expected to take.
func (a *Account) measuredCost() float64 {
	largest := float64(max(1, a.meter.opts.MaxBatch))
	if a.unfinished <= largest*a.cost.value() {
		return a.cost.value()
	}
	return (a.cost.amount + a.unfinished) / (a.cost.units + largest)
}

func (a *Account) recordsPerOffset() float64 {
	if a.density.amount == 0 {
		return 1
	}
	return a.density.value()
}
